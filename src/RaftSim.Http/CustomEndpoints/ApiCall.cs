using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using RaftSim.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>
/// A request to a custom endpoint (<see cref="OperatorEndpoints.MapApiPaths"/>). The body and the state machine are
/// inaccessible until the client is authorized. On failure, methods throw <see cref="BadHttpRequestException"/> or
/// <see cref="FormatException"/>, which becomes the response. A handler may throw them, too; the latter maps to status 400.
/// </summary>
public sealed class ApiCall
{
    private readonly ApiRequest _request;
    private readonly CustomEndpointHandler _endpoints;
    private ClientIdentity? _authorized;
    private bool _isStale;
    private LogIndex _indexFloor;

    // The earliest state that the current read has seen. A change between two of its queries must wake it.
    private LogIndex? _queriedIndex;

    internal ApiCall(ApiRequest request, string name, CustomEndpointHandler endpoints)
    {
        _request = request;
        Name = name;
        _endpoints = endpoints;

        // GetIdempotencyKey finds the client's token here.
        request.Context.Features.Set(this);
    }

    /// <summary>The ASP.NET context of the request.</summary>
    public HttpContext Context => _request.Context;

    /// <summary>The rest of the path after a mapped one that ends with a slash; otherwise empty.</summary>
    public string Name { get; }

    /// <summary>The client. Throws <see cref="InvalidOperationException"/> until it is authorized.</summary>
    internal ApiCaller Caller => new(RequireAuthorized());

    /// <summary>Creates an error whose body is one line of text.</summary>
    /// <param name="status">The status.</param>
    /// <param name="message">The message. Control characters are escaped, and a long message is truncated.</param>
    public static IResult Error(int status, string message) => ApiResult.Error(status, message);

    /// <summary>Creates a response with JSON, which is indented if the query has <c>pretty</c>.</summary>
    /// <param name="body">The value.</param>
    /// <param name="status">The status.</param>
    /// <param name="contentType">The content type, if it is not <c>application/json</c>.</param>
    public IResult Json(JsonNode body, int status = StatusCodes.Status200OK, string? contentType = null)
    {
        ApiResult response = ApiResult.Json(NomadJson.Encode(_request.IsPretty, json => json.Value(body)), status);
        return response with { ContentType = contentType ?? response.ContentType };
    }

    /// <summary>Like <see cref="Json"/>, but faster: takes JSON that is already serialized.</summary>
    /// <param name="body">Valid JSON in UTF-8, without indentation.</param>
    public IResult WrittenJson(ReadOnlyMemory<byte> body) =>
        _request.IsPretty || body.Span.Contains((byte)'\\')
            ? Json(JsonNode.Parse(body.Span)!) // Nomad has its own layout and its own escapes.
            : new ApiResult(StatusCodes.Status200OK, ApiResult.JsonType, body);

    /// <summary>
    /// Creates a response that streams a JSON array of any length. Only a few such responses are sent concurrently, each with
    /// one chunk in memory. Headers may be set until the first chunk is returned.
    /// </summary>
    /// <param name="parts">
    /// The chunks of items. They are enumerated while the response is sent, and may use <see cref="QueryAsync"/>.
    /// </param>
    public IResult JsonInParts(IAsyncEnumerable<IEnumerable<JsonNode>> parts)
    {
        ClientIdentity client = RequireAuthorized();
        return ApiResult.Stream(ApiResult.JsonType, (_, _) => _endpoints.Streamer.SendAsync(_request, client, parts));
    }

    /// <summary>
    /// Returns the first value of a query parameter: empty if it has no value, and <see langword="null"/> if it is absent.
    /// </summary>
    /// <param name="name">The case-sensitive name.</param>
    public string? Parameter(string name) => _request.Query.First(name);

    /// <summary>
    /// Throws <see cref="FormatException"/> if a query parameter is malformed, or is neither given here nor one of those that
    /// Nomad's clients add to any write, such as <c>region</c>. The message has its name, and the nearest known one.
    /// </summary>
    /// <param name="known">The case-sensitive names, the most important first.</param>
    public void RejectUnknownParameters(params ReadOnlySpan<string> known)
    {
        if (WriteCheck.FindParameterError(_request.Query, known) is { } error)
        {
            throw new FormatException(error);
        }
    }

    /// <summary>
    /// Sets the header <c>X-Nomad-Index</c>. A recovery or a restore counts as a change to everything that was queried.
    /// </summary>
    /// <param name="index">The index of the last change to the returned data.</param>
    public void SetIndex(LogIndex index) => BlockingQuery.SetIndex(_request, LogIndex.Max(index, _indexFloor));

