namespace RaftSim.Autopilot;

/// <summary>What keeps a server from applying entries. The numbers are those on the wire.</summary>
internal enum ApplyStallCause : uint
{
    /// <summary>Other work of the state machine, such as a query or the capture of a snapshot.</summary>
    Other = 0,

    /// <summary>A call of Apply.</summary>
    Apply = 1,

    /// <summary>A call of Wake.</summary>
    Wake = 2,

    /// <summary>The servers have not agreed on a skip yet.</summary>
    Skip = 3,
}

/// <summary>
/// A server has committed entries waiting, and has applied none for the stall timeout. The default means that it is not so.
/// </summary>
/// <param name="Index">The entry that it does not get past, as an index of Raft's log.</param>
/// <param name="Length">For how long it has applied nothing.</param>
/// <param name="Cause">What it waits for.</param>
internal readonly record struct ApplyStall(LogIndex Index, Duration Length, ApplyStallCause Cause)
{
    public bool IsDetected => Index > LogIndex.Zero;

    /// <summary>Describes the stall as the reason why the server is unhealthy.</summary>
    public string Text => Cause switch
    {
        ApplyStallCause.Apply => $"Apply has not returned from the command at index {Index} for {Length.Rounded()}",
        ApplyStallCause.Wake => $"Wake has not returned at index {Index} for {Length.Rounded()}",
        ApplyStallCause.Skip => $"it has waited at index {Index} for {Length.Rounded()} until all servers agree to a skip",
        _ => $"other work, such as a query or a snapshot, has kept it from applying index {Index} for {Length.Rounded()}",
    };
}
