using System.Security.Cryptography.X509Certificates;

namespace RaftSim.Http;

/// <summary>
/// Settings of the WebSocket transport. All servers need the same kind of authentication: a secret,
/// <see cref="ClientCertificate"/>, or both. The limits are those of <see cref="Runtime.RaftServerOptions.Tcp"/>. When
/// the options reload, as those bound to a configuration section do, all but <see cref="Path"/> take effect.
/// </summary>
public sealed class RaftWebSocketOptions
{
    private const int SecretLengthMin = 16;

    /// <summary>The path at which the endpoint is mapped, the same on all servers. Default: <c>/raft</c>.</summary>
    public string Path { get; set; } = "/raft";

    /// <summary>
    /// The path at which the other servers are reached, if a proxy or a path base changes it. Default: <see cref="Path"/>, after
    /// the prefix of its route group.
    /// </summary>
    public string? PeerPath { get; set; }

    /// <summary>
    /// Shared secrets, each random and of at least 16 characters. Two servers connect if they have one in common. To rotate a
    /// secret, add the new one on all servers, then remove the old one.
    /// </summary>
    public IList<string> Secrets { get; } = [];

    /// <summary>One more shared secret, which counts like those in <see cref="Secrets"/>.</summary>
    public string? Secret { get; set; }

    /// <summary>
    /// The client certificate, with its private key, that this server presents to the others (mTLS). They must in turn present
    /// one signed by <see cref="CertificateAuthority"/>. Each must have the name <c>server.REGION.nomad</c>, unless the server's
    /// <see cref="Runtime.TlsOptions.VerifyServerHostname"/> is off. The web server must request client certificates.
    /// </summary>
    public X509Certificate2? ClientCertificate { get; set; }

    /// <summary>The intermediate CAs between <see cref="ClientCertificate"/> and its root, which are presented with it.</summary>
    public X509Certificate2Collection IntermediateCertificates { get; } = [];

    /// <summary>The CA of the other servers' HTTPS and client certificates, used instead of the system trust store.</summary>
    public X509Certificate2? CertificateAuthority { get; set; }

    /// <summary>CAs that are trusted like <see cref="CertificateAuthority"/>, for example while it is rotated.</summary>
    public X509Certificate2Collection AdditionalCertificateAuthorities { get; } = [];

    /// <summary>Whether to run without authentication, on a network that only the servers can reach. Default: no.</summary>
    public bool AllowAnonymous { get; set; }

    /// <summary>
    /// Whether to connect to the other servers by HTTPS. Default: yes, unless this server's own address has a port on which
    /// the application serves plain HTTP. Beyond loopback, such a server starts only if this is set, or
    /// <see cref="AllowAnonymous"/>.
    /// </summary>
    public bool? UseTls { get; set; }

    /// <summary>Returns the first invalid setting with its rule; <see langword="null"/> if there is none.</summary>
    internal string? Validate() => this switch
    {
        { Path: not ['/', ..] } => $"Path \"{Path}\": must begin with a slash",
        { PeerPath: not (null or ['/', ..]) } => $"PeerPath \"{PeerPath}\": must begin with a slash",
        { Secret.Length: < SecretLengthMin } => $"Secret: must have at least {SecretLengthMin} characters, not {Secret.Length}",
        _ when ShortestSecretLength() < SecretLengthMin =>
            $"Secrets: each must have at least {SecretLengthMin} characters, not {ShortestSecretLength()}",
        { Secret: null, Secrets.Count: 0, ClientCertificate: null, AllowAnonymous: false } =>
            "Secrets: must have one, unless ClientCertificate or AllowAnonymous is set, because any client could control "
            + "the cluster",
        { ClientCertificate.HasPrivateKey: false } => $"ClientCertificate \"{ClientCertificate.Subject}\": must have its key",
        { ClientCertificate: not null, CertificateAuthority: null, AdditionalCertificateAuthorities.Count: 0 } =>
            "CertificateAuthority: must be set with ClientCertificate",
        { ClientCertificate: not null, UseTls: false } => "UseTls false: must not be set with ClientCertificate",
        _ => null,
    };

    private int ShortestSecretLength() =>
        Secrets.Select(static secret => secret?.Length ?? 0).DefaultIfEmpty(SecretLengthMin).Min();
}
