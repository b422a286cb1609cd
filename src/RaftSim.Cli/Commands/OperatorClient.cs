using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Cli.Output;
using RaftSim.Runtime;

namespace RaftSim.Cli.Commands;

/// <summary>Sends requests to a server by HTTP. Every failure is a <see cref="UsageException"/> that names the address.</summary>
internal sealed class OperatorClient : IDisposable
{
    private const int UploadBufferBytes = 1 << 20;

    private readonly HttpClient _client;
    private readonly string _advice;
    private readonly List<string> _parameters = [];
    private readonly List<string> _secrets = [];

    /// <summary>Creates a client.</summary>
    /// <param name="address">The address of the server.</param>
    /// <param name="option">The option with which the user can choose another server.</param>
    /// <param name="certificates">The settings for an address with https.</param>
    public OperatorClient(string address, string option, SslClientAuthenticationOptions certificates)
    {
        Address = address;
        _advice = $"; to ask another server, use {option}";

        // A loopback address means another machine to a proxy, so requests to it do not use one.
        SocketsHttpHandler handler = new()
        {
            UseProxy = !new Uri(address).IsLoopback,
            SslOptions = certificates,
            ConnectCallback = (context, cancellation) => ConnectAsync(context, certificates, cancellation),
        };
        _client = new HttpClient(handler) { Timeout = TimeSpan.FromMinutes(1) };
    }

    /// <summary>The address of the server: scheme, host and port, possibly with a path, without a slash at the end.</summary>
    public string Address { get; private set; }

    /// <summary>Sends all further requests to another port of the same host.</summary>
    public void MoveTo(int port) => Address = new UriBuilder(Address) { Port = port }.Uri.AbsoluteUri.TrimEnd('/');

    /// <summary>Whether the client was given a token or a login.</summary>
    public bool HasSecrets => _secrets.Count > 0;

    /// <summary>Sends a parameter with every request, unless its value is <see langword="null"/>.</summary>
    public void AddParameter(string name, string? value)
    {
        if (value is not null)
        {
            _parameters.Add($"{name}={Uri.EscapeDataString(value)}");
        }
    }

    /// <summary>Sends credentials with every request: a token, and a name and password as USER:PASSWORD.</summary>
    public void Identify(string? token, string? login)
    {
        if (token is not null)
        {
            if (token.Any(static letter => letter is < ' ' or > '~'))
            {
                throw new UsageException("--token, NOMAD_TOKEN: must be printable ASCII characters");
            }

            _client.DefaultRequestHeaders.Add("X-Nomad-Token", token);
            _secrets.Add(token.Trim());
        }

        if (login is not null)
        {
            string whole = login.Contains(':', StringComparison.Ordinal) ? login : login + ":";
            string encoded = Convert.ToBase64String(Encoding.UTF8.GetBytes(whole));
            _client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", encoded);
            _secrets.AddRange([encoded, whole.Split(':', 2)[1]]);
        }
    }

    /// <summary>Stops sending credentials.</summary>
    public void Anonymize() => _client.DefaultRequestHeaders.Clear();

    /// <summary>Returns the body of a response with status 200.</summary>
    public async Task<string> GetAsync(string path, CancellationToken cancellation)
    {
        try
        {
            using HttpResponseMessage reply = await _client.GetAsync(Locate(path), cancellation);
            string body = await reply.Content.ReadAsStringAsync(cancellation);
            return reply.StatusCode == HttpStatusCode.OK
                ? body
                : throw new UsageException($"{Address}{path} answers {(int)reply.StatusCode}: "
                    + (body.Length > 0 ? Quote(body) : reply.ReasonPhrase) + AdviceFor(reply, body));
        }
        catch (Exception e) when (WhyNoAnswer(e, cancellation) is { } reason)
        {
            throw new UsageException(reason, e);
        }
    }

    /// <summary>
    /// Returns a response of any status: its body if that is a JSON object, and the server's time if it has the header Date.
    /// If there is no response, the text of the error begins with <paramref name="failure"/>.
    /// </summary>
    public async Task<(HttpStatusCode Status, JsonObject? Body, DateTimeOffset? Date)> PeekAsync(
        string path, string failure, CancellationToken cancellation)
    {
        try
        {
            using HttpResponseMessage reply = await _client.GetAsync(Locate(path), cancellation);
            return (reply.StatusCode, ObjectIn(await reply.Content.ReadAsStringAsync(cancellation)), reply.Headers.Date);
        }
        catch (Exception e) when (WhyNoAnswer(e, cancellation) is { } reason)
        {
            throw UsageException.Whole(failure + reason);
        }

        static JsonObject? ObjectIn(string body)
        {
            try
            {
                return JsonNode.Parse(body, documentOptions: new() { AllowDuplicateProperties = false }) as JsonObject;
            }
            catch (JsonException)
            {
                return null;
            }
        }
    }

