namespace RaftSim.Server;

// Invariant: once all members run one build, the results of an earlier build leave the comparison.
//
// Failure modes, and why they cannot occur:
// 1. A restart hides a real divergence. A checksum that restarts from the state still covers all earlier entries. An empty one
//    covers none, so it ends no report. It waits until all members have been compared, and only versions explain a difference.
// 2. The checksum restarts again and again. Only samples from after the last restart count. Each restart clears their
//    IsFromSnapshot, and one from the state also their CanRestartFromState. A server sets those again when it loads a snapshot.
// 3. A healthy cluster serializes a large state. That happens only while a server is reported.

/// <summary>Decides when the leader restarts the running checksum of all servers.</summary>
internal static class ChecksumRestartRule
{
    /// <summary>Returns the restart that is needed now.</summary>
    /// <param name="heard">The members whose samples the leader has.</param>
    /// <param name="members">The number of all members.</param>
    /// <param name="isAnyReported">Whether a member is reported as diverged.</param>
    /// <param name="lastRestart">The last restart that the leader has proposed, or 0.</param>
    public static ChecksumRestart Decide(List<ServerSamples> heard, int members, bool isAnyReported, LogIndex lastRestart)
    {
        if (heard is not [var first, ..] || heard.Any(server => server.Version != first.Version))
        {
            return ChecksumRestart.None;
        }

        if (isAnyReported
            && heard.Any(server => server.Latest is [{ CanRestartFromState: true } newest, ..] && newest.Index >= lastRestart))
        {
            return ChecksumRestart.FromState;
        }

        LogIndex? common = first.Latest.FirstOrDefault(sample => heard.All(server => server.At(sample.Index) is not null))?.Index;
        return heard.Count == members && common is { } index && index >= lastRestart
            && HasResultsOfEarlierBuild([.. heard.Select(server => server.At(index)!)], first.Version)
            ? ChecksumRestart.Empty
            : ChecksumRestart.None;
    }

    // Running checksums that differ beside equal states matter, too. They decide when the next deploy changes the state's type.
    private static bool HasResultsOfEarlierBuild(List<ChecksumSample> samples, int version)
    {
        if (!samples.Exists(static sample => sample.IsFromSnapshot))
        {
            return false;
        }

        List<ChecksumSample> current = samples.FindAll(sample => sample.Results.HighestVersion <= version);
        bool isAnyRolledBack = current.Count < samples.Count;
        bool areUnequal = samples.Find(static sample => sample.Results.Since > LogIndex.Zero) is { } started
            && samples.Exists(sample => sample.Results.AgreesWith(started.Results) != true);
        return (isAnyRolledBack || areUnequal) && !current.Exists(one => current.Exists(other => one.AgreesWith(other) == false));
    }
}
