namespace RaftSim.Server;

/// <summary>What a restore has done to the tokens, for its operator.</summary>
/// <param name="Dropped">The tokens that it has removed. No later restore of this cluster's archives returns them.</param>
/// <param name="Revived">
/// The accessors of the tokens that the cluster had deleted or changed, and that are back as in its own archive. That happens
/// only beside a member of release 0.14.0.
/// </param>
internal sealed record TokenChanges(IReadOnlyList<ClusterRecord> Dropped, IReadOnlyList<string> Revived)
{
    private const int LoggedMax = 20;

    /// <summary>Whether there is nothing to report.</summary>
    public bool IsEmpty => Dropped.Count == 0 && Revived.Count == 0;

    /// <summary>Returns the warning for <see cref="Revived"/> tokens, given a list of them.</summary>
    public static string DescribeRevived(string accessors) =>
        "a member runs RaftSim 0.14.0, or its release is not known, so the restore has brought back tokens that were deleted or "
        + $"changed after the save. Delete or change them again: {accessors}";

    /// <summary>Lists accessors, as many as suit a line of the log.</summary>
    public static string Abbreviate(IReadOnlyList<string> accessors) => string.Join(", ", accessors.Take(LoggedMax))
        + (accessors.Count > LoggedMax ? $" and {accessors.Count - LoggedMax} more" : "");
}
