using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftSim.Runtime;

namespace RaftSim.Http.Access;

/// <summary>Finds the <see cref="IgnoredServices"/> that ask for a protection which a web server lacks.</summary>
internal static class IgnoredProtection
{
    /// <summary>Returns the reason if registered <see cref="AccessOptions"/> ask for tokens in vain.</summary>
    /// <param name="services">The services of the web server.</param>
    /// <param name="port">Its port, or <see langword="null"/> for that of an application.</param>
    public static string? FindAccess(IServiceProvider services, OwnPort? port)
    {
        if (services.GetService<IOptions<OperatorApiOptions>>()?.Value.Access.Enabled is true
            || port is { VerifiesCertificates: true })
        {
            return null;
        }

        // A second port without a choice of its own would inherit the application's.
        return Find(services)
            ?? (port is { Options.Access.AllowAnonymous: false, Server: ServerHost { Services: { } app } } ? Find(app) : null);

        static string? Find(IServiceProvider provider) => IgnoredServices.FindProtection<AccessOptions>(
            provider, "OperatorApiOptions.Access", static access => access.Enabled);
    }

    /// <summary>Returns the reason if <see cref="TlsOptions"/> ask for HTTPS on a second port in vain.</summary>
    public static string? FindTls(IServiceProvider services, OwnPort port) => port switch
    {
        { Options.Certificates: not null } => null,
        { Server: ServerHost { AsksForClientCertificates: true }, Options.Access: { Enabled: false, AllowAnonymous: false } } =>
            "RaftServerOptions.Tls.VerifyHttpsClient has no effect on it: set OperatorApiOptions.Certificates for this port",
        _ => IgnoredServices.FindProtection<TlsOptions>(
            services, "OperatorApiOptions.Certificates", static tls => tls is { HasFiles: true, Http: true }),
    };
}
