using RaftSim.Server;

namespace RaftSim.Simulation.DotNext;

internal enum SegmentKind : byte
{
    Connect,
    Accept,
    Data,
    Close,
    Reset,
}

/// <summary>What one end of a connection sends to the other.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Message">The message that it belongs to, or one of no kind.</param>
internal sealed record Segment(SegmentKind Kind, Envelope Message)
{
    public ReadOnlyMemory<byte> Bytes { get; set; }

    /// <summary>The time before which it does not arrive.</summary>
    public long Arrival { get; set; }

    /// <summary>Whether a rule of the test has already delayed it.</summary>
    public bool IsDelayed { get; set; }

    /// <summary>Whether it has the last byte of a Raft message.</summary>
    public bool EndsMessage { get; init; }

    /// <summary>Tells the timeline whether that message was received.</summary>
    public Action<bool>? RecordOutcome { get; init; }
}
