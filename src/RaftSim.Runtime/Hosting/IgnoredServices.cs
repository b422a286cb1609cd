using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Finds the registrations that look like settings, but that nothing reads. It creates none of these services.</summary>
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

    /// <summary>Returns a warning if a type is registered as a service, or configured as options.</summary>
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
