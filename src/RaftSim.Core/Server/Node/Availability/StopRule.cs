using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Decides whether servers may stop. The other available voters must form a quorum: with the leader if it stays, and otherwise
/// with each other. No pair in that quorum may fail a trial connection. That must also hold after each change that autopilot is
/// about to make, because it continues until it notices the stop.
/// </summary>
/// <param name="check">The question.</param>
/// <param name="agent">What the checking server knows about the members.</param>
/// <param name="servers">What it has found out about their availability.</param>
/// <param name="trials">What it has found out about new connections between them.</param>
/// <param name="isFinal">Whether the check has timed out. Before that, missing evidence may only be late.</param>
internal sealed class StopRule(StopCheck check, AgentReply agent, ClusterAvailability servers, ClusterTrials trials, bool isFinal)
{
    // An upgrade takes four: promotions, demotions, a transfer, and the demotion of the old leader.
    private const int RoundsMax = 8;

    private RaftConfigurationReply Raft => check.Raft;

    private IEnumerable<ServerId> Remaining => Raft.Servers.Select(static server => server.Id).Where(Remains);

    /// <summary>Returns the verdict.</summary>
    public StopVerdict Decide() => MentionDivergence(CheckCertificates(CheckAvailability()));

    /// <summary>Updates a server that may have restarted with another version or role since the latest health check.</summary>
    public static AutopilotServer WithLatestTags(AutopilotServer server, AgentReply agent) =>
        agent.Members.FirstOrDefault(member => member.Id == server.Id) is { Version.Length: > 0 } latest
            ? server with { Version = latest.Version, Meta = latest.Meta }
            : server;

    // The verdict is about the quorum. But a restart also rebuilds the state, from the snapshot and the log.
    private StopVerdict MentionDivergence(StopVerdict verdict) =>
        check.Health?.Servers.Any(static server => server.Stats.Divergence.IsDetected) == true
            ? verdict with
            {
                Reason = $"{verdict.Reason}; the servers' states differ, and a restart can erase the only correct one, so save "
                    + "them first: raftsim help divergence",
            }
            : verdict;

    // A round trip uses an open connection, but an election and a restart need new ones.
    private StopVerdict CheckCertificates(StopVerdict verdict)
    {
        ServerId[] voters = [.. from server in Raft.Servers where server.Suffrage == Suffrage.Voter select server.Id];
        ServerId[] expired = Array.FindAll(voters, id => servers[id].CertificateProblem.Length > 0);
        int quorum = AutopilotEngine.Quorum(voters.Length);
        if (!expired.Any(Remains) || voters.Except(expired).Count(id => Remains(id) && servers[id].CanCommit) >= quorum)
        {
            return verdict;
        }

        ServerId first = expired.First(Remains);
        string reason = $"{NameOf(first)} cannot open connections, because {servers[first].CertificateProblem}; renewing the "
            + "files repairs that without a restart";
        StopVerdict refusal =
            verdict.IsSafe ? StopVerdict.NotYet(reason) : verdict with { Reason = $"{verdict.Reason}; {reason}" };

        // A server that has restarted with a new certificate cannot rejoin such a majority, so a hook would wait in vain.
        bool isFutile = voters.Length - expired.Length < quorum && !Remaining.Any(id => servers[id].IsStopping);
        return check.IsHook && (verdict.AllowsStop || isFutile) ? new(StopVerdictKind.Warning, refusal.Reason) : refusal;
    }

    private StopVerdict CheckAvailability()
    {
        if (Raft.Index > Raft.Commit)
        {
            // The change may be waiting for the repair of these servers.
            return check.Stopping.All(id => id != agent.Status.Leader && IsOutOfService(id))
                ? StopVerdict.Reconfiguring with { Kind = StopVerdictKind.NoWorse }
                : StopVerdict.Reconfiguring;
        }

        AutopilotState? health = check.Health;
        if (health?.Find(health.Leader) is not { } leader
            || !Raft.Servers.Any(server => server.IsLeader && server.Id == health.Leader))
        {
            return StopVerdict.NotYet("the leader has not checked the servers' health yet");
        }

        RoundPreview preview = new(InputsOf(health, leader), health);
        StopVerdict verdict = CheckQuorum(preview.State);
        if (verdict.AllowsStop)
        {
            return CheckChanges(preview, verdict);
        }

        bool isPermanent = IsTooSmall(preview.State) && !MayLowerQuorum(preview);
        return isPermanent ? verdict with { Kind = StopVerdictKind.TooFewServers } : verdict;
    }

    private bool Remains(ServerId id) => !check.Stopping.Contains(id);

