using System.Runtime.CompilerServices;

namespace RaftSim.Client;

/// <summary>The settings of a <see cref="ClusterClient"/>. Where one is not set, Nomad's environment variable counts.</summary>
public sealed class ClusterClientOptions
{
    private readonly Dictionary<string, GivenValue?> _set = new(StringComparer.Ordinal);

    /// <summary>
    /// The HTTP addresses of the servers, separated by commas. Without any, <c>http://127.0.0.1:4646</c>. <c>HOST:PORT</c> means
    /// <c>https</c> if a TLS setting is given, and else <c>http</c>. <c>NOMAD_ADDR</c>.
    /// </summary>
    public string? Address { get => Given(NomadVariable.Address)?.Value; set => Set(NomadVariable.Address, value); }

    /// <summary>The secret of an ACL token. <c>NOMAD_TOKEN</c>.</summary>
    public string? Token { get => Given(NomadVariable.Token)?.Value; set => Set(NomadVariable.Token, value); }

    /// <summary>The region, if it is not the server's own. <c>NOMAD_REGION</c>.</summary>
    public string? Region { get => Given(NomadVariable.Region)?.Value; set => Set(NomadVariable.Region, value); }

    /// <summary>The namespace of variables. RaftSim has only <c>default</c>. <c>NOMAD_NAMESPACE</c>.</summary>
    public string? Namespace { get => Given(NomadVariable.Namespace)?.Value; set => Set(NomadVariable.Namespace, value); }

    /// <summary>USER:PASSWORD for a reverse proxy. <c>NOMAD_HTTP_AUTH</c>.</summary>
    public string? HttpAuth { get => Given(NomadVariable.HttpAuth)?.Value; set => Set(NomadVariable.HttpAuth, value); }

    /// <summary>A PEM file with the authorities to trust, in place of the system's. <c>NOMAD_CACERT</c>.</summary>
    public string? CaCert { get => Given(NomadVariable.CaCert)?.Value; set => Set(NomadVariable.CaCert, value); }

    /// <summary>A folder of such files, which counts without <see cref="CaCert"/>. <c>NOMAD_CAPATH</c>.</summary>
    public string? CaPath { get => Given(NomadVariable.CaPath)?.Value; set => Set(NomadVariable.CaPath, value); }

    /// <summary>A PEM file with the client's certificate. <c>NOMAD_CLIENT_CERT</c>.</summary>
    public string? ClientCert { get => Given(NomadVariable.ClientCert)?.Value; set => Set(NomadVariable.ClientCert, value); }

    /// <summary>A PEM file with its key, unless the same file has it. <c>NOMAD_CLIENT_KEY</c>.</summary>
    public string? ClientKey { get => Given(NomadVariable.ClientKey)?.Value; set => Set(NomadVariable.ClientKey, value); }

    /// <summary>The name in the servers' certificates, if it is not their host. <c>NOMAD_TLS_SERVER_NAME</c>.</summary>
    public string? TlsServerName { get => Given(NomadVariable.ServerName)?.Value; set => Set(NomadVariable.ServerName, value); }

    /// <summary>Accepts every certificate, so any program can pose as a server. <c>NOMAD_SKIP_VERIFY</c>.</summary>
    public bool TlsSkipVerify
    {
        get => Given(NomadVariable.SkipVerify)?.ToFlag() ?? false;
        set => Set(NomadVariable.SkipVerify, value ? "true" : "false");
    }

    /// <summary>
    /// How long a call is retried while no server can answer it. The default of 20 s lasts for several elections. The last
    /// attempt may take half as long again, from 1 s to 12 s. Zero means one attempt of up to 12 s for each address.
    /// </summary>
    public TimeSpan RetryTime { get; set; } = TimeSpan.FromSeconds(20);

    /// <summary>Gets a line for each problem that no call reports, such as a lost lock or a watch that waits.</summary>
    public Action<string>? Log { get; set; }

    /// <summary>The clock for timeouts, retries and locks.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Returns an environment variable, or the option of a command that overrides it.</summary>
    internal Func<string, GivenValue?> Defaults { get; init; } =
        static name => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? new(name, value) : null;

    /// <summary>Returns what advice calls the setting of an environment variable.</summary>
    internal Func<string, string> NameOf { get; init; } = static name => name;

    /// <summary>Returns the full path of a file.</summary>
    internal Func<string, string> PathOf { get; init; } = Path.GetFullPath;

    /// <summary>
    /// Whether a person waits. Then addresses that have never answered are more likely wrong than away, so calls fail at once.
    /// </summary>
    internal bool IsInteractive { get; init; }

    /// <summary>Creates what sends the requests in place of sockets; for tests.</summary>
    internal Func<HttpMessageHandler>? Handler { get; init; }

    /// <summary>Whether any setting of TLS is given.</summary>
    internal bool HasTlsSettings => (CaCert ?? CaPath ?? ClientCert ?? TlsServerName) is not null || TlsSkipVerify;

    /// <summary>Returns the setting of an environment variable, with its source.</summary>
    internal GivenValue? Given(string variable) => _set.TryGetValue(variable, out GivenValue? set) ? set : Defaults(variable);

    private void Set(string variable, string? value, [CallerMemberName] string property = "") =>
        _set[variable] = string.IsNullOrEmpty(value) ? null : new(property, value);
}
