using System.Net.Security;
using System.Net.WebSockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.AspNetCore.Http;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>Presents this server's credentials on outgoing WebSockets, and checks those of incoming ones.</summary>
internal sealed class WebSocketAuthenticator(RaftWebSocketOptions options, TimeProvider time)
{
    /// <summary>Not <c>Authorization</c>, which the application's own authentication would read.</summary>
    public const string SecretHeader = "X-RaftSim-Secret";

    // Hashed, so that any string is a valid header value.
    private readonly string? _secret =
        options.Secret is { } secret ? Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(secret))) : null;

    private readonly TlsTrust? _trust =
        options.CertificateAuthority is { } ca ? new([ca], nameof(options.CertificateAuthority)) : null;

    /// <summary>Returns why a request fails to authenticate as a server; <see langword="null"/> if it succeeds.</summary>
    public string? FindRejectionReason(HttpContext context)
    {
        // Browsers always send Origin, and would present the user's client certificate on behalf of any web page.
        if (context.Request.Headers.Origin.Count > 0)
        {
            return "it comes from a browser";
        }

        if (_secret is not null && !CryptographicOperations.FixedTimeEquals(
            Encoding.UTF8.GetBytes(context.Request.Headers[SecretHeader].ToString()), Encoding.UTF8.GetBytes(_secret)))
        {
            return "it does not have the shared secret";
        }

        return (options.ClientCertificate, context.Connection.ClientCertificate) switch
        {
            (null, _) => null,
            (_, null) => "it has presented no client certificate; the web server must ask for one",
            (_, var presented) => _trust!.TrustError(presented, [], TlsChain.ClientAuthentication, time.GetUtcNow()),
        };
    }

    /// <summary>
    /// Performs the TLS and HTTP handshakes on a new connection. Throws <see cref="IOException"/> if they fail.
    /// </summary>
    public async Task<WebSocket> ConnectAsync(Stream connection, Uri endpoint, CancellationToken cancellation)
    {
        string? trustError = null;
        SocketsHttpHandler handler = new()
        {
            ConnectCallback = (_, _) => ValueTask.FromResult(connection), UseProxy = false, AllowAutoRedirect = false,
        };
        handler.SslOptions.ClientCertificates = options.ClientCertificate is { } clientCertificate ? [clientCertificate] : null;
        if (_trust is not null)
        {
            handler.SslOptions.CertificateChainPolicy = TlsTrust.NewPolicy();
            handler.SslOptions.RemoteCertificateValidationCallback =
                (_, certificate, chain, errors) => (trustError = FindTrustError(certificate, chain, errors)) is null;
        }

        // TCP keepalives detect a dead peer. Pings would need a pending read, which an idle stream does not have.
        ClientWebSocket socket = new() { Options = { KeepAliveInterval = TimeSpan.Zero, CollectHttpResponseDetails = true } };
        socket.Options.SetRequestHeader(SecretHeader, _secret);
        using HttpMessageInvoker invoker = new(handler);
        try
        {
            await socket.ConnectAsync(endpoint, invoker, cancellation).ConfigureAwait(false);
            return socket;
        }
        catch (WebSocketException e)
        {
            throw new IOException(
                (int)socket.HttpStatusCode switch
                {
                    0 => trustError ?? $"{endpoint}: {e.GetBaseException().Message}",
                    StatusCodes.Status403Forbidden => $"{endpoint} does not accept this server's credentials; its log says why",
                    StatusCodes.Status404NotFound => $"{endpoint} does not exist; the program must call MapRaftWebSockets",
                    var status => $"{endpoint} responds with status {status}",
                },
                e);
        }
    }

    private string? FindTrustError(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors) =>
        certificate is X509Certificate2 presented && !errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
            ? _trust!.TrustError(presented, chain?.ChainPolicy.ExtraStore ?? [], TlsChain.ServerAuthentication, time.GetUtcNow())
            : "its HTTPS certificate is for another host";
}
