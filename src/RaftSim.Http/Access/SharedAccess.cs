using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftSim.Runtime;

namespace RaftSim.Http.Access;

/// <summary>Lets the web servers of one Raft server see each other's access control, so that no port bypasses it.</summary>
/// <remarks>
/// Invariant: a second port requires the application's tokens unless it has its own choice, and gRPC requires a management token
/// once any web server has rules for paths. A user's own <see cref="IOperator"/> reveals no application unless that passes it to
/// its endpoints, so a port for it must otherwise make a choice of its own.
/// </remarks>
internal sealed class SharedAccess
{
    // The web servers share no services. All they have in common is the server, and a user's class has no field for this object.
    private static readonly ConditionalWeakTable<IOperator, SharedAccess> _byServer = [];

    // The settings of the application that has the server in its services, and of one that passes it to its endpoints.
    private readonly Lazy<AccessOptions?> _registeringApplication;
    private volatile AccessOptions? _mappingApplication;
    private volatile bool _hasPathRules;

    private SharedAccess(IServiceProvider? services) => _registeringApplication = new(
        () => services?.GetService<IOptions<OperatorApiOptions>>()?.Value.Access, LazyThreadSafetyMode.PublicationOnly);

    /// <summary>Whether the server's application, or a web server that was given the server, enforces rules for paths.</summary>
    public bool HasPathRules =>
        _hasPathRules || _mappingApplication is { HasPathRules: true } || _registeringApplication.Value is { HasPathRules: true };

    /// <summary>Whether an application that has mapped endpoints for the server requires tokens.</summary>
    public bool RequiresTokens => _mappingApplication is { Enabled: true };

    private AccessOptions? Application =>
        _mappingApplication is { Enabled: true } mapping ? mapping : _registeringApplication.Value;

    /// <summary>Returns the one instance for a server.</summary>
    public static SharedAccess Of(IOperator server) =>
        _byServer.GetValue(server, static one => new((one as ServerHost)?.Services));

    /// <summary>Whether a second port for a server could miss the tokens of its application.</summary>
    public static bool MayHideApplication(IOperator server) =>
        server is not IBuiltInOperator && Of(server)._mappingApplication is null;

    /// <summary>Records the settings of an application that maps endpoints.</summary>
    /// <param name="services">Its services.</param>
    /// <param name="server">The server of the endpoints, or <see langword="null"/> for the one in the services.</param>
    /// <param name="access">Its settings.</param>
    public static void AddApplication(IServiceProvider services, IOperator? server, AccessOptions access)
    {
        if (server is not null)
        {
            Of(server).SetApplication(access);
        }
        else if (access.Enabled)
        {
            // Taking the server from the services now would create it and its state machine before the host starts.
            services.GetService<IHostApplicationLifetime>()?.ApplicationStarted.Register(() =>
            {
                if (FindRegistered(services) is IBuiltInOperator registered)
                {
                    Of(registered).SetApplication(access);
                }
            });
        }
    }

    /// <summary>Records that a web server has custom endpoints for the server, which enforce rules for paths.</summary>
    public void AddPathRules() => _hasPathRules = true;

    /// <summary>Makes a second port require the tokens that the application does, unless the port has its own choice.</summary>
    public void Inherit(AccessOptions port)
    {
        if (Application is not { Enabled: true } application)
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

    // An application without tokens must not hide those of another.
    private void SetApplication(AccessOptions access)
    {
        if (_mappingApplication is not { Enabled: true })
        {
            _mappingApplication = access;
        }
    }

    private static IOperator? FindRegistered(IServiceProvider services)
    {
        try
        {
            return services.GetService<IOperator>();
        }
        catch (Exception)
        {
            // The application chooses the server for each request, and so has none outside a request.
            return null;
        }
    }
}
