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
    private readonly bool _skipsCheck;
    private readonly TlsTrust? _trust;
    private readonly SslStreamCertificateContext? _own;

    /// <summary>Loads the files.</summary>
    public ApiCertificates(ClusterClientOptions options)
    {
        (_options, _serverName, _skipsCheck) = (options, options.TlsServerName, options.TlsSkipVerify);
        if (_serverName is not null && Uri.CheckHostName(_serverName) == UriHostNameType.Unknown)
        {
            throw options.Given(NomadVariable.ServerName)!.Broken("must be a host name");
        }

        if (options.Given(NomadVariable.CaCert) is { } file)
        {
            _trust = new(CertificatesIn(file), file.Value);
        }
        else if (options.Given(NomadVariable.CaPath) is { } folder)
        {
            _trust = LoadFolder(folder);
        }

        GivenValue? key = options.Given(NomadVariable.ClientKey);
        if (options.Given(NomadVariable.ClientCert) is { } own)
        {
            _own = LoadOwn(own, key ?? own);
        }
        else if (key is not null)
        {
            throw new SettingException($"{key.Source}: needs {options.NameOf(NomadVariable.ClientCert)}");
        }
    }

    /// <summary>
    /// Returns the TLS options for a connection. A rejected server certificate causes an <see cref="AuthenticationException"/>
    /// with the reason.
    /// </summary>
    public SslClientAuthenticationOptions For(string host) => new()
    {
        TargetHost = _serverName ?? host,
        ClientCertificateContext = _own,
        CertificateChainPolicy = _trust is null && !_skipsCheck ? null : TlsTrust.NewPolicy(),
        RemoteCertificateValidationCallback = (connection, certificate, chain, errors) =>
            !_skipsCheck && WhyNot((SslStream)connection, certificate as X509Certificate2, chain, errors) is { } reason
                ? throw new AuthenticationException(reason)
                : true,
    };

    private string? WhyNot(SslStream connection, X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (certificate is null || chain is null)
        {
            return "it has no certificate";
        }

        // The peer may also be an HTTPS proxy.
        string name = _serverName ?? connection.TargetHostName;
        string? untrusted = _trust is null
            ? WhyNotBySystem(chain, errors)
            : _trust.WhyNot(certificate, chain.ChainPolicy.ExtraStore, TlsChain.ServerAuthentication, _options.Time.GetUtcNow());
        return untrusted ?? (TlsTrust.WhyOther(certificate, name, allowCommonName: true) is { } other
            ? $"{other}; {_options.NameOf(NomadVariable.ServerName)} sets the expected name"
            : null);
    }

    private string? WhyNotBySystem(X509Chain chain, SslPolicyErrors errors) =>
        errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors)
            ? "this system does not trust its certificate "
                + $"({string.Join(", ", chain.ChainStatus.Select(static one => one.StatusInformation.Trim()))}); "
                + $"{_options.NameOf(NomadVariable.CaCert)} specifies its CA"
            : null;

    private TlsTrust LoadFolder(GivenValue folder)
    {
        string[] files = Use(folder, static path => Directory.GetFiles(path, "*", SearchOption.AllDirectories));
        return files.Length == 0
            ? throw new SettingException($"{folder.Source} {folder.Value}: must contain a file with a certificate")
            : new([.. files.SelectMany(file => CertificatesIn(folder with { Value = file }))], folder.Value);
    }

    private SslStreamCertificateContext LoadOwn(GivenValue file, GivenValue key)
    {
        X509Certificate2Collection all = CertificatesIn(file);
        return SslStreamCertificateContext.Create(
            Use(key, path => new TlsPemFile(path).KeyFor(all, file.Value)), [.. all.Skip(1)], offline: true);
    }

    private X509Certificate2Collection CertificatesIn(GivenValue file) =>
        Use(file, static path => new TlsPemFile(path).Certificates());

    private T Use<T>(GivenValue file, Func<string, T> use)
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
