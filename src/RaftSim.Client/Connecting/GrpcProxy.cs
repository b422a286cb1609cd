using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;

#if CLIENT
namespace RaftSim.Client;
#else
namespace RaftSim.Grpc;
#endif

/// <summary>
/// Takes gRPC through a proxy. An HTTP proxy does not forward cleartext HTTP/2, and .NET asks for a tunnel only for https. So
/// this opens the tunnel itself, as Go's gRPC does. Source: RFC 9110, section 9.3.6.
/// </summary>
internal static class GrpcProxy
{
    /// <summary>Makes a handler for one gRPC address follow the rules.</summary>
    public static void Configure(SocketsHttpHandler handler, Uri address, ProxyRules rules)
    {
        if (address.Scheme is "http" && rules.GetProxy(address) is { Scheme: "http" or "https" } proxy)
        {
            NetworkCredential? credentials = rules.GetCredential(proxy, "Basic");
            handler.UseProxy = false;
            handler.ConnectCallback = (context, cancellation) =>
                OpenTunnelAsync(proxy, credentials, context.DnsEndPoint, cancellation);
        }
        else
        {
            handler.Proxy = rules;
        }
    }

    private static async ValueTask<Stream> OpenTunnelAsync(
        Uri proxy, NetworkCredential? credentials, DnsEndPoint target, CancellationToken cancellation)
    {
        // The tunnel outlives the handler, because its connection has left the pool.
        using SocketsHttpHandler handler = new()
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            ConnectCallback = proxy.Scheme is "https" ? (_, token) => ConnectWithTlsAsync(proxy, token) : null,
        };
        using HttpMessageInvoker invoker = new(handler, disposeHandler: false);
        using HttpRequestMessage request = new(HttpMethod.Connect, proxy);
        request.Headers.Host = $"{new UriBuilder { Host = target.Host }.Host}:{target.Port}";
        if (credentials is not null)
        {
            byte[] userPassword = Encoding.UTF8.GetBytes($"{credentials.UserName}:{credentials.Password}");
            request.Headers.ProxyAuthorization = new("Basic", Convert.ToBase64String(userPassword));
        }

        HttpResponseMessage response = await invoker.SendAsync(request, cancellation).ConfigureAwait(false);
        if (response.StatusCode is not HttpStatusCode.OK)
        {
            response.Dispose();
            throw new IOException($"the proxy {proxy.Authority} refuses a tunnel with status {(int)response.StatusCode}");
        }

        return await response.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
    }

    // The handler would expect a certificate for the name in the Host header, which is the tunnel's target.
    private static async ValueTask<Stream> ConnectWithTlsAsync(Uri proxy, CancellationToken cancellation)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(proxy.IdnHost, proxy.Port, cancellation).ConfigureAwait(false);
            SslStream tls = new(new NetworkStream(socket, ownsSocket: true));
            SslClientAuthenticationOptions options = new() { TargetHost = proxy.IdnHost };
            await tls.AuthenticateAsClientAsync(options, cancellation).ConfigureAwait(false);
            return tls;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
