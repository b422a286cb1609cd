using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>The secrets and certificates of one version of the options. Immutable.</summary>
internal sealed class WebSocketCredentials
{
    private const int IntermediatesMax = 8;

    private readonly X509Certificate2Collection _authorities;
    private readonly TlsTrust _trust;
    private readonly SslStreamCertificateContext? _client;

    /// <summary>Prepares valid options.</summary>
    /// <param name="options">The options.</param>
    /// <param name="previous">The credentials that these replace; <see langword="null"/> for none.</param>
    public WebSocketCredentials(RaftWebSocketOptions options, WebSocketCredentials? previous)
    {
        Options = options;
        Keys = [.. options.Secrets.Prepend(options.Secret).OfType<string>().Select(HandshakeMessage.KeyOf)];
        _authorities =
            [.. options.AdditionalCertificateAuthorities.Prepend(options.CertificateAuthority).OfType<X509Certificate2>()];
        _trust = new(_authorities, nameof(options.CertificateAuthority));
        _client = options.ClientCertificate is { } certificate
            ? SslStreamCertificateContext.Create(certificate, options.IntermediateCertificates, offline: true)
            : null;
        if (options.ClientCertificate is { } own)
        {
            ClientChain = _trust.ChainsOf(own, options.IntermediateCertificates).MaxBy(static one => one.FirstToExpire.NotAfter)
                ?? new([TlsCertInfo.Of(own)]);
        }

        Revocation = previous is not null && AcceptsAllOf(previous) ? previous.Revocation : new();
    }

    /// <summary>The options.</summary>
    public RaftWebSocketOptions Options { get; }

    /// <summary>The client certificate with its CAs, if there is one.</summary>
    public TlsChain? ClientChain { get; }

    /// <summary>The key of each secret.</summary>
    public IReadOnlyList<byte[]> Keys { get; }

    /// <summary>Whether any client is accepted.</summary>
    public bool IsAnonymous => Keys.Count == 0 && _client is null;

    /// <summary>Closes the connections of these credentials. Shared with later ones that accept all of these.</summary>
    public CancellationTokenSource Revocation { get; }

    /// <summary>The value of <see cref="WebSocketHeaders.Intermediates"/>; <see langword="null"/> if there are none.</summary>
    public string? Intermediates => _client is { IntermediateCertificates: [_, ..] intermediates }
        ? string.Join(' ', intermediates.Select(static certificate => Convert.ToBase64String(certificate.RawData)))
        : null;

    /// <summary>Returns why a request's client certificate is not accepted; <see langword="null"/> if it is.</summary>
    /// <param name="context">The request.</param>
    /// <param name="serverName">The name that the certificate must have; <see langword="null"/> for any.</param>
    public string? FindClientCertificateError(HttpContext context, string? serverName)
    {
        if (_client is null)
        {
            return null;
        }

        if (context.Connection.ClientCertificate is not { } presented)
        {
            return "it has presented no client certificate; the web server must ask for one (ClientCertificateMode)";
        }

        List<X509Certificate2> sent = [];
        try
        {
            sent.AddRange(context.Request.Headers[WebSocketHeaders.Intermediates].ToString()
                .Split(' ', StringSplitOptions.RemoveEmptyEntries).Take(IntermediatesMax)
                .Select(static text => X509CertificateLoader.LoadCertificate(Convert.FromBase64String(text))));
            return TrustError(presented, sent, TlsChain.ClientAuthentication)
                ?? (serverName is null ? null : TlsTrust.HostnameError(presented, serverName));
        }
        catch (Exception e) when (e is FormatException or CryptographicException)
        {
            return "its intermediate certificates cannot be read";
        }
        finally
        {
            sent.ForEach(static certificate => certificate.Dispose());
        }
    }

    /// <summary>Sets up TLS for an outgoing connection.</summary>
    /// <param name="tls">The settings to change.</param>
    /// <param name="rejected">Called with the reason if the peer's certificate is not accepted.</param>
    public void Configure(SslClientAuthenticationOptions tls, Action<string> rejected)
    {
        tls.ClientCertificateContext = _client;
        tls.CertificateChainPolicy = _authorities.Count > 0 ? TlsTrust.NewPolicy() : null;
        tls.RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
        {
            if (FindServerCertificateError(certificate, chain, errors) is not { } error)
            {
                return true;
            }

            rejected(error);
            return false;
        };
    }

    private string? FindServerCertificateError(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (certificate is not X509Certificate2 presented || errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
        {
            return "its HTTPS certificate is for another host; it needs the host of its address in Peers";
        }

        if (_authorities.Count > 0)
        {
            return TrustError(presented, chain?.ChainPolicy.ExtraStore ?? [], TlsChain.ServerAuthentication);
        }

        string status = string.Join(", ", (chain?.ChainStatus ?? []).Select(static one => one.Status));
        return errors == SslPolicyErrors.None
            ? null
            : TlsTrust.SameSubjectError(presented, chain?.ChainPolicy.ExtraStore ?? [])
                ?? $"its HTTPS certificate is not trusted ({status}); for a private CA, set CertificateAuthority";
    }

    private string? TrustError(X509Certificate2 certificate, IEnumerable<X509Certificate2> sent, string usage) =>
        _trust.TrustError(certificate, [.. sent, .. Options.IntermediateCertificates], usage, TimeProvider.System.GetUtcNow());

    private (bool HasSecret, bool HasCertificate) AuthenticationMethods => (Keys.Count > 0, _client is not null);

    private bool AcceptsAllOf(WebSocketCredentials previous) =>
        previous.AuthenticationMethods == AuthenticationMethods
        && previous.Keys.All(old => Keys.Any(key => key.SequenceEqual(old)))
        && previous._authorities.All(old => _authorities.Any(one => one.RawData.SequenceEqual(old.RawData)));
}
