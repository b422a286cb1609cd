using System.Globalization;

namespace RaftSim.Autopilot;

/// <summary>The number of voters, and how many of them are alive and healthy.</summary>
/// <param name="Voters">All voters.</param>
/// <param name="Alive">The voters that membership considers alive, and the leader.</param>
/// <param name="Healthy">The voters that are healthy.</param>
internal readonly record struct VoterCounts(int Voters, int Alive, int Healthy)
{
    /// <summary>Counts the voters of a Raft configuration.</summary>
    public static VoterCounts Of(AutopilotInputs view, AutopilotState? state)
    {
        var known = new IdLookup<AutopilotServer>(view.KnownServers, static server => server.Id);
        var states = new IdLookup<AutopilotServerState>(state?.Servers ?? [], static server => server.Server.Id);
        VoterCounts counts = default;
        foreach (RaftServer server in view.RaftServers)
        {
            if (server.Suffrage == RaftSuffrage.Voter)
            {
                bool isAlive = server.Id == view.Leader
                    || (known.TryFind(server.Id, out AutopilotServer? member) && member.NodeStatus == NodeStatus.Alive);
                bool isHealthy = states.TryFind(server.Id, out AutopilotServerState? seen) && seen.Health.Healthy;
                counts = counts.With(1, isAlive, isHealthy);
            }
        }

        return counts;
    }

    /// <summary>Returns the count with one voter added (1) or removed (-1).</summary>
    public VoterCounts With(int delta, bool isAlive, bool isHealthy) =>
        new(Voters + delta, isAlive ? Alive + delta : Alive, isHealthy ? Healthy + delta : Healthy);

    /// <summary>Returns why a voter must not be demoted; none if it may be.</summary>
    public DecisionReason CheckDemotion(bool isHealthy) => CheckMajority(isHealthy ? Healthy - 1 : Healthy, "healthy");

    /// <summary>Returns why a dead voter must not be removed; none if it may be.</summary>
    public DecisionReason CheckRemoval(ulong minQuorum)
    {
        DecisionReason blocked =
            AutopilotEngine.CheckVoterRemoval(Voters, AutopilotEngine.RemovalBudget(Voters), Voters, minQuorum);

        // The budget does not imply this: of 5 voters with 3 dead, it allows two removals, but after the first one only
        // 2 of 4 are alive.
        return !blocked.IsNone ? blocked : CheckMajority(Alive, "alive");
    }

    private DecisionReason CheckMajority(int count, string condition) =>
        count >= AutopilotEngine.Quorum(Voters - 1)
            ? DecisionReason.None
            : new(ReasonCode.NoMajority, string.Create(
                CultureInfo.InvariantCulture,
                $"only {count} of the {Voters - 1} remaining voters would be {condition}, which is not a majority"));
}
