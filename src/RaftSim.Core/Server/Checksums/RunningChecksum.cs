namespace RaftSim.Server;

/// <summary>
/// A checksum of all answers and events of a state machine. It belongs to the state: a snapshot keeps it, and it continues from
/// there with the log.
/// </summary>
/// <param name="Since">Its first entry; 0 before it has begun. Sums are compared only if this is equal.</param>
/// <param name="Through">The last entry that could have changed the state.</param>
/// <param name="Sum">The checksum.</param>
internal readonly record struct RunningChecksum(LogIndex Since, LogIndex Through, ulong Sum)
{
    /// <summary>Returns the checksum of a state whose past is not known.</summary>
    public static RunningChecksum NotBegun(LogIndex through) => new(LogIndex.Zero, through, 0);
}
