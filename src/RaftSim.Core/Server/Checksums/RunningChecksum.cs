namespace RaftSim.Server;

/// <summary>
/// A cumulative checksum of all results and events of a state machine. It is part of the state: snapshots store it, and log
/// replay continues from there.
/// </summary>
/// <param name="Since">The first entry covered; 0 if not started. Checksums are comparable only if this is equal.</param>
/// <param name="Through">The last entry that could have changed the state.</param>
/// <param name="Sum">The checksum.</param>
internal readonly record struct RunningChecksum(LogIndex Since, LogIndex Through, ulong Sum)
{
    /// <summary>Returns the checksum of a state whose history is unknown.</summary>
    public static RunningChecksum NotStarted(LogIndex through) => new(LogIndex.Zero, through, 0);
}
