using System.Diagnostics.CodeAnalysis;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// A client session with exactly-once semantics: it retries each command on one server after another until it has the result, and
/// the cluster deduplicates the retries. Thread-safe. Up to <see cref="Limits.SessionWindow"/> commands are in flight at a time;
/// further ones are queued. <c>AddRaftServer</c> registers one that opens on its first command and reopens after it has expired.
/// Source: dissertation §6.3.
/// </summary>
public sealed class ClientSession : IAsyncDisposable
{
    // Timeouts beyond the range of a timer are treated as infinite.
    private static readonly TimeSpan _timerMax = TimeSpan.FromDays(24);

    private readonly IReadOnlyList<IOperator> _servers;
    private readonly TimeProvider _time;
    private readonly MonotonicClock _clock;
    private readonly Lock _gate = new();
    private readonly SessionCalls _calls;
    private readonly Dictionary<SessionCall, TaskCompletionSource> _turns = [];
    private readonly CancellationTokenSource _isEnding = new();
    private SessionKeeper? _keeper;
    private Task _keeping = Task.CompletedTask;

    private ClientSession(IReadOnlyList<IOperator> servers, ClientSessionOptions options)
    {
        _servers = servers;
        _time = options.Time;
        _clock = new MonotonicClock(_time);
        _calls = new SessionCalls(() => servers.Count, options.Lifetime, options.RepeatFor);
    }

    /// <summary>The session ID: the index of the entry that opened it.</summary>
    public LogIndex Id => _keeper?.Current?.Id ?? _calls.Id;

    /// <summary>Whether the keep-alive loop is still running.</summary>
    internal bool IsKept => !_keeping.IsCompleted && !_isEnding.IsCancellationRequested;

    /// <summary>Returns a session that delegates to the current session of a <see cref="SessionKeeper"/>.</summary>
    internal static ClientSession Lasting(IOperator server, ClientSessionOptions options) =>
        new([server], options) { _keeper = new(server, options) };

    /// <summary>Stops renewing the session, so that it expires. In-flight commands may still complete.</summary>
    internal Task AbandonAsync() => _isEnding.IsCancellationRequested ? Task.CompletedTask : _isEnding.CancelAsync();

