namespace RaftSim.Server;

/// <summary>All events that the state machine published at one index, with <see cref="AppliedEntry.Publish"/>.</summary>
/// <param name="Index">The <see cref="AppliedEntry.Index"/>. To resume on any server, watch from here.</param>
/// <param name="Events">The events in the order in which they were published; at least one.</param>
public sealed record EventBatch(LogIndex Index, IReadOnlyList<ReadOnlyMemory<byte>> Events)
{
    /// <summary>Returns the total size of the events in bytes.</summary>
    internal long CountBytes() => Events.Sum(static data => (long)data.Length);
}