    /// <summary>Authorizes and returns the client. Throws if it lacks permission or the request is for another region.</summary>
    /// <param name="isAllowed">Authorizes a client that has a valid token or no token. May be called twice.</param>
    public async Task<ApiCaller> AuthorizeAsync(Func<ApiCaller, bool> isAllowed)
    {
        ArgumentNullException.ThrowIfNull(isAllowed);
        _authorized = null;
        if (ApiPipeline.Rejection(_request) is { } rejection)
        {
            throw rejection.ToException();
        }

        bool IsAllowed(ClientIdentity client) => client.Has(AclPermissions.Valid) && isAllowed(new(client));
        ClientIdentity client = await _endpoints.Access.IdentifyAsync(Context, _request.Server, IsAllowed, !_isStale)
            .ConfigureAwait(false);
        _authorized = IsAllowed(client) ? client : null;
        return _authorized is not null
            ? new(client)
            : throw _request.ToResponse(AccessControl.DeniedError(client.Permissions)).ToException();
    }

    /// <summary>Reads the body, which must be a JSON object within the limits of the API.</summary>
    /// <param name="type">The name of the object's type, for errors.</param>
    public Task<RequestFields> ReadBodyAsync(string type)
    {
        RequireAuthorized();
        return _endpoints.Bodies.ReadAsync(Context, body => body.FindJson(out RawJson json) is { } failure
            ? throw failure.ToException()
            : new RequestFields(json, type));
    }

    /// <summary>Throws if the request has a body with a field, in JSON or as a form.</summary>
    public async Task RejectBodyAsync()
    {
        RequireAuthorized();
        if (await WriteCheck.BodyRefusalAsync(Context, _endpoints.Bodies).ConfigureAwait(false) is { } refusal)
        {
            throw refusal.ToException();
        }
    }

    /// <summary>Replicates and applies a command, like <c>ApplyWithIndexAsync</c> of <see cref="RaftClient"/>.</summary>
    /// <param name="command">The command. It must not change afterwards.</param>
    public async Task<CommandReply> ApplyAsync(ReadOnlyMemory<byte> command) =>
        Expect<CommandReply>(await RequestAsync(new ProposeRequest(command)).ConfigureAwait(false));

    /// <summary>
    /// Like <see cref="ApplyAsync"/>, but returns <see langword="null"/> if the command is refused before it enters the log,
    /// because it is invalid or a server may lack its <see cref="IStateMachine.RequiredVersion"/>. It then has no effect.
    /// </summary>
    /// <param name="command">The command. It must not change afterwards.</param>
    public async Task<CommandReply?> TryApplyAsync(ReadOnlyMemory<byte> command)
    {
        ServerReply reply = await RequestAsync(new ProposeRequest(command)).ConfigureAwait(false);
        return reply is ErrorReply { Kind: ServerErrorKind.Refused, Reason: ReasonCode.CommandRefused }
            ? null
            : Expect<CommandReply>(reply);
    }

