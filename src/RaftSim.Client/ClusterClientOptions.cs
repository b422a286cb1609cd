using System.Runtime.CompilerServices;

namespace RaftSim.Client;

/// <summary>The settings of a <see cref="ClusterClient"/>. Unset ones fall back to Nomad's environment variables.</summary>
public sealed class ClusterClientOptions
{
    private readonly Dictionary<string, SourcedValue?> _overrides = new(StringComparer.Ordinal);

    /// <summary>
    /// The HTTP addresses of the servers, separated by commas. Without any, <c>http://127.0.0.1:4646</c>. <c>HOST:PORT</c> means
    /// <c>https</c> if a TLS setting is given, and else <c>http</c>. <c>NOMAD_ADDR</c>.
    /// </summary>
    public string? Address { get => Resolve(NomadEnvironment.Address)?.Value; set => Set(NomadEnvironment.Address, value); }

    /// <summary>The secret of an ACL token. White space around it is ignored. <c>NOMAD_TOKEN</c>.</summary>
    public string? Token { get => Resolve(NomadEnvironment.Token)?.Value; set => Set(NomadEnvironment.Token, value); }

    /// <summary>The region, if it is not the server's own. <c>NOMAD_REGION</c>.</summary>
    public string? Region { get => Resolve(NomadEnvironment.Region)?.Value; set => Set(NomadEnvironment.Region, value); }

    /// <summary>The namespace of variables. RaftSim has only <c>default</c>. <c>NOMAD_NAMESPACE</c>.</summary>
    public string? Namespace { get => Resolve(NomadEnvironment.Namespace)?.Value; set => Set(NomadEnvironment.Namespace, value); }

    /// <summary>USER:PASSWORD for a reverse proxy. <c>NOMAD_HTTP_AUTH</c>.</summary>
    public string? HttpAuth { get => Resolve(NomadEnvironment.HttpAuth)?.Value; set => Set(NomadEnvironment.HttpAuth, value); }

    /// <summary>A PEM file with the CA certificates to trust instead of the system's. <c>NOMAD_CACERT</c>.</summary>
    public string? CaCert { get => Resolve(NomadEnvironment.CaCert)?.Value; set => Set(NomadEnvironment.CaCert, value); }

    /// <summary>A directory of CA certificate files, used if <see cref="CaCert"/> is not set. <c>NOMAD_CAPATH</c>.</summary>
    public string? CaPath { get => Resolve(NomadEnvironment.CaPath)?.Value; set => Set(NomadEnvironment.CaPath, value); }

    /// <summary>A PEM file with the client certificate for mTLS. <c>NOMAD_CLIENT_CERT</c>.</summary>
    public string? ClientCert { get => Resolve(NomadEnvironment.ClientCert)?.Value; set =>
        Set(NomadEnvironment.ClientCert, value); }

    /// <summary>
    /// A PEM file with the client's private key, unless the certificate file contains it. <c>NOMAD_CLIENT_KEY</c>.
    /// </summary>
    public string? ClientKey { get => Resolve(NomadEnvironment.ClientKey)?.Value; set => Set(NomadEnvironment.ClientKey, value); }

    /// <summary>The expected name in server certificates, if it differs from the host. <c>NOMAD_TLS_SERVER_NAME</c>.</summary>
    public string? TlsServerName { get => Resolve(NomadEnvironment.ServerName)?.Value; set =>
        Set(NomadEnvironment.ServerName, value); }

    /// <summary>Disables certificate verification, so anyone can impersonate a server. <c>NOMAD_SKIP_VERIFY</c>.</summary>
    public bool TlsSkipVerify
    {
        get => Resolve(NomadEnvironment.SkipVerify)?.ToBool() ?? false;
        set => Set(NomadEnvironment.SkipVerify, value ? "true" : "false");
    }

    /// <summary>
    /// How long a call is retried while no server can serve it. The default of 20 s covers several elections. The last attempt
    /// gets a grace period of half this time, clamped to between 1 s and 12 s. Zero means one attempt of up to 12 s per address.
    /// </summary>
    public TimeSpan RetryTime { get; set; } = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Receives a message for each problem that no call reports, such as a lost lock or a watch that is waiting out an outage.
    /// </summary>
    public Action<string>? Log { get; set; }

    /// <summary>The clock for timeouts, retries and locks.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Looks up an environment variable, or the command-line option that overrides it.</summary>
    internal Func<string, SourcedValue?> LookupEnv { get; init; } =
        static name => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? new(name, value) : null;

    /// <summary>Maps an environment variable to the name that error messages use for its setting.</summary>
    internal Func<string, string> NameOf { get; init; } = static name => name;

    /// <summary>Returns the full path of a file.</summary>
    internal Func<string, string> PathOf { get; init; } = Path.GetFullPath;

    /// <summary>
    /// Whether a user is waiting for the result. If so, calls fail fast while no server has ever responded, because the addresses
    /// are more likely wrong than temporarily down.
    /// </summary>
    internal bool IsInteractive { get; init; }

    /// <summary>Creates an HTTP handler that replaces the socket-based one; for tests.</summary>
    internal Func<HttpMessageHandler>? Handler { get; init; }

    /// <summary>Whether any TLS setting is specified.</summary>
    internal bool HasTlsSettings => (CaCert ?? CaPath ?? ClientCert ?? TlsServerName) is not null || TlsSkipVerify;

    /// <summary>Returns the effective value of a setting, identified by its environment variable, with its source.</summary>
    internal SourcedValue? Resolve(string variable) =>
        _overrides.TryGetValue(variable, out SourcedValue? set) ? set : LookupEnv(variable);

    private void Set(string variable, string? value, [CallerMemberName] string property = "") =>
        _overrides[variable] = string.IsNullOrEmpty(value) ? null : new(property, value);
}
