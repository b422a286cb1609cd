using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Uses the replicated state machine through one server, wherever the leader is. Methods return the state machine's
/// answer or throw <see cref="RaftRequestException"/>. Thread-safe. <c>AddRaftServer</c> registers one for the program's
/// own server.
/// <example>
/// <code>
/// app.MapPost("/count", async (RaftClient raft) => Results.Text((await raft.ApplyAsync("+1"u8.ToArray())).Span));
/// </code>
/// </example>
/// </summary>
/// <param name="server">The server to ask: one in this process, or a <c>RemoteServer</c> of RaftSim.Grpc.</param>
public sealed class RaftClient(IOperator server)
{
    private readonly IOperator _server = server ?? throw new ArgumentNullException(nameof(server));

    /// <summary>Cancels all watches, which would otherwise keep a program from stopping.</summary>
    internal CancellationToken Stopping { get; init; }

    /// <summary>Whether a watch continues on a server that has no leader.</summary>
    internal bool WatchesStale { get; init; }

    /// <summary>
    /// Has a command applied on all servers. Returns the answer of <see cref="IStateMachine.Apply"/> when a majority has
    /// the command on disk and the leader has applied it.
    /// </summary>
    /// <param name="command">The command. It must not change before the answer arrives.</param>
    /// <param name="cancellationToken">Ends the wait. Whether the command is applied is then unknown.</param>
    /// <exception cref="RaftRequestException">There is no answer.</exception>
    public async Task<ReadOnlyMemory<byte>> ApplyAsync(
        ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        ResultOf(await AskAsync(new ProposeRequest(Kept(command, cancellationToken)), cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Asks the state machine. The read is linearizable: the answer covers every command that was answered before,
    /// through whatever server.
    /// </summary>
    /// <param name="query">The query. It must not change before the answer arrives.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">There is no answer, or <see cref="IStateMachine.Query"/> has thrown.</exception>
    public async Task<ReadOnlyMemory<byte>> QueryAsync(
        ReadOnlyMemory<byte> query, CancellationToken cancellationToken = default) =>
        ResultOf(await AskAsync(new QueryRequest(query), cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Asks the state machine of this server, without a leader. That is the fastest read, and it works without a majority,
    /// but the answer may be old.
    /// </summary>
    /// <param name="query">The query. It must not change before the answer arrives.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">There is no answer, or <see cref="IStateMachine.Query"/> has thrown.</exception>
    public async Task<ReadOnlyMemory<byte>> QueryStaleAsync(
        ReadOnlyMemory<byte> query, CancellationToken cancellationToken = default) =>
        ResultOf(await AskAsync(new QueryRequest(query, Stale: true), cancellationToken).ConfigureAwait(false));

    /// <summary>Like <see cref="ApplyAsync"/>, but also returns the command's <see cref="AppliedEntry.Index"/>.</summary>
    /// <inheritdoc cref="ApplyAsync"/>
    public async Task<CommandReply> ApplyWithIndexAsync(
        ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) => Expect<CommandReply>(
        await AskAsync(new ProposeRequest(Kept(command, cancellationToken)), cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Like <see cref="QueryAsync"/>, but also returns the index of the state that answered. <see cref="WatchAsync"/> continues
    /// from there without a gap.
    /// </summary>
    /// <param name="query">The query. It must not change before the answer arrives.</param>
    /// <param name="stale">Whether to ask this server's own state, as <see cref="QueryStaleAsync"/> does.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">There is no answer, or <see cref="IStateMachine.Query"/> has thrown.</exception>
    public async Task<QueryReply> QueryWithIndexAsync(
        ReadOnlyMemory<byte> query, bool stale = false, CancellationToken cancellationToken = default) =>
        Expect<QueryReply>(await AskAsync(new QueryRequest(query, stale), cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Writes an archive of the replicated state, of any size. It has every command that was answered before. The server must be
    /// in this process.
    /// </summary>
    /// <param name="archive">An empty stream that can seek, such as a new file. It is empty again after a failure.</param>
    /// <param name="stale">Whether to save this server's own state, even without a leader.</param>
    /// <param name="cancellationToken">Ends the attempt.</param>
    /// <exception cref="RaftRequestException">The state cannot be saved now.</exception>
    /// <exception cref="IOException">The archive cannot be written, or its disk is nearly full.</exception>
    public async Task SaveAsync(Stream archive, bool stale = false, CancellationToken cancellationToken = default) =>
        ThrowIfFailed(await OperatorSnapshot
            .SaveAsync(_server, stale, Seekable(archive), TimeProvider.System.GetUtcNow(), cancellationToken, isKept: true)
            .ConfigureAwait(false));

    /// <summary>
    /// Checks an archive, and then replaces the replicated state with it on all servers, or on none. The server must be in this
    /// process.
    /// </summary>
    /// <param name="archive">A stream that can seek, such as a file. It is read twice from its beginning.</param>
    /// <param name="cancellationToken">Ends the attempt. Nothing has changed then, unless the last step was under way.</param>
    /// <exception cref="InvalidDataException">The archive is damaged, or not one of RaftSim.</exception>
    /// <exception cref="RaftRequestException">The cluster has refused the state, or the outcome is unknown.</exception>
    public async Task RestoreAsync(Stream archive, CancellationToken cancellationToken = default)
    {
        Seekable(archive).Position = 0;
        ArchiveMeta meta = await SnapshotArchive.ReadAsync(archive, Stream.Null, cancellationToken).ConfigureAwait(false);
        ThrowIfFailed(await OperatorSnapshot.RestoreAsync(_server, meta, archive, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>
    /// Waits until this server has applied an index, however long that takes. A stale query then sees at least that state.
    /// </summary>
    /// <param name="index">The index of a command, a query or an event, from any server.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">The server does not run, cannot be reached, or is busy.</exception>
    public async Task WaitForIndexAsync(LogIndex index, CancellationToken cancellationToken = default)
    {
        WatchReply reply;
        do
        {
            reply = await WaitAsync(new WaitForIndexRequest(index), cancellationToken).ConfigureAwait(false);
        }
        while (reply.Through < index);
    }

    /// <summary>
    /// Returns the events that the state machine publishes after an index, in order and each one once, as this server applies
    /// them. The sequence ends only with an exception.
    /// </summary>
    /// <param name="after">The index of the state or of the last events that the reader has, from any server.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <exception cref="RaftRequestException">
    /// With <see cref="RaftRequestError.EventsLost"/>, the reader must read the state again. Otherwise the server has no leader,
    /// does not run, cannot be reached, or is busy: watch again from the last index, here or on another server.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The token was cancelled, or this is the client of <c>AddRaftServer</c> and its program stops.
    /// </exception>
    public async IAsyncEnumerable<EventBatch> WatchAsync(
        LogIndex after, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Stopping);
        while (true)
        {
            WatchReply reply;
            try
            {
                WatchRequest request = new(after) { NeedsLeader = !WatchesStale };
                reply = await WaitAsync(request, ended.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                throw new TaskCanceledException(null, null, cancellationToken);
            }

            if (reply.IsLost)
            {
                throw new RaftRequestException(RaftRequestError.EventsLost, $"{_server.Name} does not have all events after "
                    + $"index {after}, because they are too old or the state was replaced: read the state again");
            }

            foreach (EventBatch batch in reply.Batches)
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return batch;
            }

            after = LogIndex.Max(after, reply.Through);
        }
    }

    /// <summary>Has a typed command applied on all servers, and returns its answer.</summary>
    /// <typeparam name="TCommand">The type that the state machine reads, not one that is derived from it.</typeparam>
    /// <typeparam name="TAnswer">The type of the answer.</typeparam>
    /// <param name="command">The command.</param>
    /// <param name="serializer">The state machine's serializer or JSON context.</param>
    /// <param name="cancellationToken">Ends the wait. Whether the command is applied is then unknown.</param>
    /// <exception cref="RaftRequestException">There is no answer, or the command is refused.</exception>
    [SuppressMessage("ApiDesign", "RS0026", Justification = "Only this overload has type arguments, which every call names.")]
    public Task<TAnswer> ApplyAsync<TCommand, TAnswer>(
        TCommand command, RaftSerializer serializer, CancellationToken cancellationToken = default) =>
        AskTypedAsync<TCommand, TAnswer>(command, serializer, ApplyAsync, cancellationToken);

    /// <summary>Asks the state machine a typed query. The read is linearizable.</summary>
    /// <typeparam name="TQuery">The type that the state machine reads, not one that is derived from it.</typeparam>
    /// <typeparam name="TResult">The type of the answer.</typeparam>
    /// <param name="query">The query.</param>
    /// <param name="serializer">The state machine's serializer or JSON context.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">There is no answer, or the query is refused.</exception>
    [SuppressMessage("ApiDesign", "RS0026", Justification = "Only this overload has type arguments, which every call names.")]
    public Task<TResult> QueryAsync<TQuery, TResult>(
        TQuery query, RaftSerializer serializer, CancellationToken cancellationToken = default) =>
        AskTypedAsync<TQuery, TResult>(query, serializer, QueryAsync, cancellationToken);

    /// <summary>Asks the state machine of this server a typed query. The answer may be old.</summary>
    /// <typeparam name="TQuery">The type that the state machine reads, not one that is derived from it.</typeparam>
    /// <typeparam name="TResult">The type of the answer.</typeparam>
    /// <param name="query">The query.</param>
    /// <param name="serializer">The state machine's serializer or JSON context.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="RaftRequestException">There is no answer, or the query is refused.</exception>
    [SuppressMessage("ApiDesign", "RS0026", Justification = "Only this overload has type arguments, which every call names.")]
    public Task<TResult> QueryStaleAsync<TQuery, TResult>(
        TQuery query, RaftSerializer serializer, CancellationToken cancellationToken = default) =>
        AskTypedAsync<TQuery, TResult>(query, serializer, QueryStaleAsync, cancellationToken);

    /// <summary>Has a typed command applied, and returns its answer with its <see cref="AppliedEntry.Index"/>.</summary>
    /// <inheritdoc cref="ApplyAsync{TCommand, TAnswer}"/>
    [SuppressMessage("ApiDesign", "RS0026", Justification = "Only this overload has type arguments, which every call names.")]
    public async Task<(TAnswer Answer, LogIndex Index)> ApplyWithIndexAsync<TCommand, TAnswer>(
        TCommand command, RaftSerializer serializer, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(serializer);
        CommandReply reply = await ApplyWithIndexAsync(serializer.ToBytes(command), cancellationToken).ConfigureAwait(false);
        return (serializer.Read<TAnswer>(reply.Result), reply.Index);
    }

    /// <summary>
    /// Asks a typed query, and returns its answer with the index of the state, from which a watch can continue.
    /// </summary>
    /// <typeparam name="TQuery">The type that the state machine reads, not one that is derived from it.</typeparam>
    /// <typeparam name="TResult">The type of the answer.</typeparam>
    [SuppressMessage("ApiDesign", "RS0026", Justification = "Only this overload has type arguments, which every call names.")]
    public async Task<(TResult Result, LogIndex Index)> QueryWithIndexAsync<TQuery, TResult>(
        TQuery query, RaftSerializer serializer, bool stale = false, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(serializer);
        QueryReply reply = await QueryWithIndexAsync(serializer.ToBytes(query), stale, cancellationToken).ConfigureAwait(false);
        return (serializer.Read<TResult>(reply.Result), reply.Index);
    }

    /// <summary>Like <see cref="WatchAsync"/>, but returns the events of each index as objects.</summary>
    /// <typeparam name="TEvent">The type that the state machine publishes, not one that is derived from it.</typeparam>
    [SuppressMessage("ApiDesign", "RS0026", Justification = "Only this overload has type arguments, which every call names.")]
    public IAsyncEnumerable<(IReadOnlyList<TEvent> Events, LogIndex Index)> WatchAsync<TEvent>(
        LogIndex after, RaftSerializer serializer, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(serializer);
        return WatchAsync(after, cancellationToken)
            .Select(batch => ((IReadOnlyList<TEvent>)[.. batch.Events.Select(serializer.Read<TEvent>)], batch.Index));
    }

    /// <summary>Opens a client session, whose commands are applied once, even if they have to be sent again.</summary>
    /// <param name="options">Settings; <see langword="null"/> for the defaults.</param>
    /// <param name="cancellationToken">Abandons the attempt.</param>
    /// <exception cref="RaftRequestException">
    /// No session was opened within <see cref="ClientSessionOptions.RepeatFor"/>.
    /// </exception>
    public async Task<ClientSession> OpenSessionAsync(
        ClientSessionOptions? options = null, CancellationToken cancellationToken = default)
    {
        (ClientSession? session, ErrorReply? error) =
            await ClientSession.TryOpenAsync([_server], options, cancellationToken).ConfigureAwait(false);
        return session ?? throw RaftRequestException.Of(error!);
    }

    /// <summary>
    /// Copies a command that can be cancelled: the server may still propose it later, when the caller already uses the buffer
    /// for something else.
    /// </summary>
    internal static ReadOnlyMemory<byte> Kept(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        cancellationToken.CanBeCanceled && command.Length <= Limits.CommandBytesMax ? command.ToArray() : command;

    /// <summary>Returns the state machine's answer, or throws the error.</summary>
    internal static ReadOnlyMemory<byte> ResultOf(ServerReply reply) => reply switch
    {
        CommandReply applied => applied.Result,
        QueryReply answer => answer.Result,
        ErrorReply error => throw RaftRequestException.Of(error),
        _ => throw new InvariantException($"{reply.GetType().Name} is not a reply to a command or a query"),
    };

    /// <summary>Returns the reply, or throws the error.</summary>
    /// <typeparam name="TReply">The type of the reply to the request.</typeparam>
    internal static TReply Expect<TReply>(ServerReply reply)
        where TReply : ServerReply => reply switch
        {
            TReply expected => expected,
            ErrorReply error => throw RaftRequestException.Of(error),
            _ => throw new InvariantException($"{reply.GetType().Name} came in place of {typeof(TReply).Name}"),
        };

    /// <summary>Makes a call that takes and returns bytes with a typed command or query.</summary>
    /// <typeparam name="TRequest">The type of the command or query.</typeparam>
    /// <typeparam name="TResult">The type of the answer.</typeparam>
    internal static async Task<TResult> AskTypedAsync<TRequest, TResult>(
        TRequest request, RaftSerializer serializer,
        Func<ReadOnlyMemory<byte>, CancellationToken, Task<ReadOnlyMemory<byte>>> ask, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(serializer);
        return serializer.Read<TResult>(await ask(serializer.ToBytes(request), cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Throws if every server would refuse the request because of its size.</summary>
    internal static void CheckSize(ServerRequest request)
    {
        if (request.SizeProblem() is { } problem)
        {
            throw new RaftRequestException(RaftRequestError.TooLarge, problem);
        }
    }

    private static Stream Seekable(Stream archive) => (archive ?? throw new ArgumentNullException(nameof(archive))).CanSeek
        ? archive
        : throw new ArgumentException("the stream of an archive must be able to seek", nameof(archive));

    private static void ThrowIfFailed(ErrorReply? error)
    {
        if (error is not null)
        {
            throw RaftRequestException.Of(error);
        }
    }

    private async Task<WatchReply> WaitAsync(WaitRequest request, CancellationToken cancellationToken) =>
        Expect<WatchReply>(await _server.RequestAsync(request, cancellationToken).ConfigureAwait(false));

    private Task<ServerReply> AskAsync(ServerRequest request, CancellationToken cancellationToken)
    {
        CheckSize(request);
        return _server.RequestAsync(request, cancellationToken);
    }
}
