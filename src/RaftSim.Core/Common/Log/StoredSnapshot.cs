namespace RaftSim;

/// <summary>
/// Identifies the content of a snapshot. Two snapshots that end at the same log position have different ids; a copy of
/// a snapshot keeps its id.
/// </summary>
/// <param name="High">The upper 64 bits.</param>
/// <param name="Low">The lower 64 bits.</param>
internal readonly record struct SnapshotId(ulong High, ulong Low)
{
    /// <summary>Whether there is no id.</summary>
    public bool IsNone => High == 0 && Low == 0;

    /// <summary>32 hexadecimal digits.</summary>
    public override string ToString() => FormattableString.Invariant($"{High:x16}{Low:x16}");
}

/// <summary>A snapshot as storage and transport see it: chunks of bytes that cover the log up to a position.</summary>
/// <param name="Id">Identifies the content.</param>
/// <param name="Cluster">The cluster that the snapshot belongs to.</param>
/// <param name="Last">The last entry that the snapshot includes.</param>
/// <param name="ChunkBytes">The number of content bytes in each chunk; the last chunk may have fewer.</param>
internal readonly record struct StoredSnapshot(SnapshotId Id, ClusterId Cluster, LogPosition Last, int ChunkBytes);
