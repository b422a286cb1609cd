namespace RaftSim.Server;

/// <summary>The lowest <see cref="IStateMachine.CodeVersion"/> of all members, as the log has recorded it.</summary>
/// <param name="Current">The version.</param>
/// <param name="ChangedAt">The last entry that has changed it; 0 if this server has applied none since its start.</param>
/// <param name="Previous">The version before that entry.</param>
internal readonly record struct CommonCodeVersion(int Current, LogIndex ChangedAt = default, int Previous = 0)
{
    /// <summary>Returns the version at an index, as far as it is known.</summary>
    public int At(LogIndex index) => index < ChangedAt ? Previous : Current;
}
