using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftSim.Client.Tls;

namespace RaftSim.Client;

/// <summary>The TLS configuration for https addresses: server verification and the client certificate (mTLS).</summary>
internal sealed class ApiCertificates
{
    private readonly ClusterClientOptions _options;
    private readonly string? _serverName;
    private readonly bool _skipVerify;
    private readonly TlsTrust? _trust;
    private readonly SslStreamCertificateContext? _clientCertificate;

    /// <summary>Loads the files.</summary>
    public ApiCertificates(ClusterClientOptions options)
    {
        _options = options;
        _serverName = options.TlsServerName;
        _skipVerify = options.TlsSkipVerify;
        if (_serverName is not null && Uri.CheckHostName(_serverName) == UriHostNameType.Unknown)
        {
            throw options.Resolve(NomadEnvironment.ServerName)!.Invalid("must be a host name");
        }

        if (options.Resolve(NomadEnvironment.CaCert) is { } file)
        {
            _trust = new(CertificatesIn(file), file.Value);
        }
        else if (options.Resolve(NomadEnvironment.CaPath) is { } directory)
        {
            _trust = LoadCaDirectory(directory);
        }

        SourcedValue? key = options.Resolve(NomadEnvironment.ClientKey);
        if (options.Resolve(NomadEnvironment.ClientCert) is { } certFile)
        {
            _clientCertificate = LoadClientCertificate(certFile, key ?? certFile);
        }
        else if (key is not null)
        {
            throw new SettingException($"{key.Source}: needs {options.NameOf(NomadEnvironment.ClientCert)}");
        }
    }

    /// <summary>
    /// Returns the TLS options for a connection. A rejected server certificate causes an <see cref="AuthenticationException"/>
    /// with the reason.
    /// </summary>
    public SslClientAuthenticationOptions OptionsFor(string host) => new()
    {
        TargetHost = _serverName ?? host,
        ClientCertificateContext = _clientCertificate,
        CertificateChainPolicy = _trust is null && !_skipVerify ? null : TlsTrust.NewPolicy(),
        RemoteCertificateValidationCallback = (connection, certificate, chain, errors) =>
            !_skipVerify && ValidationError((SslStream)connection, certificate as X509Certificate2, chain, errors) is { } reason
                ? throw new AuthenticationException(reason)
                : true,
    };

    private string? ValidationError(SslStream connection, X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (certificate is null || chain is null)
        {
            return "it has no certificate";
        }

        // The peer may also be an HTTPS proxy.
        string name = _serverName ?? connection.TargetHostName;
        string? untrusted = _trust is null
            ? SystemTrustError(certificate, chain, errors)
            : _trust.TrustError(
                certificate, chain.ChainPolicy.ExtraStore, TlsChain.ServerAuthentication, _options.Time.GetUtcNow());
        return untrusted ?? (TlsTrust.HostnameError(certificate, name, allowCommonName: true) is { } nameMismatch
            ? $"{nameMismatch}; {_options.NameOf(NomadEnvironment.ServerName)} sets the expected name"
            : null);
    }

    private string? SystemTrustError(X509Certificate2 certificate, X509Chain chain, SslPolicyErrors errors) =>
        errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors)
            ? TlsTrust.SameSubjectError(certificate, chain.ChainPolicy.ExtraStore)
                ?? "this system does not trust its certificate "
                + $"({string.Join(", ", chain.ChainStatus.Select(static one => one.StatusInformation.Trim()))}); "
                + $"{_options.NameOf(NomadEnvironment.CaCert)} specifies its CA"
            : null;

    private TlsTrust LoadCaDirectory(SourcedValue directory)
    {
        string[] files = WithPath(directory, static path => Directory.GetFiles(path, "*", SearchOption.AllDirectories));
        return files.Length == 0
            ? throw new SettingException($"{directory.Source} {directory.Value}: must contain a file with a certificate")
            : new([.. files.SelectMany(file => CertificatesIn(directory with { Value = file }))], directory.Value);
    }

    private SslStreamCertificateContext LoadClientCertificate(SourcedValue file, SourcedValue key)
    {
        X509Certificate2Collection all = CertificatesIn(file);
        return SslStreamCertificateContext.Create(
            WithPath(key, path => PemFiles.WithKey(all[0], file.Value, path)), [.. all.Skip(1)], offline: true);
    }

    private X509Certificate2Collection CertificatesIn(SourcedValue file) => WithPath(file, PemFiles.Certificates);

    private T WithPath<T>(SourcedValue file, Func<string, T> use)
    {
        try
        {
            return use(_options.PathOf(file.Value));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or CryptographicException)
        {
            throw new SettingException($"{file.Source} {file.Value}: {e.Message}", e);
        }
    }
}