    /// <summary>
    /// Returns the body of a response with status 200. Any other response is an error. Its text begins with
    /// <paramref name="failure"/> and continues like the errors of Nomad's client.
    /// </summary>
    public Task<string> AskAsync(
        HttpMethod method, string path, string? body, string failure, CancellationToken cancellation) => SendAsync(
            method,
            path,
            body is null ? null : new StringContent(body, Encoding.UTF8, "application/json"),
            failure,
            reply => reply.Content.ReadAsStringAsync(cancellation),
            cancellation);

    /// <summary>Returns whatever comes of a request within a time, for callers that repeat it or expect an error.</summary>
    public async Task<ApiReply> ExchangeAsync(
        HttpMethod method, string path, string? body, TimeSpan limit, CancellationToken cancellation)
    {
        using CancellationTokenSource limited = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limited.CancelAfter(limit);
        try
        {
            using HttpRequestMessage request = new(method, Locate(path));
            request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
            using HttpResponseMessage reply = await _client.SendAsync(request, limited.Token);
            string answer = await reply.Content.ReadAsStringAsync(limited.Token);
            return new((int)reply.StatusCode, Unexpected(reply, answer), answer, reply.Headers);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return new(ApiReply.Lost, $"{Address} did not answer within {limit.TotalSeconds} seconds{_advice}");
        }
        catch (HttpRequestException e)
        {
            bool isUnsent = e.HttpRequestError is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
                or HttpRequestError.SecureConnectionError;
            return new(isUnsent ? ApiReply.NotSent : ApiReply.Lost, WhyNoAnswer(e, cancellation)!);
        }
    }

    /// <summary>Whether a response consists of <see cref="SnapshotFrames"/>.</summary>
    public static bool HasFrames(HttpResponseMessage reply) =>
        reply.Content.Headers.ContentType?.MediaType is SnapshotFrames.MediaType;

    /// <summary>Saves or restores a state, without a time limit. The client cannot be used for anything else.</summary>
    /// <param name="path">The path.</param>
    /// <param name="archive">The archive to send; <see langword="null"/> to ask for one.</param>
    /// <param name="failure">The beginning of an error's text.</param>
    /// <param name="read">Reads a response with status 200, and returns the failure that it reports, if any.</param>
    /// <param name="cancellation">Ends the request.</param>
    public async Task TransferAsync(
        string path, Stream? archive, string failure, Func<HttpResponseMessage, Task<string?>> read,
        CancellationToken cancellation)
    {
        _client.Timeout = Timeout.InfiniteTimeSpan;
        _client.DefaultRequestHeaders.Accept.ParseAdd($"{SnapshotFrames.MediaType}, */*");

        // A refusal then comes before the upload.
        _client.DefaultRequestHeaders.ExpectContinue = archive is { CanSeek: true, Length: > UploadBufferBytes };
        HttpContent? content = archive is null ? null : new StreamContent(archive, UploadBufferBytes);
        await SendAsync(archive is null ? HttpMethod.Get : HttpMethod.Put, path, content, failure, ReadAsync, cancellation);

        async Task<string> ReadAsync(HttpResponseMessage reply)
        {
            try
            {
                return await read(reply) is { } reason
                    ? throw UsageException.Whole($"{failure}Unexpected response code: 500 ({Quote(reason)})")
                    : "";
            }
            catch (Exception e) when (e is InvalidDataException or IOException)
            {
                bool isCut = e is EndOfStreamException or HttpIOException or { InnerException: SocketException };
                throw UsageException.Whole(failure + (archive is null ? "" : "outcome unknown: ")
                    + (isCut ? $"the reply of {Address} broke off" : e.Message));
            }
        }
    }

