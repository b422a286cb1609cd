using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using System.Text.Json;

namespace RaftSim.Client;

/// <summary>
/// Sends individual requests to one address, without retries, and turns failures into error messages. Thread-safe.
/// </summary>
internal sealed class EndpointClient : IDisposable
{
    private readonly ClusterClientOptions _options;
    private readonly ApiCertificates _certificates;
    private readonly ProxyRules _proxies;
    private readonly ReconnectingHandler _handler;
    private readonly RedirectHandler _redirects;
    private readonly HttpClient _http;

    // Concurrency limits, indexed by RequestClass.
    private readonly SemaphoreSlim[] _slots = [new(32), new(16), new(BlockingQueries.ConcurrencyMax)];
    private readonly string _baseUrl;
    private readonly string _parameters;
    private readonly List<string> _secrets = [];

    // Whether the server has asked for a client certificate in the latest handshake. Through a proxy, that stays unknown.
    private volatile bool _mayNeedCertificate = true;

    public EndpointClient(ApiAddress address, ClusterClientOptions options, ApiCertificates certificates, Uri[] configured)
    {
        Address = address;
        _options = options;
        _certificates = certificates;
        _baseUrl = address.SocketFile is null ? address.Url : "http://localhost";
        _parameters = Parameter("region", options.Region) + Parameter("namespace", options.Namespace);
        _proxies = new(name => options.LookupEnv(name)?.Value);
        if (_proxies.ProblemFor(new(_baseUrl)) is { } problem)
        {
            throw new SettingException(problem);
        }

        _handler = new(options.Handler ?? CreateHandler);
        SourcedValue? token = options.Resolve(NomadEnvironment.Token);
        _redirects = new(_handler, [new(_baseUrl), .. configured]) { IsRestricted = token is not null };
        _http = new(_redirects) { Timeout = Timeout.InfiniteTimeSpan, MaxResponseContentBufferSize = BodyBytesMax };
        SetCredentials(token, address.Credentials ?? options.HttpAuth);

        static string Parameter(string name, string? value) => value is null ? "" : $"&{name}={Uri.EscapeDataString(value)}";
    }

    /// <summary>The limit of a response's body. As text and then as objects, a body takes several times its size.</summary>
    public static long BodyBytesMax => Math.Min(1 << 30, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4);

    public ApiAddress Address { get; }

    /// <summary>The connect timeout. A write that fails with it was definitely not applied.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Whether requests carry a token or basic auth credentials.</summary>
    public bool HasCredentials => _secrets.Count > 0;

    private string AddressHint =>
        _options.IsInteractive ? $"; to ask another server, use {_options.NameOf(NomadEnvironment.Address)}" : "";

    /// <summary>Creates a request for a path, which may include a query string.</summary>
    public HttpRequestMessage RequestFor(HttpMethod method, string path)
    {
        bool needsQuery = _parameters.Length > 0 && !path.Contains('?', StringComparison.Ordinal);
        return new(method, _baseUrl + path + (needsQuery ? "?" + _parameters[1..] : _parameters));
    }

