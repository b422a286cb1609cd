using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Tracks the snapshot exports (for snapshot saves) that one server incarnation has captured, as seen by its apply stage.
/// </summary>
internal sealed class SnapshotExportTracker
{
    private readonly List<Export> _exports = [];

    /// <summary>How many exports are not released.</summary>
    public int Count { get; private set; }

    /// <summary>Records an operation that the server submits to the apply stage, or that the stage has completed.</summary>
    public void Record(in SnapshotOp op, bool isDone, Duration now)
    {
        ulong number = op.Number;

        // An operation that was held behind a failed command is submitted again.
        if (op.Kind == SnapshotOpKind.CaptureCopy && !isDone && !_exports.Exists(export => export.Number == number))
        {
            _exports.Add(new(number));
            Count++;
        }

        if (_exports.FindLast(export => export.Number == number) is not { } used)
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
    public int UsedSince(Duration time) => _exports.Count(export => export.UsedAt is null || export.UsedAt >= time);

    /// <summary>Returns whether an export is still held that was last used before a time.</summary>
    public bool HasUnusedSince(Duration time)
    {
        foreach (Export export in _exports)
        {
            if (!export.IsReleased && export.UsedAt < time)
            {
                return true;
            }
        }

        return false;
    }

    private sealed class Export(ulong number)
    {
        public ulong Number { get; } = number;

        /// <summary>When its last operation ended; <see langword="null"/> while one is in progress.</summary>
        public Duration? UsedAt { get; set; }

        public bool IsReleased { get; set; }
    }
}
