using System.Diagnostics.CodeAnalysis;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// A client session. It repeats each command, through one server after another, until it has the result, and the
/// cluster still applies the command only once. Thread-safe. Up to <see cref="Limits.SessionWindow"/> commands are in
/// progress at a time, and further ones wait for their turn. Source: dissertation §6.3.
/// </summary>
public sealed class ClientSession : IAsyncDisposable
{
    private static readonly TimeSpan _firstPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(1);

    // A longer time than a timer allows is as good as none.
    private static readonly TimeSpan _timerMax = TimeSpan.FromDays(24);

    private readonly IReadOnlyList<IOperator> _servers;
    private readonly ClientSessionOptions _options;
    private readonly SessionNumbers _numbers = new();
    private readonly CancellationTokenSource _isEnding = new();
    private readonly Task _keeping;
    private long _usedAt;
    private int _server;

    private ClientSession(IReadOnlyList<IOperator> servers, ClientSessionOptions options, LogIndex id)
    {
        _servers = servers;
        _options = options;
        Id = id;
        _usedAt = options.Time.GetTimestamp();
        _keeping = options.KeepsAlive ? KeepAliveAsync() : Task.CompletedTask;
    }

    /// <summary>The session's name: the index of the entry that opened it.</summary>
    public LogIndex Id { get; }

    /// <summary>
    /// Opens a session. Throws <see cref="ArgumentException"/> without servers or for a setting out of range, and
    /// <see cref="ServerFailedException"/> when no server has opened one within
    /// <see cref="ClientSessionOptions.RepeatFor"/>.
    /// </summary>
    /// <param name="servers">Servers of one cluster, asked in turn. Each of them finds the leader
    /// automatically.</param>
    /// <param name="options">Settings.</param>
    /// <param name="cancellationToken">Abandons the attempt.</param>
    public static async Task<ClientSession> OpenAsync(
        IReadOnlyList<IOperator> servers,
        ClientSessionOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        (ClientSession? session, ErrorReply? error) =
            await TryOpenAsync(servers, options, cancellationToken).ConfigureAwait(false);
        return session ?? throw new ServerFailedException($"no session could be opened: {error!.Text}");
    }

    /// <summary>Opens a session, or returns the reason why no server has opened one.</summary>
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

