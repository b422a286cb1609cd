using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Client;
using RaftSim.Runtime;

namespace RaftSim.Cli.Api;

/// <summary>
/// The API client of the operator commands. Each address gets one attempt, and a failure is a <see cref="UsageException"/> with
/// the error prefix of the corresponding Nomad command.
/// </summary>
/// <remarks>
/// Commands that print a response as the server wrote it, or write it back with fields that this release does not know, use its
/// JSON. The types of <see cref="ClusterClient"/> would round durations and drop such fields.
/// </remarks>
internal sealed class OperatorClient(ClusterClientOptions options) : IDisposable
{
    private const int UploadBufferBytes = 1 << 20;

    public ServerPool Servers { get; } = new(options);

    /// <summary>The address of the server that responded last.</summary>
    public string Address => Servers.Current.Address.Url;

    /// <summary>Whether a response consists of <see cref="SnapshotFrames"/>.</summary>
    public static bool HasFrames(HttpResponseMessage response) =>
        response.Content.Headers.ContentType?.MediaType is SnapshotFrames.MediaType;

    /// <summary>Sends a GET request and returns the response, whatever its status.</summary>
    public Task<ApiResponse> GetAsync(string path, string errorPrefix, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Get, path, null, errorPrefix, cancellation);

    /// <summary>Sends a GET request and parses the response.</summary>
    /// <typeparam name="T">The type of the parsed body.</typeparam>
    public Task<T> ReadAsync<T>(string path, Func<JsonFields, T> read, string errorPrefix, CancellationToken cancellation)
        where T : class => WrapErrorsAsync(errorPrefix, async () => (await GetAsync(path, errorPrefix, cancellation)).Read(read));

    /// <summary>
    /// Calls a method of <see cref="ClusterClient"/>, with the retry policy and the error messages of a command.
    /// </summary>
    /// <typeparam name="T">The result of the call.</typeparam>
    public Task<T> CallAsync<T>(string errorPrefix, Func<ClusterClient, Task<T>> call)
    {
        return WrapErrorsAsync(errorPrefix, () => call(new ClusterClient(Servers, SendOrThrowAsync)));

        async Task<ApiResponse> SendOrThrowAsync(HttpMethod method, string path, string? body, CancellationToken cancellation)
        {
            ApiResponse response = await SendAsync(method, path, body, errorPrefix, cancellation);
            return response.Status is 200 ? response : throw UsageException.Verbatim(errorPrefix + response.ErrorMessage);
        }
    }

    /// <summary>Runs a call, and prepends the command's error prefix to the message of a failure.</summary>
    /// <typeparam name="T">The result of the call.</typeparam>
    public static async Task<T> WrapErrorsAsync<T>(string errorPrefix, Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (ClusterException e)
        {
            throw UsageException.Verbatim(errorPrefix + e.Message);
        }
    }

    /// <summary>Returns the body of a response with status 200.</summary>
    public async Task<string> RequestAsync(
        HttpMethod method, string path, string? body, string errorPrefix, CancellationToken cancellation)
    {
        ApiResponse response = await SendAsync(method, path, body, errorPrefix, cancellation);
        return response.Status is 200 ? response.Body : throw UsageException.Verbatim(errorPrefix + response.ErrorMessage);
    }

    /// <summary>Returns the body as JSON, for a command that prints or changes the JSON as the server wrote it.</summary>
    public async Task<JsonNode> RequestJsonAsync(
        HttpMethod method, string path, string? body, string errorPrefix, CancellationToken cancellation)
    {
        string content = await RequestAsync(method, path, body, errorPrefix, cancellation);
        try
        {
            return JsonNode.Parse(content, documentOptions: new() { AllowDuplicateProperties = false })
                ?? throw new JsonException("it is null");
        }
        catch (JsonException e)
        {
            throw BadResponse(errorPrefix, e.Message);
        }
    }

    /// <summary>Returns the body as a JSON object, and checks that the named properties are arrays of objects.</summary>
    public async Task<JsonObject> RequestObjectAsync(
        HttpMethod method, string path, string errorPrefix, CancellationToken cancellation, params string[] lists)
    {
        JsonObject content = await RequestJsonAsync(method, path, null, errorPrefix, cancellation) as JsonObject
            ?? throw BadResponse(errorPrefix, "it is not an object");
        string? invalid = Array.Find(
            lists, name => content[name] is not JsonArray items || items.Any(static item => item is not JsonObject));
        return invalid is null ? content : throw BadResponse(errorPrefix, $"it has no list of {invalid}");
    }

