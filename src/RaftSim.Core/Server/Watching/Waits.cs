namespace RaftSim.Server;

/// <summary>
/// Holds the blocking queries that wait for an index or for events on this server. They are separate from other requests, because
/// they are never forwarded and must not delay shutdown.
/// </summary>
internal sealed class Waits(ThisServer self, Reporter events, Applier applier)
{
    private static readonly LogIndex _never = new(ulong.MaxValue);

    private readonly List<Waiter> _waiters = [];

    // The lowest requested indexes, so that a step in which no waiter is ready need not scan them all.
    private LogIndex _firstAwaited = _never;
    private LogIndex _firstWatched = _never;

    // A partitioned server sees no events, and its watchers must not conclude that nothing happens.
    private MonoTime _cutOffAt = MonoTime.Never;
    private bool _isLeaderNeeded;

    /// <summary>When the next waiter times out.</summary>
    public MonoTime NextDeadline =>
        MonoTime.Min(_waiters.Count > 0 ? _waiters[0].Deadline : MonoTime.Never, _isLeaderNeeded ? _cutOffAt : MonoTime.Never);

    /// <summary>Accepts a request. <see cref="AnswerDue"/> must follow.</summary>
    public void Accept(ulong requestId, WaitRequest request, MonoTime now)
    {
        if (_waiters.Count >= Limits.PendingRequestsMax)
        {
            events.Reply(requestId, new ErrorReply(ServerErrorKind.Busy, $"{_waiters.Count} watches are already waiting"));
            return;
        }

        _waiters.Add(new Waiter(requestId, request, now + self.Options.RequestTimeout));
        NoteIndexOf(request);
    }

    /// <summary>Replies to the waiters that are satisfied or have timed out.</summary>
    public void AnswerDue(MonoTime now)
    {
        EventBuffer buffer = applier.Events;
        buffer.Reach(applier.Applied);
        bool isCutOff = IsCutOff(now);
        if (_firstAwaited > buffer.Applied && _firstWatched >= buffer.Latest && now < NextDeadline && !isCutOff)
        {
            return;
        }

        _firstAwaited = _firstWatched = _never;
        _isLeaderNeeded = false;
        int kept = 0;
        for (int i = 0; i < _waiters.Count; i++)
        {
            Waiter waiter = _waiters[i];
            if (AnswerOf(waiter.Request, buffer, now >= waiter.Deadline, isCutOff) is { } reply)
            {
                events.Reply(waiter.Id, reply);
            }
            else
            {
                _waiters[kept++] = waiter;
                NoteIndexOf(waiter.Request);
            }
        }

        _waiters.RemoveRange(kept, _waiters.Count - kept);
    }

    private static ServerReply? AnswerOf(WaitRequest request, EventBuffer buffer, bool isLate, bool isCutOff) => request switch
    {
        WatchRequest { NeedsLeader: true } watch when isCutOff && watch.After >= buffer.Latest => Callers.NoLeader,
        WatchRequest watch when isLate || watch.After < buffer.Latest => buffer.Read(watch.After),
        WaitForIndexRequest wait when isLate || wait.Index <= buffer.Applied => new WatchReply(buffer.Applied, []),
        _ => null,
    };

    // Returns true once per RpcHoldTimeout without a leader, so that a client's retry blocks again, as a query does.
    private bool IsCutOff(MonoTime now)
    {
        bool isLeaderless = self.IsStarted && self.Raft.Leader.IsNone;
        bool isDue = isLeaderless && now >= _cutOffAt;
        _cutOffAt = isLeaderless && !isDue ? _cutOffAt : MonoTime.Never;
        _cutOffAt = isLeaderless ? MonoTime.Min(_cutOffAt, now + self.Options.RpcHoldTimeout) : _cutOffAt;
        return isDue;
    }

    private void NoteIndexOf(WaitRequest request)
    {
        _isLeaderNeeded |= request is WatchRequest { NeedsLeader: true };
        _firstWatched = request is WatchRequest watch ? LogIndex.Min(_firstWatched, watch.After) : _firstWatched;
        _firstAwaited = request is WaitForIndexRequest wait ? LogIndex.Min(_firstAwaited, wait.Index) : _firstAwaited;
    }

    private readonly record struct Waiter(ulong Id, WaitRequest Request, MonoTime Deadline);
}
