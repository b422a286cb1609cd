using System.Net;
using RaftSim.Cli.Processes;
using RaftSim.Cli.Settings;
using RaftSim.Runtime;

namespace RaftSim.Cli.Hosting;

/// <summary>Composes commands that reach a server of this process from any directory on this machine.</summary>
/// <param name="address">The address at which the server listens for HTTP.</param>
/// <param name="certificates">Its certificates; <see langword="null"/> without TLS.</param>
/// <param name="values">Its settings.</param>
internal sealed class ClientHints(string address, TlsCertificates? certificates, SettingValues values)
{
    private readonly TlsOptions? _https = certificates is { Options: { Http: true } options } ? options : null;

    /// <summary>Whether requests need a token.</summary>
    public bool NeedsToken => values.Flag(KnownSettings.Acl) || values.TextOrNull(KnownSettings.AclFile) is not null;

    /// <summary>A request that succeeds without a token.</summary>
    public string Curl => $"curl{Files(" --cacert ", " --cert ", " --key ")} {Url}"
        + (NeedsToken ? "/v1/status/peers" : "/v1/operator/autopilot/health");

    /// <summary>The shell command that configures clients; <see langword="null"/> without HTTPS.</summary>
    public string? Export => _https is null
        ? null
        : $"export NOMAD_ADDR={Url}{Files(" NOMAD_CACERT=", " NOMAD_CLIENT_CERT=", " NOMAD_CLIENT_KEY=")}";

    private string Url => ProgramInfo.Quote($"{(_https is null ? "http" : "https")}://{Reachable(IPEndPoint.Parse(address))}");

    /// <summary>Returns a command line of this program, with the options that reach the server.</summary>
    public string CommandLineFor(string arguments) => ProgramInfo.AbsoluteCommandLineFor(
        $"{arguments} --address {Url}{Files(" --ca-cert ", " --client-cert ", " --client-key ")}");

    // A wildcard is neither a destination nor a name in a certificate.
    private static IPEndPoint Reachable(IPEndPoint bound) =>
        bound.Address.Equals(IPAddress.Any) || bound.Address.Equals(IPAddress.IPv6Any)
            ? new(IPAddress.Loopback, bound.Port)
            : bound;

    private string Files(string ca, string certificate, string key) =>
        (_https is { CaFile.Length: > 0 } ? ca + ProgramInfo.Quote(_https.CaFile) : "")
        + (_https is { VerifyHttpsClient: true }
            ? certificate + ProgramInfo.Quote(_https.CertFile) + key + ProgramInfo.Quote(_https.KeyFile)
            : "");
}