    /// <summary>Returns a response as soon as its headers have arrived.</summary>
    public Task<HttpResponseMessage> OpenAsync(HttpRequestMessage request, CancellationToken cancellation) =>
        _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation);

    /// <summary>
    /// Sends a request with a timeout, and returns the response or the failure. After a transient failure, the next request uses
    /// a new connection. <paramref name="hasAnswered"/> is for <see cref="Outages.Includes"/>.
    /// </summary>
    public async Task<ApiResponse> ExchangeAsync(
        HttpMethod method, string path, string? body, TimeSpan attemptTimeout, CancellationToken cancellation,
        RequestClass requestClass = RequestClass.Ordinary, bool hasAnswered = false)
    {
        using CancellationTokenSource timeout = new(attemptTimeout, _options.Time);
        using CancellationTokenSource linked = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        using HttpRequestMessage request = RequestFor(method, path);
        WriteContent? write = method == HttpMethod.Get ? null : new(body);
        request.Content = write;
        int generation = _handler.Generation;
        ApiResponse result;
        try
        {
            result = await SendAsync(request, path, _slots[(int)requestClass], linked.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            result = new(
                write is { IsSent: false } ? ApiResponse.NotSent : ApiResponse.NoResponse,
                FormattableString.Invariant($"{Address.Url} did not respond within {attemptTimeout.TotalSeconds:0.#} seconds"))
            {
                Hint = AddressHint, IsTimeout = true,
            };
        }
        catch (HttpRequestException e)
        {
            result = ToResponse(e);
        }

        if (Outages.Includes(method, path, result, hasAnswered))
        {
            result = result with { IsOutage = true };
        }

        if (result.IsTransient)
        {
            _handler.Reconnect(generation);
        }

        return result;
    }

    /// <summary>Converts the HTTP response to a request. Only one of the <see cref="ResponseForms"/> is a success.</summary>
    public ApiResponse ToResponse(HttpMethod method, string path, HttpResponseMessage response, byte[] content)
    {
        int status = (int)response.StatusCode;
        string body = Encoding.UTF8.GetString(content);

        // These responses come from a proxy or a stopped server of `raftsim cluster`, and only mean that the server is
        // unavailable.
        bool isUnavailable = status is >= 502 and <= 504
            || (status is not 200 && body.EndsWith(ServerErrorText.NotRunning, StringComparison.Ordinal));
        string error = status is 200 ? "" : $"Unexpected response code: {status} ({Redact(body)})";
        ApiResponse result =
            new(status, error, body, response.Headers) { Address = Address.Url, Hint = isUnavailable ? AddressHint : "" };
        if (ResponseForms.IsDropped(method, path, result))
        {
            string dropped = $"{Address.Url} responded with the index 0, as a Nomad client agent does while it stops";
            return new(ApiResponse.Unrecognized, dropped, "", response.Headers)
            {
                Address = Address.Url, Hint = AddressHint, IsOutage = true,
            };
        }

        // A redirect can turn a write into a read, whose response may have the same form.
        bool hasSameMethod = (response.RequestMessage?.Method ?? method) == method;
        bool claimsSuccess = response.IsSuccessStatusCode || result.HasResult;
        if (!claimsSuccess)
        {
            return ResponseForms.MatchesError(path, result) ? result : result with { IsForeign = true };
        }

        if (hasSameMethod && ResponseForms.Matches(method, path, result))
        {
            return result;
        }

        // If the end of the connection delimits the body, only its syntax shows that the connection broke.
        bool isTruncated = result is { Status: 200, Json.Kind: JsonValueKind.Undefined, Body: ['{' or '[', ..] };
        string found = result switch
        {
            _ when !hasSameMethod => "a redirect",
            _ when isTruncated => "truncated JSON",
            { Body: "" } => "an empty response without a server's headers",
            { Json.Kind: JsonValueKind.Undefined } => "a response that is not JSON",
            _ => "JSON of another form",
        };
        string problem = $"{Address.Url} did not respond like a RaftSim server: it sent {found}";
        return new(ApiResponse.Unrecognized, problem, "", response.Headers)
        {
            Address = Address.Url, Hint = "; check the address, and any proxy in between", IsForeign = true,
            IsOutage = isTruncated,
        };
    }

    /// <summary>Converts a transport failure.</summary>
    public ApiResponse ToResponse(HttpRequestException failure)
    {
        if (failure.HttpRequestError is HttpRequestError.ConfigurationLimitExceeded)
        {
            return new(ApiResponse.Unrecognized, $"the response from {Address.Url} is too large: its body must be at most "
                + $"{BodyBytesMax >> 20} MiB, which is a quarter of the heap limit, up to 1 GiB");
        }

        bool isUnsent = failure.HttpRequestError is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
            or HttpRequestError.SecureConnectionError or HttpRequestError.ProxyTunnelError;

        // A refused redirect keeps its status, so that it does not count as a broken connection.
        int status = isUnsent ? ApiResponse.NotSent : (int?)failure.StatusCode ?? ApiResponse.NoResponse;
        string route = _proxies.GetProxy(new(_baseUrl)) is { } proxy ? $" through the proxy {proxy.Authority}" : "";
        string problem = Address.Url + failure.InnerException switch
        {
            AuthenticationException cause => $" cannot be reached{route}: TLS failed: {cause.GetBaseException().Message}",

            // With TLS 1.3, the server verifies the client certificate only after the client has completed the handshake.
            IOException when Address.IsSecure && _mayNeedCertificate => " has closed the connection; it may require a "
                + $"{_options.NameOf(NomadEnvironment.ClientCert)} from a CA that it trusts",
            _ => $" cannot be reached{route}: {failure.GetBaseException().Message.TrimEnd('.')}",
        };
        bool isTlsFailure = failure.InnerException is AuthenticationException;
        return new(status, problem)
        {
            IsTlsFailure = isTlsFailure, IsForeign = status > 0, Hint = isTlsFailure ? "" : AddressHint,
        };
    }

    /// <summary>
    /// Masks secrets in a response body, because an error page may echo the request headers. Very short secrets are not masked,
    /// because they would also match parts of words.
    /// </summary>
    public string Redact(string body) => _secrets.Where(static secret => secret.Length > ApiAddress.Mask.Length)
        .Aggregate(body.Trim(), static (text, secret) => text.Replace(secret, ApiAddress.Mask, StringComparison.Ordinal));

    /// <summary>Stops sending credentials, to find out whether this address may get them. No other may respond for it.</summary>
    public void ClearCredentials()
    {
        _http.DefaultRequestHeaders.Clear();
        _redirects.IsRestricted = HasCredentials;
    }

    /// <summary>Makes the next request use a new connection.</summary>
    public void Reconnect() => _handler.Reconnect(_handler.Generation);

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private async Task<ApiResponse> SendAsync(
        HttpRequestMessage request, string path, SemaphoreSlim slots, CancellationToken cancellation)
    {
        HttpMethod method = request.Method;
        await slots.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            using HttpResponseMessage result = await _http.SendAsync(request, cancellation).ConfigureAwait(false);
            byte[] content = await result.Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
            return ToResponse(method, path, result, content);
        }
        finally
        {
            slots.Release();
        }
    }

    private SocketsHttpHandler CreateHandler() => new()
    {
        Proxy = _proxies,
        SslOptions = _certificates.OptionsFor(new Uri(_baseUrl).IdnHost),
        UseCookies = false,
        AllowAutoRedirect = false,
        ConnectCallback = ConnectAsync,

        // Only a new connection picks up DNS changes.
        PooledConnectionLifetime = TimeSpan.FromMinutes(2),
    };

    private void SetCredentials(SourcedValue? token, string? credentials)
    {
        if (token is not null)
        {
            string secret = TokenSecret.FindHeaderError(token.Value) is { } rule
                ? throw new SettingException($"{token.Source}: {rule}")
                : TokenSecret.Trim(token.Value);
            _http.DefaultRequestHeaders.Add("X-Nomad-Token", secret);
            _secrets.Add(secret);
        }

        if (credentials is not null)
        {
            string userPassword = credentials.Contains(':', StringComparison.Ordinal) ? credentials : credentials + ":";
            string encoded = Convert.ToBase64String(Encoding.UTF8.GetBytes(userPassword));
            _http.DefaultRequestHeaders.Authorization = new("Basic", encoded);
            _secrets.AddRange([encoded, userPassword.Split(':', 2)[1]]);
        }
    }

    // Performs the TLS handshake here, because the handler would send the address's host as SNI regardless of the settings. The
    // handler leaves a stream that already has TLS unchanged. Proxy connections get no TLS here.
    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        using CancellationTokenSource timeout = new(ConnectTimeout, _options.Time);
        using CancellationTokenSource linked = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        NetworkStream plain;
        try
        {
            Task<Socket> opening = Address.SocketFile is { } file
                ? Dialer.OpenAsync(new UnixDomainSocketEndPoint(file), linked.Token)
                : Dialer.ConnectAsync(context.DnsEndPoint, linked.Token);
            plain = new(await opening.ConfigureAwait(false), ownsSocket: true);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new SocketException((int)SocketError.TimedOut);
        }

        Uri target = context.InitialRequestMessage.RequestUri!;
        bool isDirect = context.InitialRequestMessage.Method != HttpMethod.Connect && _proxies.IsBypassed(target);
        return target.Scheme is "https" && isDirect
            ? await HandshakeAsync(plain, target, cancellation).ConfigureAwait(false)
            : plain;
    }

    private async Task<Stream> HandshakeAsync(NetworkStream plain, Uri target, CancellationToken cancellation)
    {
        SslStream tls = new(plain);
        SslClientAuthenticationOptions options = _certificates.OptionsFor(target.IdnHost);
        bool wasAsked = false;

        // Only without a configured certificate, this is called: before the handshake, and again if the server asks for one.
        options.LocalCertificateSelectionCallback = (_, _, _, serverCertificate, _) =>
        {
            wasAsked |= serverCertificate is not null;
            return null!;
        };
        try
        {
            await tls.AuthenticateAsClientAsync(options, cancellation).ConfigureAwait(false);
            _mayNeedCertificate = wasAsked || tls.LocalCertificate is not null;
            return tls;
        }
        catch
        {
            _mayNeedCertificate = wasAsked;
            await tls.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
