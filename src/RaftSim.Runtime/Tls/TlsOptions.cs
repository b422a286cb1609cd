namespace RaftSim.Runtime;

/// <summary>
/// Settings of TLS. It is on when <see cref="CertFile"/> is given. Names and meanings are those of the <c>tls</c> block in
/// Nomad's configuration, except that <see cref="Rpc"/>, <see cref="Http"/> and <see cref="VerifyServerHostname"/> are on by
/// default.
/// </summary>
public sealed class TlsOptions
{
    /// <summary>
    /// A PEM file with the CA certificates that sign the certificates of servers and clients. Needed for <see cref="Rpc"/>
    /// and <see cref="VerifyHttpsClient"/>.
    /// </summary>
    [Setting(SettingGroup.Tls, "PEM file with the certificate authorities that sign server and client certificates",
        Placeholder = "FILE")]
    public string CaFile { get; set; } = "";

    /// <summary>A PEM file with the server's certificate, followed by intermediate ones if there are any.</summary>
    [Setting(SettingGroup.Tls,
        "PEM file with this server's certificate, followed by any intermediate certificates. Enables TLS on both ports",
        Placeholder = "FILE")]
    public string CertFile { get; set; } = "";

    /// <summary>A PEM file with the private key of the certificate, not encrypted.</summary>
    [Setting(SettingGroup.Tls, "PEM file with the certificate's unencrypted private key", Placeholder = "FILE")]
    public string KeyFile { get; set; } = "";

    /// <summary>
    /// Whether the connections between servers use mutual TLS (mTLS). While this is on, a server without a certificate starts
    /// only if its Raft port is on loopback. Off, anyone who reaches that port can join the cluster. Default: yes.
    /// </summary>
    [Setting(SettingGroup.Tls,
        "Whether servers use mutual TLS (mTLS) among themselves. Beyond loopback, Raft needs a certificate, or false")]
    public bool Rpc { get; set; } = true;

    /// <summary>
    /// Whether connections without TLS are accepted, too, and made to servers that have no TLS yet. Intended only for a rolling
    /// migration of a running cluster to TLS.
    /// </summary>
    [Setting(SettingGroup.Tls, "Whether servers without TLS are also accepted, for switching a running cluster to TLS")]
    public bool RpcUpgradeMode { get; set; }

    /// <summary>
    /// Whether the certificate of another server must have the name <c>server.REGION.nomad</c>. Otherwise any certificate
    /// signed by the CAs can act as a server. It also applies to the client certificates of WebSockets. Default: yes.
    /// </summary>
    [Setting(SettingGroup.Tls, "Whether server certificates must have the name server.REGION.nomad")]
    public bool VerifyServerHostname { get; set; } = true;

    /// <summary>Whether the HTTP API is served over HTTPS. Default: yes.</summary>
    [Setting(SettingGroup.Tls, "Whether the HTTP API uses HTTPS")]
    public bool Http { get; set; } = true;

    /// <summary>Whether clients of the HTTP API must present a certificate signed by one of the CAs (mTLS).</summary>
    [Setting(SettingGroup.Tls, "Whether the HTTP API requires client certificates (mTLS)")]
    public bool VerifyHttpsClient { get; set; }

    /// <summary>Whether there is a certificate.</summary>
    internal bool IsEnabled => CertFile.Length > 0;

    /// <summary>Whether any of the three files is named.</summary>
    internal bool HasFiles => CaFile.Length + CertFile.Length + KeyFile.Length > 0;

    /// <summary>
    /// Reads the files. Returns the validation errors, one line each with the value and the rule; empty when all are valid.
    /// </summary>
    /// <param name="region">The region of the server.</param>
    public IReadOnlyList<string> Problems(string region = "global") => TlsFiles.Read(this, region).Problems;

    /// <summary>Returns the validation errors that do not depend on the content of the files.</summary>
    internal SettingErrors Check()
    {
        SettingErrors problems = new();
        SettingRanges<TlsOptions>.Check(this, problems);
        bool needsCa = IsEnabled && (Rpc || VerifyHttpsClient);
        problems.Check(IsEnabled || CaFile.Length + KeyFile.Length == 0, nameof(CertFile), CertFile,
            "must be given with the other files");
        problems.Check(!IsEnabled || KeyFile.Length > 0, nameof(KeyFile), KeyFile, "must be given with the certificate");
        problems.Check(!needsCa || CaFile.Length > 0, nameof(CaFile), CaFile,
            "must be given with the certificate, unless only the HTTP API uses TLS");

        // These settings have no effect without TLS, so a caller that sets them expects TLS to be on.
        problems.Check(!RpcUpgradeMode || (IsEnabled && Rpc), nameof(RpcUpgradeMode), "true",
            "must be false when TLS between servers is off");
        problems.Check(!VerifyHttpsClient || (IsEnabled && Http), nameof(VerifyHttpsClient), "true",
            "must be false when TLS for the HTTP API is off");
        return problems;
    }
}
