namespace RaftSim;

/// <summary>
/// A durable snapshot as the engine sees it: which part of the log it covers, not what it contains. Source:
/// dissertation §5.1, figure 5.3.
/// </summary>
/// <param name="Last">The last entry that the snapshot includes.</param>
/// <param name="ConfigurationIndex">
/// The index of the configuration that was in effect at <paramref name="Last"/>; never beyond it.
/// </param>
/// <param name="Configuration">That configuration, encoded as in the log.</param>
/// <param name="Length">The size of the content in bytes.</param>
internal sealed record SnapshotHandle(
    LogPosition Last, LogIndex ConfigurationIndex, ReadOnlyMemory<byte> Configuration, long Length);
