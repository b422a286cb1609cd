namespace RaftSim;

/// <summary>
/// The identity of a data directory: 128 random bits, generated when the directory is first written. A server with a wiped disk
/// returns with a new identity, so that other servers do not mistake it for the server that had the old data. <c>default</c>
/// means "not known".
/// </summary>
/// <param name="High">The upper 64 bits.</param>
/// <param name="Low">The lower 64 bits.</param>
public readonly record struct DiskId(ulong High, ulong Low)
{
    /// <summary>Whether the identity is unknown.</summary>
    public bool IsNone => (High | Low) == 0;

    /// <summary>32 lower-case hexadecimal digits.</summary>
    public override string ToString() => $"{High:x16}{Low:x16}";
}

/// <summary>
/// The identity of a cluster: 128 random bits, generated when the cluster is formed. Servers refuse messages from other
/// clusters. <c>default</c> means "no cluster yet".
/// </summary>
/// <param name="High">The upper 64 bits.</param>
/// <param name="Low">The lower 64 bits.</param>
public readonly record struct ClusterId(ulong High, ulong Low)
{
    /// <summary>Whether there is no cluster yet.</summary>
    public bool IsNone => (High | Low) == 0;

    /// <summary>32 lower-case hexadecimal digits.</summary>
    public override string ToString() => $"{High:x16}{Low:x16}";
}
