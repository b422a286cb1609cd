using System.Net;
using System.Net.WebSockets;
using System.Text;

namespace RaftSim.Http;

/// <summary>One WebSocket upgrade on an open connection. It keeps what is needed to name the cause of a failure.</summary>
internal sealed class UpgradeRequest : DelegatingHandler
{
    private const int BodyBytesMax = 1 << 10;
    private const string NeedsUpgrade = "a proxy must use HTTP/1.1, and pass the headers Upgrade and Connection";
    private const string NeedsHttp1 = "the port must allow HTTP/1.1 (Kestrel's Protocols)";

    private Stream? _connection;
    private string? _certificateError;
    private Exception? _failure;
    private string? _location;
    private bool _hasVersion;
    private string _body = "";

    public UpgradeRequest(Stream connection, Uri url, WebSocketCredentials credentials)
    {
        _connection = connection;
        Url = url;
        SocketsHttpHandler handler = new()
        {
            // The handler retries on a new connection when the first is closed without a response.
            ConnectCallback = (_, _) => ValueTask.FromResult(
                Interlocked.Exchange(ref _connection, null) ?? throw new IOException("the connection was closed")),
            UseProxy = false,
            AllowAutoRedirect = false,
        };
        credentials.Configure(handler.SslOptions, error => _certificateError = error);
        InnerHandler = handler;
    }

    /// <summary>The URL of the endpoint.</summary>
    public Uri Url { get; }

    /// <summary>The status of the response; <see langword="null"/> without one.</summary>
    public HttpStatusCode? Status { get; private set; }

    /// <summary>The response's <see cref="WebSocketHeaders.Challenge"/>; <see langword="null"/> without one.</summary>
    public string? Challenge { get; private set; }

    /// <summary>Sends the request, and returns whether the WebSocket is open.</summary>
    public async Task<bool> TrySendAsync(ClientWebSocket socket, CancellationToken cancellation)
    {
        using HttpMessageInvoker invoker = new(this, disposeHandler: false);
        try
        {
            await socket.ConnectAsync(Url, invoker, cancellation).ConfigureAwait(false);
            return true;
        }
        catch (WebSocketException e)
        {
            _failure = e;
            return false;
        }
    }

    /// <summary>Returns why the upgrade has failed, and which setting to change.</summary>
    public string DescribeFailure() => _certificateError ?? $"{Url} {DescribeResponse()}";

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        Status = response.StatusCode;
        _location = response.Headers.Location?.OriginalString;
        _hasVersion = response.Headers.Contains(WebSocketHeaders.Version);
        Challenge = response.Headers.TryGetValues(WebSocketHeaders.Challenge, out IEnumerable<string>? values)
            ? values.First()
            : null;
        if (Status == HttpStatusCode.BadRequest)
        {
            byte[] body = new byte[BodyBytesMax];
            Stream content = await response.Content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false);
            int count = await content.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, cancellationToken)
                .ConfigureAwait(false);
            _body = Encoding.ASCII.GetString(body, 0, count);
        }

        return response;
    }

    private string DescribeResponse() => (Status, _hasVersion) switch
    {
        (null, _) => DescribeMissingResponse(),
        (HttpStatusCode.Forbidden, true) => "does not accept this server's credentials; its log says why",
        (HttpStatusCode.BadRequest, true) => $"has received no WebSocket upgrade: {NeedsUpgrade}",
        (HttpStatusCode.ServiceUnavailable, true) => "is starting or stopping",
        ({ } status, _) => $"responds with status {(int)status}: {DescribeForeignResponse((int)status)}",
    };

    private string DescribeMissingResponse() => (Url.Scheme, _failure!.InnerException) switch
    {
        ("ws", _) => $"sent no HTTP response: if it serves HTTPS, set UseTls to true; {NeedsHttp1}",
        (_, HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError }) =>
            $"failed the TLS handshake ({_failure.GetBaseException().Message}): if it serves plain HTTP, as behind a mapped port "
            + $"or a plain proxy, set UseTls to false; {NeedsHttp1}",
        _ => $"sent no HTTP response: {NeedsHttp1}, and accept this server's client certificate (ClientCertificateValidation)",
    };

    // The response is from a proxy or from middleware.
    private string DescribeForeignResponse(int status) => status switch
    {
        >= 300 and < 400 => $"it redirects to {_location}; use the HTTPS ports in Peers and set UseTls, or exempt this path from "
            + "redirection (UseHttpsRedirection)",
        400 when BodyHas("Invalid Hostname") => $"add {Url.Host} to its AllowedHosts",
        400 when BodyHas("HTTP/2") => NeedsHttp1,
        400 when BodyHas("HTTPS") => "it serves HTTPS, so set UseTls to true",
        400 when BodyHas("certificate") => "a proxy does not accept this server's ClientCertificate",
        400 or 426 => $"{NeedsUpgrade}, and its AllowedHosts must include {Url.Host}",
        401 or 407 => "a proxy or middleware requires its own authentication; exempt this path",
        403 => "a proxy or middleware refuses it",
        200 or 404 or 405 => "the program must call MapRaftWebSockets; if the path has another prefix, set PeerPath",
        502 or 503 or 504 => "a proxy cannot reach the server, or the server is starting or stopping",
        _ => "see the logs of that server and of any proxy before it",
    };

    private bool BodyHas(string text) => _body.Contains(text, StringComparison.Ordinal);
}
