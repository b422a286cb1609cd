using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Finds the registrations that look like settings, but that nothing reads.</summary>
internal static class IgnoredServices
{
    /// <summary>Returns the warnings for a server. A program may have copied a service into its options.</summary>
    public static IEnumerable<string> Of(IServiceProvider services, RaftServerOptions options)
    {
        const string Owner = nameof(RaftServerOptions);
        bool hasDefaultAutopilot = options.InitialAutopilot == AutopilotConfig.Default;
        string?[] warnings =
        [
            options.Transport is null ? Find<ITransport>(services, $"{Owner}.Transport") : null,
            options.Transport is null ? Find<IStreamTransport>(services, $"{Owner}.Transport") : null,
            options.Engine is null ? Find<IRaftEngine>(services, $"{Owner}.Engine") : null,
            options.Tcp is null ? Find<TcpTransportOptions>(services, $"{Owner}.Tcp") : null,
            options is { Tls.IsEnabled: false, Certificates: null } ? Find<TlsOptions>(services, $"{Owner}.Tls") : null,
            hasDefaultAutopilot ? Find<AutopilotConfig>(services, $"{Owner}.InitialAutopilot") : null,
        ];
        return warnings.OfType<string>();
    }

    /// <summary>Returns why a server must not start: its Raft port would lack the TLS that a registration asks for.</summary>
    public static string? FindMissingTls(IServiceProvider services, RaftServerOptions options)
    {
        if (options.Transport is not null || options.Tls.IsEnabled || options.ToTcpOptions().Certificates is not null)
        {
            return null;
        }

        string? ignored =
            FindProtection<TlsOptions>(services, "RaftServerOptions.Tls", static tls => tls is { HasFiles: true, Rpc: true })
            ?? FindProtection<TcpTransportOptions>(
                services, "RaftServerOptions.Certificates", static tcp => tcp.Certificates is { Options.Rpc: true });
        return ignored is null ? null : $"the Raft port of {options.Name} would have no TLS, because {ignored}";
    }

    /// <summary>Like <see cref="Find"/>, but creates the service, and reports it only if it asks for a protection.</summary>
    /// <typeparam name="T">The type.</typeparam>
    public static string? FindProtection<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] T>(
        IServiceProvider services, string setting, Func<T, bool> asksForProtection)
        where T : class
    {
        if (Find<T>(services, setting) is not { } warning)
        {
            return null;
        }

        using IServiceScope scope = services.CreateScope();
        T?[] registered = [scope.ServiceProvider.GetService<T>(), scope.ServiceProvider.GetService<IOptions<T>>()?.Value];
        return registered.OfType<T>().Any(asksForProtection) ? $"{warning}, or remove the registration" : null;
    }

    /// <summary>Returns a warning if a type is registered as a service, or configured as options. It creates neither.</summary>
    /// <typeparam name="T">The type.</typeparam>
    public static string? Find<T>(IServiceProvider services, string setting)
        where T : class
    {
        Type[] registrations = [typeof(T), typeof(IConfigureOptions<T>), typeof(IPostConfigureOptions<T>)];
        return services.GetService<IServiceProviderIsService>() is { } known && registrations.Any(known.IsService)
            ? $"the registered {typeof(T).Name} is ignored: set {setting}"
            : null;
    }
}
