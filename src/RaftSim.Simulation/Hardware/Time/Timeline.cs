namespace RaftSim.Simulation;

/// <summary>The kinds of event. The numbers are part of the trace hash.</summary>
internal enum SimEventKind : byte
{
    None = 0,

    /// <summary>A message arrives; the slot holds it.</summary>
    Deliver = 1,

    /// <summary>A disk operation completes; the slot holds its number.</summary>
    Disk = 2,

    /// <summary>The state machine has completed a batch of jobs or, with a slot, a concurrent query.</summary>
    Applied = 3,

    /// <summary>A server's deadline may have been reached.</summary>
    Deadline = 4,

    /// <summary>A server can resume processing its inbox.</summary>
    Resume = 5,

    /// <summary>The next operation of the workload is due; the slot holds its number.</summary>
    Workload = 6,

    /// <summary>
    /// The next fault of a kind is due. The slot is the fault kind or, if only selected decisions are replayed, the index of
    /// one.
    /// </summary>
    Fault = 7,

    /// <summary>A scheduled action of a fault is due, such as its end; the slot identifies it.</summary>
    FaultEnd = 8,

    /// <summary>A server that crashed at a chosen point restarts.</summary>
    Restart = 9,

    /// <summary>A server is refused a connection; the slot is the number of the other server.</summary>
    Refused = 10,

    /// <summary>The leader-only job runs its next step, on all servers.</summary>
    Job = 11,

    /// <summary>A timer of a client or of a server's host; the slot holds its action.</summary>
    ClientTimer = 12,

    /// <summary>A work item or timer of a process, or a segment of a stream; the slot holds it.</summary>
    Work = 13,
}

/// <summary>A future event.</summary>
/// <param name="Time">Nanoseconds since the start of the world.</param>
/// <param name="Sequence">The tie-breaker: of two events at the same time, the one that was scheduled first runs first.</param>
/// <param name="Kind">The kind of the event.</param>
/// <param name="Server">The server that the event is for.</param>
/// <param name="Incarnation">The incarnation of that server; 0 if it does not matter.</param>
/// <param name="Slot">The slot with the details.</param>
internal readonly record struct SimEvent(
    long Time, ulong Sequence, SimEventKind Kind, int Server, int Incarnation, int Slot);

/// <summary>The virtual clock and the event queue.</summary>
internal sealed class Timeline
{
    private readonly PriorityQueue<SimEvent, EventPriority> _queue = new();
    private ulong _sequence;

    /// <summary>Nanoseconds since the start of the world.</summary>
    public long Now { get; private set; }

    /// <summary>Schedules an event; a time in the past means now.</summary>
    public void Schedule(long time, SimEventKind kind, int server = 0, int incarnation = 0, int slot = 0) =>
        Add(new SimEvent(Math.Max(time, Now), ++_sequence, kind, server, incarnation, slot));

    /// <summary>Moves all events to a later time, except those of one kind.</summary>
    public void Postpone(long nanos, SimEventKind except)
    {
        SimEvent[] events = [.. _queue.UnorderedItems.Select(static item => item.Element)];
        _queue.Clear();
        foreach (SimEvent one in events)
        {
            Add(one.Kind == except ? one : one with { Time = one.Time + nanos });
        }
    }

    /// <summary>
    /// Removes the next event up to <paramref name="limit"/> and advances the time to it, or to the limit if there is
    /// no such event.
    /// </summary>
    public bool TryAdvance(long limit, out SimEvent next)
    {
        if (!_queue.TryPeek(out _, out EventPriority priority) || priority.Time > limit)
        {
            Now = Math.Max(Now, limit);
            next = default;
            return false;
        }

        next = _queue.Dequeue();
        Now = next.Time;
        return true;
    }

    private void Add(in SimEvent scheduled) => _queue.Enqueue(scheduled, new(scheduled.Time, scheduled.Sequence));

    // The order is total, so the run does not depend on how the queue breaks ties.
    private readonly record struct EventPriority(long Time, ulong Sequence) : IComparable<EventPriority>
    {
        public int CompareTo(EventPriority other) =>
            Time == other.Time ? Sequence.CompareTo(other.Sequence) : Time.CompareTo(other.Time);
    }
}
