namespace RaftSim.Server;

/// <summary>
/// The client side of a session: assigns sequence numbers, selects the server, decides on retries and on the final reply, and
/// schedules renewals. Source: dissertation §6.3.
/// </summary>
/// <remarks>A call is begun, then attempted until it has a final reply, and then ended. It may be ended at any time.</remarks>
/// <param name="servers">Returns the number of servers, which are tried round-robin. It may change.</param>
/// <param name="idleTimeout">The session's idle timeout.</param>
/// <param name="retryFor">How long a request without a result is retried.</param>
/// <param name="window">How many consecutive sequence numbers may be in flight.</param>
internal sealed class SessionCalls(Func<int> servers, Duration idleTimeout, Duration retryFor, int window = Limits.SessionWindow)
{
    private static readonly Duration _initialBackoff = Duration.Milliseconds(20);
    private static readonly Duration _maxBackoff = Duration.Seconds(1);

    private readonly SortedSet<ulong> _inFlight = [];
    private readonly LinkedList<SessionCall> _waiting = new();
    private ClusterId _cluster;
    private ulong _lastSequence;
    private int _server;
    private MonoTime _usedAt;
    private MonoTime _renewNotBefore;

    /// <summary>The ID of the session; zero until it is open.</summary>
    public LogIndex Id { get; private set; }

    /// <summary>When to renew the session: after a third of its lifetime without use. Never, once it has expired.</summary>
    public MonoTime RenewAt => MonoTime.Max(_usedAt + (idleTimeout / 3), _renewNotBefore);

    /// <summary>
    /// How long a command waits for a slot in the window; null for no limit. Without a timeout, the queue would grow without
    /// bound while there is no leader.
    /// </summary>
    public Duration? QueueTimeout => retryFor > Duration.Zero ? retryFor : null;

    /// <summary>The reply to a command that has exceeded its <see cref="QueueTimeout"/>.</summary>
    public ErrorReply TimedOut => new(ServerErrorKind.Busy, $"{window} commands of the session have had no reply for {retryFor}");

    private ulong LowWatermark => _inFlight.Count == 0 ? _lastSequence + 1 : _inFlight.Min;

    private bool HasFreeSlot => _lastSequence + 1 - LowWatermark < (ulong)window;

    /// <summary>Begins to open the session. If the reply to an attempt is lost, that session stays unused and expires.</summary>
    public SessionCall Open(MonoTime now) => new(new OpenSessionRequest(idleTimeout), now);

    /// <summary>Begins to renew the session.</summary>
    public SessionCall Renew(MonoTime now) => new(new KeepSessionRequest(Id), now);

    /// <summary>Begins to close the session. Each server is tried at most once.</summary>
    public SessionCall Close(MonoTime now) => new(new CloseSessionRequest(Id), now) { Server = _server };

    /// <summary>Begins a command. If the window is full, it waits until <see cref="End"/> returns it.</summary>
    public SessionCall Propose(ReadOnlyMemory<byte> command, MonoTime now)
    {
        SessionCall call = new(new ProposeRequest(command), now);
        if (HasFreeSlot)
        {
            Admit(call);
        }
        else
        {
            call.QueueNode = _waiting.AddLast(call);
        }

        return call;
    }

    /// <summary>Returns the next request of a call. It must be sent to <see cref="SessionCall.Server"/>.</summary>
    public ServerRequest Attempt(SessionCall call, MonoTime now)
    {
        if (call.Request is not CloseSessionRequest)
        {
            call.Server = _server;
        }

        call.AttemptedAt = now;
        return call.Request switch
        {
            ProposeRequest propose =>
                propose with { Session = new SessionNumber(Id, call.Sequence, LowWatermark), SessionCluster = _cluster },
            KeepSessionRequest keep => keep with { OldestOpen = LowWatermark, SessionCluster = _cluster },
            _ => call.Request with { SessionCluster = _cluster },
        };
    }

    /// <summary>
    /// Handles the reply to an attempt. Returns the reply for the client, or null if another attempt follows after
    /// <see cref="SessionCall.Backoff"/>.
    /// </summary>
    public ServerReply? HandleReply(SessionCall call, ServerReply reply, MonoTime now)
    {
        if (reply is not ErrorReply error)
        {
            // The leader has recorded this use no earlier than the time of the request.
            _usedAt = MonoTime.Max(_usedAt, call.AttemptedAt);
            if (reply is SessionReply opened)
            {
                Id = opened.Session;
                _cluster = opened.Cluster;
            }

            return reply;
        }

        call.Failures++;
        int next = (call.Server + 1) % servers();
        if (call.Request is CloseSessionRequest)
        {
            call.Server = next;
            return call.Failures < servers() ? null : error;
        }

        if (FinalReply(call, error, now) is not { } final)
        {
            // Calls that fail at the same server advance the current server once, not once each.
            if (_server == call.Server)
            {
                _server = next;
            }

            Duration doubled = call.Failures == 1 ? _initialBackoff : call.Backoff * 2;
            call.Backoff = doubled < _maxBackoff ? doubled : _maxBackoff;
            return null;
        }

        // A renewal that fails before one is due must not postpone the next one.
        bool isSessionGone = final.Kind == ServerErrorKind.SessionGone;
        if (call.Request is KeepSessionRequest && (isSessionGone || now >= RenewAt))
        {
            _renewNotBefore = isSessionGone ? MonoTime.Never : now + _maxBackoff;
        }

        return final;
    }

    /// <summary>
    /// Ends a call that has completed or was abandoned, and returns the commands that are now admitted to the window. The
    /// sequence number is never reused. Once a later command is applied, a delayed duplicate of this one can no longer be
    /// applied.
    /// </summary>
    public IReadOnlyList<SessionCall> End(SessionCall call)
    {
        if (call.QueueNode is { List: not null } node)
        {
            _waiting.Remove(node);
        }

        _inFlight.Remove(call.Sequence);
        List<SessionCall>? admitted = null;
        while (HasFreeSlot && _waiting.First?.Value is { } next)
        {
            _waiting.RemoveFirst();
            Admit(next);
            admitted ??= [];
            admitted.Add(next);
        }

        return admitted ?? (IReadOnlyList<SessionCall>)[];
    }

    private void Admit(SessionCall call)
    {
        call.Sequence = ++_lastSequence;
        _inFlight.Add(call.Sequence);
    }

    // A reply may claim that nothing was done only if that is true of every attempt.
    private ErrorReply? FinalReply(SessionCall call, ErrorReply error, MonoTime now)
    {
        if (error.Kind == ServerErrorKind.OutcomeUnknown)
        {
            call.LastUnknownOutcome = error;
        }

        if (error.Kind == ServerErrorKind.SessionGone
            || error.Reason is ReasonCode.CalledFromStateMachine or ReasonCode.CommandSkipped)
        {
            return error;
        }

        if (error.Reason == ReasonCode.CommandRefused)
        {
            // An earlier leader may have run another version of the state machine.
            return call.LastUnknownOutcome is { } unknown
                ? unknown with { Text = $"{error.Text}; an earlier attempt has no known outcome" }
                : error;
        }

        // One server may not know a new token yet. If all deny the request, it is not retried.
        if (error.Reason == ReasonCode.NotPermitted)
        {
            call.Denials++;
        }

        bool givesUp = call.Denials >= servers() || now - call.StartedAt >= retryFor;
        return givesUp ? call.LastUnknownOutcome ?? error : null;
    }
}
