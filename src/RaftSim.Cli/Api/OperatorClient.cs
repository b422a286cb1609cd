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

    private bool _hasChosenServer;

    /// <summary>How long a command waits for a response.</summary>
    public static TimeSpan ResponseTimeout => TimeSpan.FromMinutes(1);

    public ServerPool Servers { get; } = new(options);

    /// <summary>The address of the server that responded last.</summary>
    public string Address => Servers.Current.Address.Url;

    /// <summary>Whether a response consists of <see cref="ArchiveFrames"/>.</summary>
    public static bool HasFrames(HttpResponseMessage response) =>
        response.Content.Headers.ContentType?.MediaType is ArchiveFrames.MediaType;

    /// <summary>Chooses a server if there are several addresses. Fails if the timeout elapses without a response.</summary>
    public async Task ChooseServerAsync(string errorPrefix, CancellationToken cancellation)
    {
        if (await Servers.ChooseServerAsync(ResponseTimeout, cancellation) is { } failure)
        {
            throw UsageException.Verbatim(errorPrefix + failure.ErrorMessage);
        }

        _hasChosenServer = true;
    }

    /// <summary>Sends a GET request and returns the response, whatever its status.</summary>
    public Task<ApiResponse> GetAsync(string path, string errorPrefix, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Get, path, null, errorPrefix, cancellation);

    /// <summary>Sends a GET request and parses the response.</summary>
    /// <typeparam name="T">The type of the parsed body.</typeparam>
    public Task<T> ReadAsync<T>(string path, Func<JsonFields, T> read, string errorPrefix, CancellationToken cancellation)
        where T : class => WrapErrorsAsync(errorPrefix, async () => (await GetAsync(path, errorPrefix, cancellation)).Read(read));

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
        return response.Status is 200 ? response.Body : throw UsageException.Verbatim(errorPrefix + response.OutcomeMessage);
    }

    /// <summary>Returns the body as JSON, for a command that prints or changes the JSON as the server wrote it.</summary>
    public async Task<JsonNode> RequestJsonAsync(
        HttpMethod method, string path, string? body, string errorPrefix, CancellationToken cancellation)
    {
        string content = await RequestAsync(method, path, body, errorPrefix, cancellation);
        try
        {
            // Null is Go's empty list.
            return JsonNode.Parse(content, documentOptions: new() { AllowDuplicateProperties = false }) ?? new JsonArray();
        }
        catch (JsonException e)
        {
            throw UsageException.Verbatim($"{errorPrefix}{Address} did not respond like a RaftSim server: {e.Message}");
        }
    }

    /// <summary>Downloads or uploads a snapshot archive, without a timeout.</summary>
    /// <param name="path">The path.</param>
    /// <param name="archive">The archive to send; <see langword="null"/> to download one.</param>
    /// <param name="errorPrefix">The prefix of error messages.</param>
    /// <param name="read">Reads a response with frames or an archive, and returns the failure that it reports, if any.</param>
    /// <param name="cancellation">Cancels the request.</param>
    public async Task TransferAsync(
        string path, Stream? archive, string errorPrefix, Func<HttpResponseMessage, Task<string?>> read,
        CancellationToken cancellation)
    {
        EndpointClient server = Servers.Current;
        HttpMethod method = archive is null ? HttpMethod.Get : HttpMethod.Put;
        using HttpRequestMessage request = server.RequestFor(method, path);
        request.Content = archive is null ? null : new StreamContent(archive, UploadBufferBytes);
        request.Headers.Accept.ParseAdd($"{ArchiveFrames.MediaType}, */*");

        // With "Expect: 100-continue", a rejection arrives before the upload.
        request.Headers.ExpectContinue = archive is { CanSeek: true, Length: > UploadBufferBytes };
        try
        {
            using HttpResponseMessage response = await server.OpenAsync(request, cancellation);
            bool hasArchive = archive is null && response.Headers.Contains("Digest");
            if (response.StatusCode != HttpStatusCode.OK || request.Method != method || !(hasArchive || HasFrames(response)))
            {
                // Nomad sends no progress frames: it responds only once the restore is complete.
                await response.Content.LoadIntoBufferAsync(EndpointClient.BodyBytesMax, cancellation);
                byte[] body = await response.Content.ReadAsByteArrayAsync(cancellation);
                if (server.ToResponse(method, path, response, body) is { Status: not 200 } failure)
                {
                    throw ToException(failure);
                }
            }
            else if (await read(response) is { } reason)
            {
                throw ToException(new(500, $"Unexpected response code: 500 ({server.Redact(reason)})", reason));
            }
        }
        catch (HttpRequestException e)
        {
            throw ToException(server.ToResponse(e));
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            bool isTruncated = e is EndOfStreamException or HttpIOException or { InnerException: SocketException };
            string problem = isTruncated ? $"the response from {Address} was truncated" : e.Message;
            throw ToException(new(ApiResponse.NoResponse, problem));
        }

        // With status 500, only the server's word counts: its reason for refusing an archive may well be an "EOF".
        UsageException ToException(ApiResponse failure)
        {
            bool isUnknown = failure.Status is 500 or 404
                ? failure.IsForeign || failure.BodyContains(ServerErrorText.OutcomeUnknown)
                : failure.IsInconclusive;
            ApiResponse outcome = failure with { IsOutcomeUnknown = archive is not null && isUnknown };
            return UsageException.Verbatim(errorPrefix + outcome.OutcomeMessage);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => Servers.Dispose();

    private async Task<ApiResponse> SendAsync(
        HttpMethod method, string path, string? body, string errorPrefix, CancellationToken cancellation)
    {
        // A write that gets no response cannot be retried safely, so it must not go to a server that hangs.
        if (method != HttpMethod.Get || !_hasChosenServer)
        {
            await ChooseServerAsync(errorPrefix, cancellation);
        }

        ApiResponse response = await Servers.SendAsync(method, path, body, RetryPolicy.Once(ResponseTimeout), cancellation);
        return response.Status > 0 ? response : throw UsageException.Verbatim(errorPrefix + response.OutcomeMessage);
    }
}