    /// <summary>Downloads or uploads a snapshot archive, without a timeout.</summary>
    /// <param name="path">The path.</param>
    /// <param name="archive">The archive to send; <see langword="null"/> to download one.</param>
    /// <param name="errorPrefix">The prefix of error messages.</param>
    /// <param name="read">Reads a response with status 200, and returns the failure that it reports, if any.</param>
    /// <param name="cancellation">Cancels the request.</param>
    public async Task TransferAsync(
        string path, Stream? archive, string errorPrefix, Func<HttpResponseMessage, Task<string?>> read,
        CancellationToken cancellation)
    {
        EndpointClient server = Servers.Current;
        using HttpRequestMessage request = server.RequestFor(archive is null ? HttpMethod.Get : HttpMethod.Put, path);
        request.Content = archive is null ? null : new StreamContent(archive, UploadBufferBytes);
        request.Headers.Accept.ParseAdd($"{SnapshotFrames.MediaType}, */*");

        // With "Expect: 100-continue", a rejection arrives before the upload.
        request.Headers.ExpectContinue = archive is { CanSeek: true, Length: > UploadBufferBytes };
        try
        {
            using HttpResponseMessage response = await server.OpenAsync(request, cancellation);
            if (response.StatusCode != HttpStatusCode.OK)
            {
                byte[] body = await response.Content.ReadAsByteArrayAsync(cancellation);
                throw UsageException.Verbatim(errorPrefix + server.ToResponse(response, body).ErrorMessage);
            }

            if (await read(response) is { } reason)
            {
                throw UsageException.Verbatim($"{errorPrefix}Unexpected response code: 500 ({server.Redact(reason)})");
            }
        }
        catch (HttpRequestException e)
        {
            throw UsageException.Verbatim(errorPrefix + server.ToResponse(e).ErrorMessage);
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            bool isTruncated = e is EndOfStreamException or HttpIOException or { InnerException: SocketException };
            throw UsageException.Verbatim(errorPrefix + (archive is null ? "" : "outcome unknown: ")
                + (isTruncated ? $"the response from {Address} was truncated" : e.Message));
        }
    }

    /// <summary>
    /// Selects an address that responds and, if possible, has a leader. For operations that cannot fail over midway.
    /// </summary>
    public async Task ChooseServerAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        const string Path = "/v1/status/leader?stale";
        static bool HasNoLeader(ApiResponse response) => !response.HasResult || !response.BodyContains(":");
        RetryPolicy withLeader = RetryPolicy.Once(timeout) with { ShouldRetry = HasNoLeader };
        if (Servers.Count > 1 && HasNoLeader(await Servers.SendAsync(HttpMethod.Get, Path, null, withLeader, cancellation)))
        {
            await Servers.SendAsync(HttpMethod.Get, Path, null, RetryPolicy.Once(timeout), cancellation);
        }
    }

    /// <inheritdoc cref="ChooseServerAsync(TimeSpan, CancellationToken)"/>
    public Task ChooseServerAsync(CancellationToken cancellation) => ChooseServerAsync(TimeSpan.FromSeconds(4), cancellation);

    /// <inheritdoc/>
    public void Dispose() => Servers.Dispose();

    private async Task<ApiResponse> SendAsync(
        HttpMethod method, string path, string? body, string errorPrefix, CancellationToken cancellation)
    {
        // A write that gets no response cannot be retried safely, so it must not go to a server that hangs.
        if (method != HttpMethod.Get)
        {
            await ChooseServerAsync(cancellation);
        }

        TimeSpan timeout = Servers.Count > 1 && method == HttpMethod.Get ? RetryPolicy.ResponseTimeout : TimeSpan.FromMinutes(1);
        ApiResponse response = await Servers.SendAsync(method, path, body, RetryPolicy.Once(timeout), cancellation);
        return response.Status > 0 ? response : throw UsageException.Verbatim(errorPrefix + response.ErrorMessage);
    }

    private UsageException BadResponse(string errorPrefix, string reason) =>
        UsageException.Verbatim($"{errorPrefix}{Address} did not respond like a RaftSim server: {reason}");
}
