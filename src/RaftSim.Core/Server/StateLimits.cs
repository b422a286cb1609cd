namespace RaftSim.Server;

/// <summary>
/// Sizes that are the same on every real server. The simulator lowers them for a whole cluster, so that small states reach them.
/// </summary>
/// <param name="SavedPartBytes">The size of every part of a saved state, except the last one.</param>
/// <param name="RecordBytes">The maximum size of all records together, names and values.</param>
/// <param name="ChangesChars">The memory for the names of the records that changed last.</param>
internal sealed record StateLimits(
    int SavedPartBytes = Limits.CommandBytesMax, int RecordBytes = Limits.RecordBytesMax, int ChangesChars = 128 << 10);
