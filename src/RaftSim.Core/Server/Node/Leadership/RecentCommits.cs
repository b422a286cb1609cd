namespace RaftSim.Server;

/// <summary>
/// Aggregates a leader's commits over a sliding ten-second window. The host measures and records them, because only it can read
/// the clock at the end of an event-loop iteration.
/// </summary>
internal sealed class RecentCommits
{
    private const long SlotNanos = 250_000_000;
    private const int Slots = 40;

    private Slot[] _slots = [];
    private MonoTime _startedAt;

    /// <summary>Resets the window, because the server has become the leader of a new term.</summary>
    public void Begin(MonoTime now)
    {
        _slots = new Slot[Slots];
        _startedAt = now;
    }

    /// <summary>Adds entries with the same latency that were committed now.</summary>
    public void Add(long count, Duration latency, MonoTime now)
    {
        long number = NumberAt(now);
        ref Slot slot = ref _slots[number % Slots];
        Slot before = slot.Number == number ? slot : default;
        slot = new(number, before.Count + count, before.TotalLatency + (count * latency.Nanos),
            Math.Max(before.MaxLatency, latency.Nanos));
    }

    /// <summary>Returns the statistics; <see langword="null"/> if the host does not measure commits.</summary>
    public CommitStats? At(MonoTime now)
    {
        long first = Math.Max(0, NumberAt(now) - Slots + 1);
        Slot[] recent = Array.FindAll(_slots, slot => slot.Number >= first);
        return _slots.Length == 0 ? null : new(
            now - _startedAt - new Duration(first * SlotNanos),
            recent.Sum(static slot => slot.Count),
            new(recent.Sum(static slot => slot.TotalLatency)),
            new(recent.Select(static slot => slot.MaxLatency).DefaultIfEmpty().Max()));
    }

    private long NumberAt(MonoTime now) => (now - _startedAt).Nanos / SlotNanos;

    private readonly record struct Slot(long Number, long Count, long TotalLatency, long MaxLatency);
}