        // If the answer to an opening request is lost, that session stays unused and expires.
        ClientSession opener = new(servers, options with { KeepsAlive = false }, LogIndex.Zero);
        OpenSessionRequest open = new(options.Lifetime);
        ServerReply opened =
            await opener.AskAsync(() => open, options.Time.GetTimestamp(), cancellationToken).ConfigureAwait(false);
        return opened switch
        {
            SessionReply reply => (new ClientSession(servers, options, reply.Session), null),
            ErrorReply error => (null, error),
            _ => throw new InvariantException($"unexpected reply to opening a session: {opened}"),
        };
    }

    /// <summary>
    /// Has a command applied once, and returns the answer of the state machine. The command is repeated for up to
    /// <see cref="ClientSessionOptions.RepeatFor"/>.
    /// </summary>
    /// <param name="command">The command. It must not change before the answer arrives.</param>
    /// <param name="cancellationToken">Abandons the command. Whether it is applied is then unknown.</param>
    /// <exception cref="RaftRequestException">There is no answer.</exception>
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

    /// <summary>Has a typed command applied once, and returns its answer.</summary>
    /// <typeparam name="TCommand">The type that the state machine reads, not one that is derived from it.</typeparam>
    /// <typeparam name="TAnswer">The type of the answer.</typeparam>
    /// <param name="command">The command.</param>
    /// <param name="serializer">The state machine's serializer or JSON context.</param>
    /// <param name="cancellationToken">Ends the wait. Whether the command is applied is then unknown.</param>
    /// <exception cref="RaftRequestException">There is no answer, or the command is refused.</exception>
    [SuppressMessage("ApiDesign", "RS0026", Justification = "Only this overload has type arguments, which every call names.")]
    public Task<TAnswer> ApplyAsync<TCommand, TAnswer>(
        TCommand command, RaftSerializer serializer, CancellationToken cancellationToken = default) =>
        RaftClient.AskTypedAsync<TCommand, TAnswer>(command, serializer, ApplyAsync, cancellationToken);

    /// <summary>
    /// Has a command applied once, like <c>ApplyAsync</c>, without an exception for errors. The answer is a
    /// <see cref="CommandReply"/> or an <see cref="ErrorReply"/>. The error is a refusal when the command is too large, or the
    /// state machine or the caller's token does not allow it, and <see cref="ServerErrorKind.SessionGone"/> when the session is
    /// no longer open.
    /// Without a result within <see cref="ClientSessionOptions.RepeatFor"/>, it is the reason, or
    /// <see cref="ServerErrorKind.OutcomeUnknown"/> if the command may still be applied. After cancelling, it is unknown
    /// whether the command is applied.
    /// </summary>
    /// <param name="payload">The command. It must not change before the answer arrives.</param>
    /// <param name="cancellationToken">Abandons the command.</param>
    public async Task<ServerReply> ProposeAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken = default)
    {
        if (new ProposeRequest(payload).SizeProblem() is { } problem)
        {
            return new ErrorReply(ServerErrorKind.Refused, problem);
        }

        ReadOnlyMemory<byte> command = RaftClient.Kept(payload, cancellationToken);
        long startedAt = _options.Time.GetTimestamp();

        // While the cluster has no leader, the commands that wait would only get more.
        TimeSpan patience = _options.RepeatFor.ToTimeSpan();
        patience = patience > TimeSpan.Zero && patience < _timerMax ? patience : Timeout.InfiniteTimeSpan;
        if (await _numbers.TakeAsync(patience, _options.Time, cancellationToken).ConfigureAwait(false) is not { } number)
        {
            string text = $"{Limits.SessionWindow} commands of the session have had no answer for {_options.RepeatFor}";
            return new ErrorReply(ServerErrorKind.Busy, text);
        }

        try
        {
            return await AskAsync(
                () => new ProposeRequest(command) { Session = new SessionNumber(Id, number, _numbers.OldestOpen) },
                startedAt,
                cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            // The command was answered or abandoned, so its number is never used again. Once a later command is
            // applied, a late copy of this one no longer is.
            _numbers.End(number);
        }
    }

    /// <summary>
    /// Keeps the session from expiring for another lifetime. The answer is a <see cref="DoneReply"/> or an
    /// <see cref="ErrorReply"/>.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<ServerReply> KeepAsync(CancellationToken cancellationToken = default) => AskAsync(
        () => new KeepSessionRequest(Id, _numbers.OldestOpen), _options.Time.GetTimestamp(), cancellationToken);

    /// <summary>
    /// Closes the session. Asks each server once until one has closed it, which takes as long as a server waits for a
    /// leader. Without success the session expires at the end of its lifetime.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (_isEnding.IsCancellationRequested)
        {
            return;
        }

        await _isEnding.CancelAsync().ConfigureAwait(false);
        await _keeping.ConfigureAwait(false);
        int first = Volatile.Read(ref _server);
        for (int i = 0; i < _servers.Count; i++)
        {
            IOperator server = _servers[(first + i) % _servers.Count];
            if (await server.RequestAsync(new CloseSessionRequest(Id)).ConfigureAwait(false) is not ErrorReply)
            {
                break;
            }
        }

        _isEnding.Dispose();
    }

    // Sends the same request through one server after another until one has a result.
    private async Task<ServerReply> AskAsync(
        Func<ServerRequest> request, long startedAt, CancellationToken cancellationToken)
    {
        TimeSpan pause = _firstPause;
        ErrorReply? unknown = null;
        int denials = 0;
        while (true)
        {
            int asked = Volatile.Read(ref _server);
            long askedAt = _options.Time.GetTimestamp();
            ServerReply reply = await _servers[asked].RequestAsync(request(), cancellationToken).ConfigureAwait(false);
            if (reply is not ErrorReply error)
            {
                NoteUse(askedAt);
                return reply;
            }

            unknown = error.Kind == ServerErrorKind.OutcomeUnknown ? error : unknown;
            if (error.Kind == ServerErrorKind.SessionGone
                || error.Reason is ReasonCode.CalledFromStateMachine or ReasonCode.CommandSkipped)
            {
                return error;
            }

            if (error.Reason == ReasonCode.CommandRefused)
            {
                // An earlier leader may have run another version of the state machine.
                return unknown is null ? error : unknown with { Text = $"{error.Text}; an earlier attempt has no known outcome" };
            }

            // One server may not know a new token yet. If all deny the request, it is not repeated.
            denials += error.Reason == ReasonCode.NotPermitted ? 1 : 0;
            if (denials >= _servers.Count || _options.Time.GetElapsedTime(startedAt) >= _options.RepeatFor.ToTimeSpan())
            {
                return unknown ?? error;
            }

            Interlocked.CompareExchange(ref _server, (asked + 1) % _servers.Count, asked);
            await Task.Delay(pause, _options.Time, cancellationToken).ConfigureAwait(false);
            pause = pause * 2 < _longestPause ? pause * 2 : _longestPause;
        }
    }

    // The leader has recorded this use no earlier than the time of the request.
    private void NoteUse(long askedAt)
    {
        long before = Volatile.Read(ref _usedAt);
        while (askedAt > before)
        {
            before = Interlocked.CompareExchange(ref _usedAt, askedAt, before) is var seen && seen == before ? askedAt : seen;
        }
    }

    // Keeps the session alive whenever it has not been used for a third of its lifetime, with one request at a time.
    private async Task KeepAliveAsync()
    {
        TimeSpan third = (_options.Lifetime / 3).ToTimeSpan();
        try
        {
            while (true)
            {
                TimeSpan left = third - _options.Time.GetElapsedTime(Volatile.Read(ref _usedAt));
                if (left > TimeSpan.Zero)
                {
                    await Task.Delay(left, _options.Time, _isEnding.Token).ConfigureAwait(false);
                    continue;
                }

                ServerReply reply = await KeepAsync(_isEnding.Token).ConfigureAwait(false);
                if (reply is ErrorReply { Kind: ServerErrorKind.SessionGone })
                {
                    // The next use of the session reports this.
                    return;
                }

                if (reply is ErrorReply)
                {
                    await Task.Delay(_longestPause, _options.Time, _isEnding.Token).ConfigureAwait(false);
                }
            }
        }
        catch (OperationCanceledException) when (_isEnding.IsCancellationRequested)
        {
            // The session is being disposed.
        }
    }
}
