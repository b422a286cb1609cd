namespace RaftSim.Server;

/// <summary>
/// Size limits that are the same on every real server. The simulator lowers them for a whole cluster, so that small states reach
/// them.
/// </summary>
/// <param name="SavedPartBytes">The size of every part of a saved state, except the last one.</param>
/// <param name="RecordBytes">The maximum size of all ACL records together, names and values.</param>
/// <param name="ChangeLogChars">The capacity of the log of recently changed record names, in characters.</param>
/// <param name="KeptResultBytes">The maximum size of a result that is kept with its idempotency key.</param>
/// <param name="KeyLifetimeSecondsMin">The shortest lifetime of such a key.</param>
/// <param name="KeyMarginSeconds">How long it is kept beyond its lifetime.</param>
internal sealed record StateLimits(
    int SavedPartBytes = Limits.CommandBytesMax, int RecordBytes = Limits.RecordBytesMax, int ChangeLogChars = 128 << 10,
    int KeptResultBytes = Limits.IdempotencyResultBytesMax, int KeyLifetimeSecondsMin = IdempotencyKey.LifetimeSecondsMin,
    int KeyMarginSeconds = KeyUse.MarginSeconds);
