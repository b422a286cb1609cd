using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>The availability of all servers, and of the links between the voters, as one check has found it so far.</summary>
/// <param name="servers">Every server of the Raft configuration.</param>
/// <param name="voters">Those of them that vote.</param>
/// <param name="electionTimeout">The election timeout.</param>
internal sealed class ClusterAvailability(
    SortedDictionary<ServerId, ServerAvailability> servers, IReadOnlyList<ServerId> voters, Duration electionTimeout)
{
    public ServerAvailability this[ServerId server] => servers[server];

    /// <summary>Whether a server lacks nothing but the progress of its state machine.</summary>
    public bool IsAnyApplying => servers.Values.Any(static server => server is { CanCommit: true, CanApply: false });

    /// <summary>
    /// Returns why a voter would serve the cluster worse than its leader, as a predicate; <see langword="null"/> if it would not.
    /// As the leader, it would mark the voters that it cannot reach as failed.
    /// </summary>
    public string? ProblemAsLeader(ServerId candidate)
    {
        if (servers[candidate].Problem is { } problem)
        {
            return problem;
        }

        if (servers[candidate].HasDiverged)
        {
            return "has diverged";
        }

        IEnumerable<ServerId> reachedByLeader = voters.Where(voter => servers[voter].Responds || servers[voter].IsHealthy);
        if (reachedByLeader.Any(voter => !AreConnected(candidate, voter)))
        {
            return "does not reach every voter that the leader reaches";
        }

        int votes = voters.Count(voter => servers[voter].CanCommit && CanElectEachOther(candidate, voter));
        return votes < AutopilotEngine.Quorum(voters.Count) ? "could not win an election in time" : null;
    }

    /// <summary>Whether a round trip between two voters has completed.</summary>
    public bool AreConnected(ServerId one, ServerId other) => RoundTripBetween(one, other) is not null;

    /// <summary>
    /// Whether either voter gets the other's vote, which must be synced, before its election times out. A leader that is slower
    /// than that may step down, so it needs the same.
    /// </summary>
    public bool CanElectEachOther(ServerId one, ServerId other)
    {
        // A missing measurement is null, which makes the comparison false.
        Duration? syncLatencyMax = (electionTimeout / 5 * 4) - RoundTripBetween(one, other);
        return servers[one].SyncLatency <= syncLatencyMax && servers[other].SyncLatency <= syncLatencyMax;
    }

    /// <summary>
    /// Returns voters that can all elect each other. One that reaches all others is not enough, because its log may be shorter
    /// than theirs.
    /// </summary>
    public List<ServerId> FindElectorate(IEnumerable<ServerId> candidates) => FindGroup(candidates, CanElectEachOther);

    /// <summary>Returns servers of which every pair is linked. The search is greedy, so it may miss a larger group.</summary>
    public static List<ServerId> FindGroup(IEnumerable<ServerId> candidates, Func<ServerId, ServerId, bool> areLinked)
    {
        List<ServerId> group = [.. candidates];
        while (group.Exists(server => CountMissingLinks(server) > 0))
        {
            group.Remove(group.MaxBy(CountMissingLinks));
        }

        return group;

        int CountMissingLinks(ServerId server) => group.Count(other => other != server && !areLinked(server, other));
    }

    /// <summary>Returns the query for a server's measurements that are missing, or that were slow and may be outliers.</summary>
    public AvailabilityQuery NextQueryFor(ServerId server, MonoTime now) => new(now)
    {
        ProbesDisk = !IsPrompt(servers[server].SyncLatency),
        Peers = [.. voters.Where(peer => !IsPrompt(RoundTripBetween(server, peer)))],
    };

    private bool IsPrompt(Duration? latency) => latency <= electionTimeout / 5 * 2;

    // A round trip uses both directions, so either end may measure it.
    private Duration? RoundTripBetween(ServerId one, ServerId other)
    {
        bool areTwoVoters = one != other && voters.Contains(one) && voters.Contains(other);
        if (!areTwoVoters)
        {
            return Duration.Zero;
        }

        return servers[one].RoundTripTo(other) ?? servers[other].RoundTripTo(one);
    }
}
