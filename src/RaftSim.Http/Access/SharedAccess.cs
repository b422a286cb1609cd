using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftSim.Runtime;

namespace RaftSim.Http.Access;

/// <summary>Lets the web servers of one Raft server see each other's access control, so that no port bypasses it.</summary>
internal static class SharedAccess
{
    private static readonly ConditionalWeakTable<IOperator, AccessOptions?> _applications = [];

    // A key is a server, or the settings of an application that takes its server from its services.
    private static readonly ConditionalWeakTable<object, object?> _withPathRules = [];

    /// <summary>Records the settings of an application that serves a server which it has not added to its services.</summary>
    public static void SetApplication(IOperator server, AccessOptions access) => _applications.AddOrUpdate(server, access);

    /// <summary>Records that a web server has custom endpoints, which enforce rules for paths.</summary>
    /// <param name="server">The server that they query; <see langword="null"/> for that of the application.</param>
    /// <param name="access">The settings of the web server.</param>
    public static void AddPathRules(IOperator? server, AccessOptions access) =>
        _withPathRules.AddOrUpdate(server ?? (object)access, null);

    /// <summary>Whether any web server enforces rules for paths on this server.</summary>
    /// <param name="server">The server.</param>
    /// <param name="access">The settings of the web server that asks.</param>
    public static bool HasPathRules(IOperator server, AccessOptions access) => _withPathRules.TryGetValue(server, out _)
        || _withPathRules.TryGetValue(access, out _)
        || (ApplicationOf(server) is { } application && _withPathRules.TryGetValue(application, out _));

    /// <summary>Makes a second port require the tokens that the application does, unless the port has its own choice.</summary>
    public static void Inherit(IOperator server, AccessOptions port)
    {
        if (ApplicationOf(server) is not { Enabled: true } application)
        {
            return;
        }

        if (port is { Enabled: false, AllowAnonymous: false })
        {
            port.Enabled = true;
            application.Tokens.ToList().ForEach(port.Tokens.Add);
            application.Policies.ToList().ForEach(policy => port.Policies.TryAdd(policy.Key, policy.Value));
        }
        else if (!port.Tokens.Any(static token => token.IsManagement))
        {
            // Otherwise this port would let a client without a token bootstrap, which the application's settings rule out.
            application.Tokens.Where(static token => token.IsManagement).ToList().ForEach(port.Tokens.Add);
        }
    }

    private static AccessOptions? ApplicationOf(IOperator server) => _applications.GetValue(
        server, static host => (host as ServerHost)?.Services?.GetService<IOptions<OperatorApiOptions>>()?.Value.Access);
}
