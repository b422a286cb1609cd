namespace RaftSim.Autopilot;

/// <summary>
/// Ends the prune delay of failed voters whose removal raises the failure tolerance. Otherwise replaced machines would pile up
/// in the Raft configuration, and raise the quorum above the number of running servers.
/// </summary>
internal static class PruneDelayRule
{
    /// <summary>Returns the delays that still hold with the Raft configuration of the inputs.</summary>
    public static IReadOnlyList<DelayedRemoval> InEffect(AutopilotInputs inputs)
    {
        if (inputs.PruneDelays.Count == 0 || inputs.Config is not { } config)
        {
            return inputs.PruneDelays;
        }

        SortedSet<ServerId> voters = AutopilotEngine.VotersOf(inputs.RaftServers);
        DeadServers dead = AutopilotEngine.ClassifyDead(inputs.RaftServers, inputs.KnownServers);
        int deadVoters = dead.StaleVoters.Count + dead.FailedVoters.Count;

        // Several failed voters may be rebooting together. More than one is removed only if new voters have replaced them.
        int replacements = Math.Min(inputs.Replacements.Count(voters.Contains), voters.Count - inputs.FormerVoterCount);
        int removable = Math.Min(deadVoters, Math.Max(1, replacements));
        int fewestVoters = Math.Max(voters.Count - removable, (int)Math.Min(config.MinQuorum, (ulong)voters.Count));

        // An even number of voters has the same quorum as one more.
        int votersToKeep = int.IsEvenInteger(fewestVoters) ? fewestVoters + 1 : fewestVoters;
        DelayedRemoval[] delayedVoters =
            [.. inputs.PruneDelays.Where(delay => voters.Contains(delay.Server)).OrderBy(static delay => delay.Remaining)];
        int overdueVoters = deadVoters - delayedVoters.Length;
        IEnumerable<DelayedRemoval> ended = delayedVoters.Take(voters.Count - votersToKeep - overdueVoters);
        return [.. inputs.PruneDelays.Except(ended)];
    }
}