    private StopVerdict CheckQuorum(AutopilotState state)
    {
        ServerId[] lost = [.. state.Voters.Where(id => !Remains(id) && !IsOutOfService(id))];
        bool leaderStays = Remains(state.Leader);
        StopVerdictKind withoutQuorum = leaderStays && lost.Length == 0 ? StopVerdictKind.NoWorse : StopVerdictKind.NotYet;
        if (leaderStays && !servers[state.Leader].CanCommit)
        {
            return new(withoutQuorum, DescribeLeader(state.Leader));
        }

        // A voter with a hung state machine counts only if the lost ones hang, too. Otherwise none could be restarted.
        bool losesStateMachine = lost.Any(id => servers[id].CanApply || !isFinal);
        bool IsUsable(ServerAvailability server) => server.CanCommit && (server.CanApply || !losesStateMachine);
        ServerId[] usable = [.. state.Voters.Where(id => Remains(id) && IsUsable(servers[id]))];
        List<ServerId> connected = leaderStays
            ? [.. usable.Where(id => id == state.Leader || servers.CanElectEachOther(state.Leader, id))]
            : servers.FindElectorate(usable);
        int quorum = AutopilotEngine.Quorum(state.Voters.Count);
        if (connected.Count < quorum)
        {
            IEnumerable<string> causes =
                Remaining.Except(connected).Select(id => $"{NameOf(id)} {WhyNotCounted(id, state, usable)}");
            string reason = string.Join("; ", causes.Order(StringComparer.Ordinal).Prepend(DescribeCount(connected, state)));

            // Without an open connection, a failed trial explains why two servers do not reach each other.
            string? failure = trials.DescribeFailure([.. state.Voters.Where(Remains)], NameOf);
            return new(withoutQuorum, failure is null ? reason : $"{reason}; {failure}");
        }

        if (FindUnfitLeader(state) is { } unfit)
        {
            return new(losesStateMachine ? StopVerdictKind.NotYet : StopVerdictKind.NoWorse, unfit);
        }

        return CheckTrials(state, leaderStays ? connected : [.. usable]);
    }

    // The candidates include a quorum whose open connections work.
    private StopVerdict CheckTrials(AutopilotState state, List<ServerId> candidates)
    {
        List<ServerId> passed = Remains(state.Leader)
            ? ClusterAvailability.FindGroup(candidates.Where(id => trials.HavePassed(state.Leader, id)), trials.HavePassed)
            : ClusterAvailability.FindGroup(
                candidates, (one, other) => servers.CanElectEachOther(one, other) && trials.HavePassed(one, other));
        string count = DescribeCount(passed, state);
        if (passed.Count >= AutopilotEngine.Quorum(state.Voters.Count))
        {
            return new(StopVerdictKind.Safe, count);
        }

        // A hook must not hold up a rollout that brings new certificates.
        string? cause = trials.DescribeFailure(candidates, NameOf) ?? trials.DescribePending(candidates, NameOf);
        return new(check.IsHook ? StopVerdictKind.Warning : StopVerdictKind.NotYet, $"{count}; {cause}");
    }

    private static string DescribeCount(List<ServerId> available, AutopilotState state) => string.Create(
        CultureInfo.InvariantCulture,
        $"{available.Count} of {state.Voters.Count} voters would be available, and the quorum is "
            + $"{AutopilotEngine.Quorum(state.Voters.Count)}");

    // A failure or a stalled disk has lasted for seconds. A missed response alone may be the fault of the link.
    private bool IsOutOfService(ServerId id)
    {
        if (Raft.Servers.All(server => server.Id != id))
        {
            return true;
        }

        bool mayBeBack = servers[id].Responds ? servers[id].HearsFromLeader : MayRespondToOthers(id);
        bool hasFailed = check.Health?.Find(id) is { Server.NodeStatus: NodeStatus.Failed } && !mayBeBack;
        return hasFailed || servers[id].IsDiskStalled;
    }

    private bool MayRespondToOthers(ServerId id) =>
        !isFinal || Remaining.Any(other => servers[other].RoundTripTo(id) is not null);

    private string WhyNotCounted(ServerId id, AutopilotState state, ServerId[] usable)
    {
        if (!state.Voters.Contains(id))
        {
            return "is not a voter";
        }

        if (servers[id].Problem is { } problem)
        {
            return problem;
        }

        ServerId peer = Remains(state.Leader)
            ? state.Leader
            : usable.First(other => other != id && !servers.CanElectEachOther(id, other));
        return servers.AreConnected(id, peer)
            ? $"and {NameOf(peer)} have a link or a disk that is too slow for an election"
            : $"cannot reach {NameOf(peer)}";
    }

