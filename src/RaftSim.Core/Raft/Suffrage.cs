namespace RaftSim.Raft;

/// <summary>
/// Whether a server counts in elections and commits. The values are part of the storage and wire formats. Source: dissertation
/// §4.2.1.
/// </summary>
public enum Suffrage : byte
{
    /// <summary>The server votes and counts towards commits.</summary>
    Voter = 0,

    /// <summary>The server receives the log, but does not count.</summary>
    NonVoter = 1,
}