    private async Task<string> SendAsync(
        HttpMethod method,
        string path,
        HttpContent? content,
        string failure,
        Func<HttpResponseMessage, Task<string>> read,
        CancellationToken cancellation)
    {
        try
        {
            using HttpRequestMessage request = new(method, Locate(path)) { Content = content };
            using HttpResponseMessage reply = await _client.SendAsync(
                request, HttpCompletionOption.ResponseHeadersRead, cancellation);
            if (reply.StatusCode == HttpStatusCode.OK)
            {
                return await read(reply);
            }

            string answer = await reply.Content.ReadAsStringAsync(cancellation);
            throw UsageException.Whole(failure + Unexpected(reply, answer));
        }
        catch (Exception e) when (WhyNoAnswer(e, cancellation) is { } reason)
        {
            throw UsageException.Whole(failure + reason);
        }
    }

    /// <summary>Does the same, and returns the body as JSON.</summary>
    public async Task<JsonNode> AskJsonAsync(
        HttpMethod method, string path, string? body, string failure, CancellationToken cancellation)
    {
        string answer = await AskAsync(method, path, body, failure, cancellation);
        try
        {
            return JsonNode.Parse(answer, documentOptions: new() { AllowDuplicateProperties = false })
                ?? throw new JsonException("it is null");
        }
        catch (JsonException e)
        {
            throw OtherAnswer(failure, e.Message);
        }
    }

    /// <summary>Does the same for a body that must be an object, in which some properties must be lists of objects.</summary>
    public async Task<JsonObject> AskObjectAsync(
        HttpMethod method, string path, string failure, CancellationToken cancellation, params string[] lists)
    {
        JsonObject answer = await AskJsonAsync(method, path, null, failure, cancellation) as JsonObject
            ?? throw OtherAnswer(failure, "it is not an object");
        string? wrong = Array.Find(
            lists, name => answer[name] is not JsonArray items || items.Any(static item => item is not JsonObject));
        return wrong is null ? answer : throw OtherAnswer(failure, $"it has no list of {wrong}");
    }

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();

    // The handler would send the host of the address as the server's name, whatever the settings say. It leaves a connection
    // that has TLS as it is. A connection to a proxy gets none here.
    private static async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, SslClientAuthenticationOptions certificates, CancellationToken cancellation)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellation);
            NetworkStream plain = new(socket, ownsSocket: true);
            Uri target = context.InitialRequestMessage.RequestUri!;
            if (target.Scheme is not "https" || context.InitialRequestMessage.Method == HttpMethod.Connect
                || context.DnsEndPoint.Port != target.Port)
            {
                return plain;
            }

            SslStream tls = new(plain);
            await tls.AuthenticateAsClientAsync(certificates, cancellation);
            return tls;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private UsageException OtherAnswer(string failure, string reason) =>
        UsageException.Whole($"{failure}{Address} did not respond like a RaftSim server: {reason}");

    private string Unexpected(HttpResponseMessage reply, string body) =>
        $"Unexpected response code: {(int)reply.StatusCode} ({Quote(body)}){AdviceFor(reply, body)}";

    private string? WhyNoAnswer(Exception failure, CancellationToken cancellation) => failure switch
    {
        OperationCanceledException when !cancellation.IsCancellationRequested =>
            $"{Address} did not answer within {_client.Timeout.TotalSeconds} seconds{_advice}",
        HttpRequestException { InnerException: AuthenticationException cause } =>
            $"{Address} cannot be reached: TLS failed: {cause.GetBaseException().Message}",

        // With TLS 1.3, a server checks the client after the client has completed the handshake.
        HttpRequestException { InnerException: IOException }
            when Address.StartsWith("https", StringComparison.OrdinalIgnoreCase) =>
            $"{Address} has closed the connection; it may require a -client-cert from an authority that it trusts{_advice}",
        HttpRequestException => $"{Address} cannot be reached: {failure.GetBaseException().Message.TrimEnd('.')}{_advice}",
        _ => null,
    };

    // A proxy, or a stopped server of `raftsim cluster`, answers only that there is no answer.
    private string AdviceFor(HttpResponseMessage reply, string body) =>
        reply.StatusCode is HttpStatusCode.BadGateway or HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout
            || body.EndsWith(" is not running", StringComparison.Ordinal)
            ? _advice
            : "";

    // An error page may repeat the request's headers. A very short secret would also match parts of words.
    private string Quote(string body) => _secrets.Where(static secret => secret.Length > Secrets.Mask.Length)
        .Aggregate(body.Trim(), static (text, secret) => text.Replace(secret, Secrets.Mask, StringComparison.Ordinal));

    private Uri Locate(string path) => new(_parameters.Count == 0
        ? Address + path
        : $"{Address}{path}{(path.Contains('?', StringComparison.Ordinal) ? '&' : '?')}{string.Join('&', _parameters)}");
}