    // A quorum does not help a leader that cannot apply commands, and an election does not consider the state machine.
    private string? FindUnfitLeader(AutopilotState state)
    {
        if (Remains(state.Leader))
        {
            return servers[state.Leader].CanApply ? null : DescribeLeader(state.Leader);
        }

        foreach (ServerId id in state.Voters.Where(Remains))
        {
            bool mayBeUnfitLeader = servers[id].Responds ? servers[id].MayLeadWithoutApplying : MayRespondToOthers(id);
            if (mayBeUnfitLeader)
            {
                return $"{NameOf(id)} may become the leader, but {servers[id].Problem}";
            }
        }

        return null;
    }

    private string DescribeLeader(ServerId leader) => $"the leader {NameOf(leader)} {servers[leader].Problem}";

    // Returns the worst of the current verdict and those after each change.
    private StopVerdict CheckChanges(RoundPreview preview, StopVerdict verdict)
    {
        for (int round = 0; round < RoundsMax; round++)
        {
            // Servers become stable at different times, so the promotions that would help may come last.
            foreach (AutopilotAction action in preview.PlanChanges().Actions.OrderBy(IsHelpfulPromotion))
            {
                bool isApplied = verdict.AllowsStop && preview.TryApply(action, out _);
                if (isApplied && CheckQuorum(preview.State) is { IsSafe: false } after)
                {
                    string change = $"{AutopilotDriver.VerbForms(action.Kind).Do} {NameOf(action.Server)}";
                    verdict = after with { Reason = $"autopilot is about to {change}; then {after.Reason}" };
                }
            }
        }

        return verdict;
    }

    private bool IsHelpfulPromotion(AutopilotAction action) =>
        action.Kind == AutopilotActionKind.Promote && Remains(action.Server) && servers[action.Server].IsAvailable;

    // A non-voter may be promoted, a pruned server may return, and a running one may be admitted.
    private bool IsTooSmall(AutopilotState state)
    {
        IEnumerable<ServerId> known = Raft.Servers.Concat(Raft.Absent).Select(static server => server.Id)
            .Concat(from member in agent.Members where member.Status == NodeStatus.Alive select member.Id);
        return state.Voters.Count(Remains) < AutopilotEngine.Quorum(state.Voters.Count)
            && known.Where(Remains).All(id => state.Voters.Contains(id) || state.ReadReplicas.Contains(id));
    }

    // A demotion lowers the quorum, and so does the pruning of a voter, which the others must be able to commit.
    private static bool MayLowerQuorum(RoundPreview preview)
    {
        AutopilotState state = preview.State;
        bool mayPrune = state.Voters.Count > 2 && state.Voters.Any(id => state.Find(id) is { Health.Healthy: false });
        return mayPrune || preview.PlanChanges().Actions.Count > 0;
    }

    private string NameOf(ServerId id)
    {
        string node = Raft.Servers.First(server => server.Id == id).Node;
        return node is not MemberView.Unknown ? node : id.ToString();
    }

    // Returns stats that reproduce the leader's verdict, some of whose inputs it does not send.
    private static ServerStats StatsOf(AutopilotServerState server, AutopilotServerState leader) => server switch
    {
        { Health.Healthy: true } => leader.Stats with { IsDiskStalled = false, ApplyStall = default },
        { Stats.ApplyStall.IsDetected: true } => server.Stats,
        _ => default,
    };

    // A new leader does not wait for the stabilization time, so every healthy server counts as stable.
    private AutopilotInputs InputsOf(AutopilotState state, AutopilotServerState leader) => new()
    {
        Now = new(state.Servers.Max(static server => server.Health.StableSince.UnixNanos)),
        FirstStateTime = state.FirstStateTime,
        Config = check.Settings with { ServerStabilizationTime = Duration.Zero },
        RaftServers =
        [
            .. Raft.Servers.Select(static server => new RaftServer(
                server.Id, server.Address, server.Suffrage == Suffrage.Voter ? RaftSuffrage.Voter : RaftSuffrage.NonVoter)),
        ],
        KnownServers = [.. state.Servers.Select(server => WithLatestTags(server.Server, agent))],
        FetchedStats = [.. state.Servers.Select(server => KeyValuePair.Create(server.Server.Id, StatsOf(server, leader)))],
        Upgrade = UpgradeVoters.Read(agent.Status.Configuration.Upgrade, agent.Status.Configuration.VoterCount),
        Leader = state.Leader,
        IsLeader = true,
        LastIndex = leader.Stats.LastIndex,
        LastTerm = leader.Stats.LastTerm,
    };
}
