namespace RaftSim.Server;

/// <summary>How an entry restarts the <see cref="RunningChecksum"/> on every server. The log stores the numbers.</summary>
internal enum ChecksumRestart : byte
{
    None,

    /// <summary>The checksum starts empty.</summary>
    Empty,

    /// <summary>It starts from a checksum of the whole state, if the state machine has one.</summary>
    FromState,

    /// <summary>It starts empty and in format 1, because a member runs release 0.14.0.</summary>
    InFirstFormat,
}
