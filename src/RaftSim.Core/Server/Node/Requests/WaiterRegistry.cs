namespace RaftSim.Server;

/// <summary>
/// Holds the blocking queries that wait for an index or for events on this server. They are separate from other requests, because
/// they are never forwarded and must not delay shutdown.
/// </summary>
internal sealed class WaiterRegistry(ThisServer self, DivergenceGate divergence, Reporter events, Applier applier)
{
    // Each waiter is in the first set and in one of the others, so that a step looks only at the waiters that it completes. All
    // have the same timeout, so the order of arrival is also that of the deadlines.
    private readonly SortedSet<Waiter> _byArrival = new(Comparer<Waiter>.Create(CompareArrival));
    private readonly SortedSet<Waiter> _watches = new(Comparer<Waiter>.Create(CompareIndex));
    private readonly SortedSet<Waiter> _indexWaits = new(Comparer<Waiter>.Create(CompareIndex));
    private readonly List<Waiter> _ready = [];
    private ulong _arrivals;

    // A partitioned server sees no events, and its watchers must not conclude that nothing happens.
    private MonoTime _isolationDeadline = MonoTime.Never;
    private int _needingLeader;

    /// <summary>When the next waiter times out.</summary>
    public MonoTime NextDeadline =>
        MonoTime.Min(_byArrival.Min?.Deadline ?? MonoTime.Never, _needingLeader > 0 ? _isolationDeadline : MonoTime.Never);

    // The events of a replay may be those of a changed state.
    private bool MayServeEvents => applier.Applied >= self.ReplayCheckIndex;

    /// <summary>Accepts a request. <see cref="CompleteReady"/> must follow.</summary>
    public void Accept(ulong requestId, WaitRequest request, MonoTime now)
    {
        if (_byArrival.Count >= Limits.PendingRequestsMax)
        {
            events.Reply(requestId, new ErrorReply(ServerErrorKind.Busy, $"{_byArrival.Count} watches are already waiting"));
            return;
        }

        _arrivals++;
        Waiter waiter = new(requestId, request, _arrivals, now + self.Options.RequestTimeout);
        _byArrival.Add(waiter);
        SetOf(waiter).Add(waiter);
        _needingLeader += waiter.NeedsLeader ? 1 : 0;
    }

    /// <summary>Replies to the waiters that are satisfied or have timed out, in the order of their arrival.</summary>
    public void CompleteReady(MonoTime now)
    {
        EventBuffer buffer = applier.Events;
        buffer.AdvanceTo(applier.Applied);
        bool isIsolated = PollIsolationTimer(now);
        while (MayServeEvents && _watches.Min is { } watch && watch.Index < buffer.Latest)
        {
            MoveToReady(watch);
        }

        while (_indexWaits.Min is { } wait && wait.Index <= buffer.Applied)
        {
            MoveToReady(wait);
        }

        while (_byArrival.Min is { } oldest && now >= oldest.Deadline)
        {
            MoveToReady(oldest);
        }

        if (isIsolated || (_needingLeader > 0 && divergence.IsWithholding))
        {
            _watches.Where(static watch => watch.NeedsLeader).ToList().ForEach(MoveToReady);
        }

        _ready.Sort(CompareArrival);
        foreach (Waiter waiter in _ready)
        {
            events.Reply(waiter.Id, divergence.Check(waiter.Request) ?? ReplyFor(waiter.Request, buffer, isIsolated));
        }

        _ready.Clear();
    }

    private static int CompareArrival(Waiter left, Waiter right) => left.Arrival.CompareTo(right.Arrival);

    private static int CompareIndex(Waiter left, Waiter right) =>
        (left.Index.Value, left.Arrival).CompareTo((right.Index.Value, right.Arrival));

    private ServerReply ReplyFor(WaitRequest request, EventBuffer buffer, bool isIsolated) => request switch
    {
        WatchRequest { NeedsLeader: true } watch when isIsolated && (watch.After >= buffer.Latest || !MayServeEvents) =>
            ClientRequests.NoLeader,
        WatchRequest watch when !MayServeEvents => new WatchReply(LogIndex.Min(watch.After, buffer.Applied), []),
        WatchRequest watch => buffer.Read(watch.After),
        _ => new WatchReply(buffer.Applied, []),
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

    private SortedSet<Waiter> SetOf(Waiter waiter) => waiter.Request is WatchRequest ? _watches : _indexWaits;

    private void MoveToReady(Waiter waiter)
    {
        _byArrival.Remove(waiter);
        SetOf(waiter).Remove(waiter);
        _needingLeader -= waiter.NeedsLeader ? 1 : 0;
        _ready.Add(waiter);
    }

    private sealed record Waiter(ulong Id, WaitRequest Request, ulong Arrival, MonoTime Deadline)
    {
        public LogIndex Index { get; } = Request is WatchRequest watch ? watch.After : ((WaitForIndexRequest)Request).Index;

        public bool NeedsLeader => Request is WatchRequest { NeedsLeader: true };
    }
}
