namespace RaftSim.Server;

/// <summary>
/// Holds the blocking queries that wait for an index or for events on this server. They are separate from other requests, because
/// they are never forwarded and must not delay shutdown.
/// </summary>
internal sealed class WaiterRegistry(ThisServer self, Reporter events, Applier applier)
{
    private static readonly LogIndex _never = new(ulong.MaxValue);

    private readonly List<Waiter> _waiters = [];

    // The lowest requested indexes, so that a step in which no waiter is ready need not scan them all.
    private LogIndex _minAwaited = _never;
    private LogIndex _minWatched = _never;

    // A partitioned server sees no events, and its watchers must not conclude that nothing happens.
    private MonoTime _isolationDeadline = MonoTime.Never;
    private bool _isLeaderNeeded;

    /// <summary>When the next waiter times out.</summary>
    public MonoTime NextDeadline =>
        MonoTime.Min(
            _waiters.Count > 0 ? _waiters[0].Deadline : MonoTime.Never, _isLeaderNeeded ? _isolationDeadline : MonoTime.Never);

    /// <summary>Accepts a request. <see cref="CompleteReady"/> must follow.</summary>
    public void Accept(ulong requestId, WaitRequest request, MonoTime now)
    {
        if (_waiters.Count >= Limits.PendingRequestsMax)
        {
            events.Reply(requestId, new ErrorReply(ServerErrorKind.Busy, $"{_waiters.Count} watches are already waiting"));
            return;
        }

        _waiters.Add(new Waiter(requestId, request, now + self.Options.RequestTimeout));
        TrackIndex(request);
    }

    /// <summary>Replies to the waiters that are satisfied or have timed out.</summary>
    public void CompleteReady(MonoTime now)
    {
        EventBuffer buffer = applier.Events;
        buffer.AdvanceTo(applier.Applied);
        bool isIsolated = PollIsolationTimer(now);
        bool isAnyReady = _minAwaited <= buffer.Applied || _minWatched < buffer.Latest;
        if (!isAnyReady && now < NextDeadline && !isIsolated)
        {
            return;
        }

        _minWatched = _never;
        _minAwaited = _never;
        _isLeaderNeeded = false;
        int kept = 0;
        for (int i = 0; i < _waiters.Count; i++)
        {
            Waiter waiter = _waiters[i];
            if (ReplyFor(waiter.Request, buffer, now >= waiter.Deadline, isIsolated) is { } reply)
            {
                events.Reply(waiter.Id, reply);
            }
            else
            {
                _waiters[kept++] = waiter;
                TrackIndex(waiter.Request);
            }
        }

        _waiters.RemoveRange(kept, _waiters.Count - kept);
    }

    private static ServerReply? ReplyFor(WaitRequest request, EventBuffer buffer, bool expired, bool isIsolated) => request switch
    {
        WatchRequest { NeedsLeader: true } watch when isIsolated && watch.After >= buffer.Latest => ClientRequests.NoLeader,
        WatchRequest watch when expired || watch.After < buffer.Latest => buffer.Read(watch.After),
        WaitForIndexRequest wait when expired || wait.Index <= buffer.Applied => new WatchReply(buffer.Applied, []),
        _ => null,
    };

    // Returns true once per RpcHoldTimeout without a leader, so that a client's retry blocks again, as a query does.
    private bool PollIsolationTimer(MonoTime now)
    {
        bool isLeaderless = self.IsStarted && self.Raft.Leader.IsNone;
        bool hasExpired = isLeaderless && now >= _isolationDeadline;
        if (!isLeaderless || hasExpired)
        {
            _isolationDeadline = MonoTime.Never;
        }

        if (isLeaderless)
        {
            _isolationDeadline = MonoTime.Min(_isolationDeadline, now + self.Options.RpcHoldTimeout);
        }

        return hasExpired;
    }

    private void TrackIndex(WaitRequest request)
    {
        _isLeaderNeeded |= request is WatchRequest { NeedsLeader: true };
        if (request is WatchRequest watch)
        {
            _minWatched = LogIndex.Min(_minWatched, watch.After);
        }

        if (request is WaitForIndexRequest wait)
        {
            _minAwaited = LogIndex.Min(_minAwaited, wait.Index);
        }
    }

    private readonly record struct Waiter(ulong Id, WaitRequest Request, MonoTime Deadline);
}
