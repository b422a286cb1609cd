using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Whether some servers may stop now.</summary>
/// <param name="IsSafe">Whether the cluster keeps its quorum without them.</param>
/// <param name="Reason">Why, in one line.</param>
internal sealed record StopVerdict(bool IsSafe, string Reason);

/// <summary>
/// Decides whether servers may stop: the other voters that are healthy and have just responded must be a quorum. That must also
/// hold after each promotion and demotion that is due, because autopilot continues until it notices the stop.
/// </summary>
/// <param name="raft">The leader's Raft configuration.</param>
/// <param name="health">The leader's latest autopilot state.</param>
/// <param name="settings">Autopilot's settings.</param>
/// <param name="agent">The reply with the results of a <see cref="StatsProbe"/>.</param>
internal sealed class StopRule(RaftConfigurationReply raft, AutopilotState? health, AutopilotConfig settings, AgentReply agent)
{
    // An upgrade takes four: promotions, demotions, a transfer, and the demotion of the old leader.
    private const int RoundsMax = 8;

    /// <summary>The verdict while it is not certain which servers vote.</summary>
    public static StopVerdict Reconfiguring => new(false, "the Raft configuration is changing");

    /// <summary>Returns the verdict for servers that stop together.</summary>
    public StopVerdict Decide(IReadOnlyList<ServerId> stopping)
    {
        // A leader of an early release reports no commit index.
        if (raft.Commit > LogIndex.Zero && raft.Index > raft.Commit)
        {
            return Reconfiguring;
        }

        if (health?.Find(health.Leader) is not { } leader || raft.Servers.All(server => server.Id != health.Leader))
        {
            return new(false, "the leader has not checked the servers' health yet");
        }

        SortedSet<ServerId> available =
            [.. raft.Servers.Select(static server => server.Id).Where(id => !stopping.Contains(id) && ProblemOf(id).Length == 0)];
        RoundPreview preview = new(InputsOf(health, leader), health);
        StopVerdict verdict = CountVoters(preview.State.Voters, available);
        if (verdict.IsSafe)
        {
            return FindUnsafeChange(preview, available) ?? verdict;
        }

        IEnumerable<string> causes =
            from server in raft.Servers
            let cause = server.Suffrage == Suffrage.Voter ? ProblemOf(server.Id) : "is not a voter"
            where cause.Length > 0 && !stopping.Contains(server.Id)
            select $"{NameOf(server.Id)} {cause}";
        return new(false, string.Join("; ", causes.Order(StringComparer.Ordinal).Prepend(verdict.Reason)));
    }

    private static StopVerdict CountVoters(IReadOnlyList<ServerId> voters, SortedSet<ServerId> available)
    {
        int left = voters.Count(available.Contains);
        int quorum = AutopilotEngine.Quorum(voters.Count);
        return new(left >= quorum, string.Create(
            CultureInfo.InvariantCulture, $"{left} of {voters.Count} voters would be available, and the quorum is {quorum}"));
    }

    private StopVerdict? FindUnsafeChange(RoundPreview preview, SortedSet<ServerId> available)
    {
        for (int round = 0; round < RoundsMax; round++)
        {
            // Servers become stable at different times, so the promotions that would help may come last.
            foreach (AutopilotAction action in preview.PlanChanges().Actions
                .OrderBy(action => action.Kind == AutopilotActionKind.Promote && available.Contains(action.Server)))
            {
                if (preview.TryApply(action, out _) && CountVoters(preview.State.Voters, available) is { IsSafe: false } after)
                {
                    string verb = AutopilotDriver.VerbForms(action.Kind).Do;
                    return new(false, $"autopilot is about to {verb} {NameOf(action.Server)}; then {after.Reason}");
                }
            }
        }

        return null;
    }

    private string ProblemOf(ServerId id) => agent.ProbeResults.FirstOrDefault(result => result.Server == id) switch
    {
        null => "was not probed",
        { Problem: { Length: > 0 } problem } => problem,
        _ => health?.Find(id) is { Health.Healthy: true } ? "" : "is not healthy",
    };

    private string NameOf(ServerId id) =>
        raft.Servers.First(server => server.Id == id).Node is var node and not MemberView.Unknown ? node : id.ToString();

    // A server may have restarted with another version or role since the latest health check.
    private AutopilotServer WithLatestTags(AutopilotServer server) =>
        agent.Members.FirstOrDefault(member => member.Id == server.Id) is { Version.Length: > 0 } latest
            ? server with { Version = latest.Version, Meta = latest.Meta }
            : server;

    // A new leader does not wait for the stabilization time, so every healthy server counts as stable.
    private AutopilotInputs InputsOf(AutopilotState state, AutopilotServerState leader) => new()
    {
        Now = new(state.Servers.Max(static server => server.Health.StableSince.UnixNanos)),
        FirstStateTime = state.FirstStateTime,
        Config = settings with { ServerStabilizationTime = Duration.Zero },
        RaftServers =
        [
            .. raft.Servers.Select(static server => new RaftServer(
                server.Id, server.Address, server.Suffrage == Suffrage.Voter ? RaftSuffrage.Voter : RaftSuffrage.NonVoter)),
        ],
        KnownServers = [.. state.Servers.Select(server => WithLatestTags(server.Server))],

        // These reproduce the leader's verdicts, some of whose inputs it does not send.
        FetchedStats =
        [
            .. state.Servers.Select(server =>
                KeyValuePair.Create(server.Server.Id, server.Health.Healthy ? leader.Stats : default)),
        ],
        Upgrade = UpgradeVoters.Read(agent.Status.Configuration.Upgrade, agent.Status.Configuration.VoterCount),
        Leader = state.Leader,
        IsLeader = true,
        LastIndex = leader.Stats.LastIndex,
        LastTerm = leader.Stats.LastTerm,
    };
}
