using System.Security.Cryptography.X509Certificates;

namespace RaftSim.Http;

/// <summary>
/// Settings of the WebSocket transport. All servers need the same kind of authentication: <see cref="Secret"/>,
/// <see cref="ClientCertificate"/>, or both. The limits are those of <see cref="Runtime.RaftServerOptions.Tcp"/>.
/// </summary>
public sealed class RaftWebSocketOptions
{
    private const int SecretLengthMin = 16;

    /// <summary>The path of the endpoint, the same on all servers. Default: <c>/raft</c>.</summary>
    public string Path { get; set; } = "/raft";

    /// <summary>A shared secret of at least 16 characters. Without TLS, it is exposed to eavesdroppers.</summary>
    public string? Secret { get; set; }

    /// <summary>
    /// The client certificate, with its private key, that this server presents to the others (mTLS). They must in turn present
    /// one signed by <see cref="CertificateAuthority"/>. The web server must request client certificates.
    /// </summary>
    public X509Certificate2? ClientCertificate { get; set; }

    /// <summary>
    /// The CA of the other servers' HTTPS and client certificates, used instead of the system trust store. Anyone with a client
    /// certificate from this CA is trusted as a server.
    /// </summary>
    public X509Certificate2? CertificateAuthority { get; set; }

    /// <summary>Whether to run without authentication, on a network that only the servers can reach. Default: no.</summary>
    public bool AllowAnonymous { get; set; }

    /// <summary>
    /// Whether to connect to the other servers by HTTPS. Default: yes, unless this server's own address has a port on which
    /// the application serves plain HTTP.
    /// </summary>
    public bool? UseTls { get; set; }

    /// <summary>Returns the first invalid setting with its rule; <see langword="null"/> if there is none.</summary>
    internal string? Validate() => this switch
    {
        { Path: not ['/', ..] } => $"Path \"{Path}\": must begin with a slash",
        { Secret.Length: < SecretLengthMin } => $"Secret: must have at least {SecretLengthMin} characters, not {Secret.Length}",
        { Secret: null, ClientCertificate: null, AllowAnonymous: false } =>
            "Secret: must be set, unless ClientCertificate or AllowAnonymous is, because any client could control the cluster",
        { ClientCertificate.HasPrivateKey: false } => $"ClientCertificate \"{ClientCertificate.Subject}\": must have its key",
        { ClientCertificate: not null, CertificateAuthority: null } => "CertificateAuthority: must be set with ClientCertificate",
        { ClientCertificate: not null, UseTls: false } => "UseTls false: must not be set with ClientCertificate",
        _ => null,
    };
}
