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
    public static bool HasFrames(HttpResponseMessage reply) =>
        reply.Content.Headers.ContentType?.MediaType is SnapshotFrames.MediaType;

    /// <summary>Sends a GET request and returns the response, whatever its status.</summary>
    public Task<ApiReply> PeekAsync(string path, string failure, CancellationToken cancellation) =>
        SendAsync(HttpMethod.Get, path, null, failure, cancellation);

    /// <summary>Sends a GET request and parses the response.</summary>
    /// <typeparam name="T">The type of the parsed body.</typeparam>
    public Task<T> ReadAsync<T>(string path, Func<JsonFields, T> read, string failure, CancellationToken cancellation)
        where T : class => ExplainAsync(failure, async () => (await PeekAsync(path, failure, cancellation)).Read(read));

    /// <summary>
    /// Calls a method of <see cref="ClusterClient"/>, with the retry policy and the error messages of a command.
    /// </summary>
    /// <typeparam name="T">The result of the call.</typeparam>
    public Task<T> CallAsync<T>(string failure, Func<ClusterClient, Task<T>> call) => ExplainAsync(failure, () => call(new(
        Servers,
        async (method, path, body, cancellation) =>
            await SendAsync(method, path, body, failure, cancellation) is var reply && reply.Status is 200
                ? reply
                : throw UsageException.Whole(failure + reply.Problem))));

    /// <summary>Runs a call, and prepends the command's error prefix to the message of a failure.</summary>
    /// <typeparam name="T">The result of the call.</typeparam>
    public static async Task<T> ExplainAsync<T>(string failure, Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (ClusterException e)
        {
            throw UsageException.Whole(failure + e.Message);
        }
    }

    /// <summary>Returns the body of a response with status 200.</summary>
    public async Task<string> AskAsync(
        HttpMethod method, string path, string? body, string failure, CancellationToken cancellation)
    {
        ApiReply reply = await SendAsync(method, path, body, failure, cancellation);
        return reply.Status is 200 ? reply.Body : throw UsageException.Whole(failure + reply.Problem);
    }

    /// <summary>Returns the body as JSON, for a command that prints or changes the JSON as the server wrote it.</summary>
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

    /// <summary>Returns the body as a JSON object, and checks that the named properties are arrays of objects.</summary>
    public async Task<JsonObject> AskObjectAsync(
        HttpMethod method, string path, string failure, CancellationToken cancellation, params string[] lists)
    {
        JsonObject answer = await AskJsonAsync(method, path, null, failure, cancellation) as JsonObject
            ?? throw OtherAnswer(failure, "it is not an object");
        string? wrong = Array.Find(
            lists, name => answer[name] is not JsonArray items || items.Any(static item => item is not JsonObject));
        return wrong is null ? answer : throw OtherAnswer(failure, $"it has no list of {wrong}");
    }

    /// <summary>Downloads or uploads a snapshot archive, without a timeout.</summary>
    /// <param name="path">The path.</param>
    /// <param name="archive">The archive to send; <see langword="null"/> to download one.</param>
    /// <param name="failure">The prefix of error messages.</param>
    /// <param name="read">Reads a response with status 200, and returns the failure that it reports, if any.</param>
    /// <param name="cancellation">Cancels the request.</param>
    public async Task TransferAsync(
        string path, Stream? archive, string failure, Func<HttpResponseMessage, Task<string?>> read,
        CancellationToken cancellation)
    {
        ApiLink server = Servers.Current;
        using HttpRequestMessage request = server.RequestFor(archive is null ? HttpMethod.Get : HttpMethod.Put, path);
        request.Content = archive is null ? null : new StreamContent(archive, UploadBufferBytes);
        request.Headers.Accept.ParseAdd($"{SnapshotFrames.MediaType}, */*");

        // With "Expect: 100-continue", a rejection arrives before the upload.
        request.Headers.ExpectContinue = archive is { CanSeek: true, Length: > UploadBufferBytes };
        try
        {
            using HttpResponseMessage reply = await server.OpenAsync(request, cancellation);
            if (reply.StatusCode != HttpStatusCode.OK)
            {
                byte[] body = await reply.Content.ReadAsByteArrayAsync(cancellation);
                throw UsageException.Whole(failure + server.ReplyOf(reply, body).Problem);
            }

            if (await read(reply) is { } reason)
            {
                throw UsageException.Whole($"{failure}Unexpected response code: 500 ({server.Quote(reason)})");
            }
        }
        catch (HttpRequestException e)
        {
            throw UsageException.Whole(failure + server.ReplyOf(e).Problem);
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            bool isCut = e is EndOfStreamException or HttpIOException or { InnerException: SocketException };
            throw UsageException.Whole(failure + (archive is null ? "" : "outcome unknown: ")
                + (isCut ? $"the response from {Address} was truncated" : e.Message));
        }
    }

    /// <summary>
    /// Selects an address that responds and, if possible, has a leader. For operations that cannot fail over midway.
    /// </summary>
    public async Task ChooseServerAsync(TimeSpan limit, CancellationToken cancellation)
    {
        const string Path = "/v1/status/leader?stale";
        Retries withLeader = Retries.Once(limit) with { When = static reply => !reply.IsAnswer || !reply.Says(":") };
        if (Servers.Count > 1 && withLeader.When(await Servers.SendAsync(HttpMethod.Get, Path, null, withLeader, cancellation)))
        {
            await Servers.SendAsync(HttpMethod.Get, Path, null, Retries.Once(limit), cancellation);
        }
    }

    /// <inheritdoc cref="ChooseServerAsync(TimeSpan, CancellationToken)"/>
    public Task ChooseServerAsync(CancellationToken cancellation) => ChooseServerAsync(TimeSpan.FromSeconds(4), cancellation);

    /// <inheritdoc/>
    public void Dispose() => Servers.Dispose();

    private async Task<ApiReply> SendAsync(
        HttpMethod method, string path, string? body, string failure, CancellationToken cancellation)
    {
        // A write that gets no response cannot be retried safely, so it must not go to a server that hangs.
        await (method == HttpMethod.Get ? Task.CompletedTask : ChooseServerAsync(cancellation));
        TimeSpan limit = Servers.Count > 1 && method == HttpMethod.Get ? Retries.AnswerLimit : TimeSpan.FromMinutes(1);
        ApiReply reply = await Servers.SendAsync(method, path, body, Retries.Once(limit), cancellation);
        return reply.Status > 0 ? reply : throw UsageException.Whole(failure + reply.Problem);
    }

    private UsageException OtherAnswer(string failure, string reason) =>
        UsageException.Whole($"{failure}{Address} did not respond like a RaftSim server: {reason}");
}