    /// <summary>
    /// Opens a session. Throws <see cref="ArgumentException"/> without servers or for a setting out of range, and
    /// <see cref="ServerFailedException"/> when no server has opened one within
    /// <see cref="ClientSessionOptions.RepeatFor"/>.
    /// </summary>
    /// <param name="servers">Servers of one cluster, tried in turn. Each of them finds the leader automatically.</param>
    /// <param name="options">Settings.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    public static async Task<ClientSession> OpenAsync(
        IReadOnlyList<IOperator> servers,
        ClientSessionOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        (ClientSession? session, ErrorReply? error) =
            await TryOpenAsync(servers, options, cancellationToken).ConfigureAwait(false);
        return session ?? throw new ServerFailedException($"no session could be opened: {error!.Text}");
    }

    /// <summary>Opens a session, or returns the error.</summary>
    internal static async Task<(ClientSession? Session, ErrorReply? Error)> TryOpenAsync(
        IReadOnlyList<IOperator> servers, ClientSessionOptions? options, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(servers);
        options ??= new ClientSessionOptions();
        if (servers.Count == 0)
        {
            throw new ArgumentException("no servers: at least one is needed", nameof(servers));
        }

        if (options.Problem() is { } problem)
        {
            throw new ArgumentException(problem, nameof(options));
        }

        ClientSession session = new(servers, options);
        ServerReply opened =
            await session.AskAsync(session._calls.Open(session._clock.Now), null, cancellationToken).ConfigureAwait(false);
        if (opened is ErrorReply error)
        {
            return (null, error);
        }

        Invariant.Require(opened is SessionReply, $"unexpected reply to opening a session: {opened}");
        session._keeping = options.KeepsAlive ? session.KeepAliveAsync() : Task.CompletedTask;
        return (session, null);
    }

    /// <summary>
    /// Applies a command exactly once, and returns the state machine's result. The command is retried for up to
    /// <see cref="ClientSessionOptions.RepeatFor"/>.
    /// </summary>
    /// <param name="command">The command. It must not be modified until the call completes.</param>
    /// <param name="cancellationToken">Cancels the wait. Whether the command is applied is then unknown.</param>
    /// <exception cref="RaftRequestException">The request failed.</exception>
    public async Task<ReadOnlyMemory<byte>> ApplyAsync(
        ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        RaftClient.CheckSize(new ProposeRequest(command));
        return RaftClient.ResultOf(await ProposeAsync(command, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>
    /// Like <see cref="ApplyAsync"/>, but also returns the <see cref="AppliedEntry.Index"/> at which the command was applied.
    /// </summary>
    /// <inheritdoc cref="ApplyAsync"/>
    public async Task<CommandReply> ApplyWithIndexAsync(
        ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        RaftClient.CheckSize(new ProposeRequest(command));
        return RaftClient.Expect<CommandReply>(await ProposeAsync(command, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Applies a typed command exactly once, and returns its result.</summary>
    /// <typeparam name="TCommand">The exact type that the state machine reads, not a derived type.</typeparam>
    /// <typeparam name="TAnswer">The type of the result.</typeparam>
    /// <param name="command">The command.</param>
    /// <param name="serializer">The state machine's serializer or JSON context.</param>
    /// <param name="cancellationToken">Cancels the wait. Whether the command is applied is then unknown.</param>
    /// <exception cref="RaftRequestException">The request failed, or the command was rejected.</exception>
    [SuppressMessage("ApiDesign", "RS0026", Justification = "Only this overload has type arguments, which every call names.")]
    public Task<TAnswer> ApplyAsync<TCommand, TAnswer>(
        TCommand command, RaftSerializer serializer, CancellationToken cancellationToken = default) =>
        RaftClient.AskTypedAsync<TCommand, TAnswer>(command, serializer, ApplyAsync, cancellationToken);

    /// <summary>Applies a typed command, and returns its result with its <see cref="AppliedEntry.Index"/>.</summary>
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
    /// Applies a command exactly once, like <c>ApplyAsync</c>, but returns errors instead of throwing. The reply is a
    /// <see cref="CommandReply"/> or an <see cref="ErrorReply"/>. The error is a rejection if the command is too large or if the
    /// state machine or the client's token does not allow it, and <see cref="ServerErrorKind.SessionGone"/> if the session is no
    /// longer open. If no result arrives within <see cref="ClientSessionOptions.RepeatFor"/>, the error gives the cause, or is
    /// <see cref="ServerErrorKind.OutcomeUnknown"/> if the command may still be applied. After cancellation, it is unknown
    /// whether the command is applied.
    /// </summary>
    /// <param name="payload">The command. It must not be modified until the call completes.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<ServerReply> ProposeAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken = default)
    {
        if (new ProposeRequest(payload).SizeProblem() is { } problem)
        {
            return new ErrorReply(ServerErrorKind.Refused, problem);
        }

        if (_keeper is not null)
        {
            return await _keeper.ProposeAsync(payload, _isEnding.Token, cancellationToken).ConfigureAwait(false);
        }

        ReadOnlyMemory<byte> command = RaftClient.Kept(payload, cancellationToken);
        SessionCall call;
        TaskCompletionSource? turn = null;
        lock (_gate)
        {
            call = _calls.Propose(command, _clock.Now);
            if (call.IsWaiting)
            {
                _turns[call] = turn = new(TaskCreationOptions.RunContinuationsAsynchronously);
            }
        }

        return await AskAsync(call, turn?.Task, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Sends a keep-alive, which renews the session for another lifetime. The reply is a <see cref="DoneReply"/> or an
    /// <see cref="ErrorReply"/>.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<ServerReply> KeepAsync(CancellationToken cancellationToken = default) =>
        _keeper?.Current?.KeepAsync(cancellationToken) ?? AskAsync(_calls.Keep(_clock.Now), null, cancellationToken);

    /// <summary>
    /// Closes the session. Tries each server once until one succeeds, which can take as long as a server waits for a leader. If
    /// all fail, the session expires at the end of its lifetime.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (_isEnding.IsCancellationRequested)
        {
            return;
        }

        await _isEnding.CancelAsync().ConfigureAwait(false);
        await _keeping.ConfigureAwait(false);
        if (_keeper is null)
        {
            await AskAsync(_calls.Close(_clock.Now), null, CancellationToken.None).ConfigureAwait(false);
        }
        else if (_keeper.Current is { } current)
        {
            await current.DisposeAsync().ConfigureAwait(false);
        }

        _isEnding.Dispose();
    }

    // Waits for a slot in the session window if necessary, then sends the request and retries with backoff.
    private async Task<ServerReply> AskAsync(SessionCall call, Task? turn, CancellationToken cancellationToken)
    {
        try
        {
            if (turn is not null && !await AwaitTurnAsync(turn, cancellationToken).ConfigureAwait(false))
            {
                return _calls.NoTurn;
            }

            while (true)
            {
                ServerRequest request = Attempt(call);
                IOperator server = _servers[call.Server % _servers.Count];
                ServerReply reply = await server.RequestAsync(request, cancellationToken).ConfigureAwait(false);
                if (Answer(call, reply) is { } final)
                {
                    return final;
                }

                await Task.Delay(call.Pause.ToTimeSpan(), _time, cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            End(call);
        }
    }

    private async Task<bool> AwaitTurnAsync(Task turn, CancellationToken cancellationToken)
    {
        TimeSpan patience = _calls.Patience?.ToTimeSpan() is { } limit && limit < _timerMax ? limit : Timeout.InfiniteTimeSpan;
        try
        {
            await turn.WaitAsync(patience, _time, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private ServerRequest Attempt(SessionCall call)
    {
        MonoTime now = _clock.Now;
        lock (_gate)
        {
            return _calls.Attempt(call, now);
        }
    }

    private ServerReply? Answer(SessionCall call, ServerReply reply)
    {
        MonoTime now = _clock.Now;
        lock (_gate)
        {
            return _calls.Answer(call, reply, now);
        }
    }

    private void End(SessionCall call)
    {
        lock (_gate)
        {
            _turns.Remove(call);
            foreach (SessionCall admitted in _calls.End(call))
            {
                _turns[admitted].SetResult();
            }
        }
    }

    private MonoTime KeepAt()
    {
        lock (_gate)
        {
            return _calls.KeepAt;
        }
    }

    // Renews the session with one request at a time. If it has expired, its next use reports that.
    private async Task KeepAliveAsync()
    {
        try
        {
            for (MonoTime due = KeepAt(); due != MonoTime.Never; due = KeepAt())
            {
                // Round up: timers have millisecond resolution, and a shorter delay would not wait at all.
                TimeSpan left = TimeSpan.FromMilliseconds(Math.Ceiling((due - _clock.Now).ToTimeSpan().TotalMilliseconds));
                Task step = left > TimeSpan.Zero ? Task.Delay(left, _time, _isEnding.Token) : KeepAsync(_isEnding.Token);
                await step.ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (_isEnding.IsCancellationRequested)
        {
            // The session is being disposed.
        }
    }
}
