namespace RaftSim.Server;

/// <summary>What an apply stage is doing at the moment. The default means nothing, or work that applies no entry.</summary>
/// <param name="Entry">The entry that it applies; 0 for none.</param>
/// <param name="IsLoading">Whether it loads a snapshot, restores an archive or undoes a command.</param>
internal readonly record struct ApplyActivity(LogIndex Entry, bool IsLoading)
{
    /// <summary>Whether the entry has called Wake, which has not returned.</summary>
    public bool IsWaking { get; init; }

    public static ApplyActivity Of(in AppliedEntry entry) => new(entry.Index, entry.Restore is not null);

    /// <summary>Returns the activity with which a job begins.</summary>
    public static ApplyActivity Of(ApplyJob job) => job switch
    {
        EntriesJob { Entries.IsEmpty: false } batch => Of(batch.Entries.Span[0]),
        SnapshotJob { Op.Kind: SnapshotOpKind.BeginRestore or SnapshotOpKind.Restore or SnapshotOpKind.CommitRestore }
            or ReplayJob => new(LogIndex.Zero, IsLoading: true),
        _ => default,
    };
}
