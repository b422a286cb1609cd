using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Tracks the snapshot exports (for snapshot saves) that one server incarnation has captured, as seen by its apply stage.
/// </summary>
internal sealed class StateCopyTracker
{
    private readonly List<Copy> _copies = [];

    /// <summary>How many exports are not released.</summary>
    public int Count { get; private set; }

    /// <summary>Records an operation that the server submits to the apply stage, or that the stage has completed.</summary>
    public void Record(in SnapshotOp op, bool isDone, Duration now)
    {
        ulong number = op.Number;
        if (op.Kind == SnapshotOpKind.CaptureCopy && !isDone)
        {
            _copies.Add(new(number));
            Count++;
        }

        if (_copies.FindLast(copy => copy.Number == number) is not { } used)
        {
            return;
        }

        if (op.Kind != SnapshotOpKind.Release)
        {
            used.UsedAt = isDone ? now : null;
        }
        else if (!used.IsReleased)
        {
            used.IsReleased = true;
            Count--;
        }
    }

    /// <summary>Returns how many exports were in use at or after a time.</summary>
    public int UsedSince(Duration time) => _copies.Count(copy => !(copy.UsedAt < time));

    /// <summary>Returns whether an export is still held that was last used before a time.</summary>
    public bool HasUnusedSince(Duration time)
    {
        foreach (Copy copy in _copies)
        {
            if (!copy.IsReleased && copy.UsedAt < time)
            {
                return true;
            }
        }

        return false;
    }

    private sealed class Copy(ulong number)
    {
        public ulong Number { get; } = number;

        /// <summary>When its last operation ended; <see langword="null"/> while one is in progress.</summary>
        public Duration? UsedAt { get; set; }

        public bool IsReleased { get; set; }
    }
}