    /// <summary>
    /// Queries the state machine. The read is linearizable, except in <c>ReadAsync</c> with <c>stale</c>.
    /// </summary>
    /// <param name="query">The query. It must not change afterwards.</param>
    public async Task<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query)
    {
        ConnectionLimiter.BeginQueries(Context);
        QueryReply reply = Expect<QueryReply>(await RequestAsync(new QueryRequest(query, _isStale)).ConfigureAwait(false));
        _queriedIndex = LogIndex.Min(_queriedIndex ?? reply.Index, reply.Index);
        _indexFloor = reply.IndexFloor;
        return reply.Result;
    }

    /// <summary>
    /// Serves a read with Nomad's parameters and headers. With <c>index</c>, it is a blocking query: it reads again after each
    /// relevant event, until the response has a higher index or <c>wait</c> elapses. Every wait is followed by a read, and the
    /// client is reauthorized before each read. Without <c>stale</c>, a blocking query fails when the server has lost its
    /// leader.
    /// </summary>
    /// <param name="isAllowed">As for <see cref="AuthorizeAsync"/>.</param>
    /// <param name="read">Calls <see cref="QueryAsync"/>, and returns the response with the index of its last change.</param>
    /// <param name="isRelevant">
    /// Whether an event that the state machine has published can change the response. It must be quick, because other blocking
    /// queries wait for it.
    /// </param>
    public Task<IResult> ReadAsync(
        Func<ApiCaller, bool> isAllowed,
        Func<ApiCaller, Task<(IResult Reply, LogIndex Index)>> read,
        Func<ReadOnlyMemory<byte>, bool> isRelevant) => ReadAsync(isAllowed, read, ReadOnlyMemory<byte>.Empty, isRelevant);

    /// <summary>Serves a read whose response only one event can change. Other events cost it nothing while it waits.</summary>
    /// <param name="isAllowed">As for <see cref="AuthorizeAsync"/>.</param>
    /// <param name="read">Calls <see cref="QueryAsync"/>, and returns the response with the index of its last change.</param>
    /// <param name="relevantEvent">The bytes of that event. They must not change during the call.</param>
    public Task<IResult> ReadAsync(
        Func<ApiCaller, bool> isAllowed,
        Func<ApiCaller, Task<(IResult Reply, LogIndex Index)>> read,
        ReadOnlyMemory<byte> relevantEvent) =>
        ServeReadAsync(isAllowed, read, new(relevantEvent, IsPrefix: false), static _ => true);

    /// <summary>
    /// Serves a read whose response only events with a prefix can change. Other events cost it nothing while it waits.
    /// </summary>
    /// <param name="isAllowed">As for <see cref="AuthorizeAsync"/>.</param>
    /// <param name="read">Calls <see cref="QueryAsync"/>, and returns the response with the index of its last change.</param>
    /// <param name="eventPrefix">The first bytes of every relevant event. They must not change during the call.</param>
    /// <param name="isRelevant">Whether an event with that prefix can change the response. It must be quick.</param>
    public Task<IResult> ReadAsync(
        Func<ApiCaller, bool> isAllowed,
        Func<ApiCaller, Task<(IResult Reply, LogIndex Index)>> read,
        ReadOnlyMemory<byte> eventPrefix,
        Func<ReadOnlyMemory<byte>, bool> isRelevant) =>
        ServeReadAsync(isAllowed, read, new(eventPrefix, IsPrefix: true), isRelevant);

    private async Task<IResult> ServeReadAsync(
        Func<ApiCaller, bool> isAllowed,
        Func<ApiCaller, Task<(IResult Reply, LogIndex Index)>> read,
        EventKey key,
        Func<ReadOnlyMemory<byte>, bool> isRelevant)
    {
        ArgumentNullException.ThrowIfNull(read);
        ArgumentNullException.ThrowIfNull(isRelevant);
        if (!ReadOptions.TryRead(_request.Query, out _isStale, out string error))
        {
            return Error(StatusCodes.Status400BadRequest, error);
        }

        // Counted before the token check, because a follower may have to contact the leader for that check.
        ConnectionLimiter.BeginQueries(Context);
        (ulong minIndex, TimeSpan wait) = BlockingQuery.ParseWait(_request.Query);
        using CancellationTokenSource? waitCancel = minIndex == 0 ? null : BlockingQuery.LinkCancellation(Context);
        waitCancel?.CancelAfter(wait);
        LogIndex? first = null;
        while (true)
        {
            _queriedIndex = null;
            (IResult? reply, LogIndex index) = await read(await AuthorizeAsync(isAllowed).ConfigureAwait(false))
                .ConfigureAwait(false);

            // The client must also see a recovery or a restore. The floor rises then.
            index = LogIndex.Max(index, _indexFloor);
            first ??= index;
            if (waitCancel is null || index.Value > minIndex || index < first || waitCancel.IsCancellationRequested)
            {
                SetIndex(LogIndex.Max(index, new(1)));
                await BlockingQuery.SetLeaderAsync(_request, _isStale).ConfigureAwait(false);
                return reply;
            }

            // Overwrites the response, so that a blocked query does not keep it in memory.
            reply = BlockingQuery.Admit(Context, RequireAuthorized());
            if (reply is not null)
            {
                return reply;
            }

            await WaitForChangeAsync(new(_queriedIndex ?? LogIndex.Zero, key, isRelevant), waitCancel.Token)
                .ConfigureAwait(false);
        }
    }

    private async Task WaitForChangeAsync(EventWaiter waiter, CancellationToken waitCancel)
    {
        using IDisposable registration = _endpoints.WatchOf(_request.Server, _isStale).Add(waiter);
        try
        {
            await waiter.Woken.WaitAsync(waitCancel).ConfigureAwait(false);
        }
        catch (RaftRequestException e)
        {
            throw new BadHttpRequestException(e.Message, StatusCodes.Status500InternalServerError, e);
        }
        catch (OperationCanceledException)
        {
            // The wait has timed out, or the application is stopping; either way, read again.
            Context.RequestAborted.ThrowIfCancellationRequested();
        }
    }

    private static TReply Expect<TReply>(ServerReply reply)
        where TReply : ServerReply => reply switch
        {
            ErrorReply { AwaitsUpgrade: true } error =>
                throw new BadHttpRequestException(ErrorText.OfUpgrade(error), StatusCodes.Status503ServiceUnavailable),
            ErrorReply { Kind: ServerErrorKind.Busy } error =>
                throw new BadHttpRequestException(ErrorText.Of(error), StatusCodes.Status503ServiceUnavailable),
            ErrorReply error => throw new BadHttpRequestException(ErrorText.Of(error), StatusCodes.Status500InternalServerError),
            _ => (TReply)reply,
        };

    private Task<ServerReply> RequestAsync(ServerRequest request)
    {
        RequireAuthorized();
        return request.SizeProblem() is { } problem
            ? throw new BadHttpRequestException(problem, StatusCodes.Status413PayloadTooLarge)
            : _request.Server.RequestAsync(request, Context.RequestAborted);
    }

    private ClientIdentity RequireAuthorized() => _authorized
        ?? throw new InvalidOperationException($"the handler must first call {nameof(AuthorizeAsync)} or {nameof(ReadAsync)}");
}
