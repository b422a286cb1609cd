using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Http.Verdict;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Ui;

/// <summary>Builds the web UI's view from the verdict, the polled server's local state and the latest leader report.</summary>
internal static class OverviewBuilder
{
    /// <summary>Completes a view that so far has only what the poller knows by itself.</summary>
    /// <param name="view">The view.</param>
    /// <param name="agent">The polled server's latest reply about itself.</param>
    /// <param name="report">The latest leader report.</param>
    /// <param name="settings">The polled server's copy of the autopilot settings.</param>
    /// <param name="halted">The servers of a local cluster that are known not to run, by name.</param>
    public static ClusterOverview Fill(
        ClusterOverview view, AgentReply agent, LeaderReport? report, AutopilotConfigReply? settings,
        IReadOnlyDictionary<string, LocalServerState> halted)
    {
        PolledFacts polled = new(view, agent, report, halted);

        // Only the browser knows at which URL it reaches this server, so the page fills that in.
        ClusterStatus status = new(polled.ToFacts(settings?.Config)) { AddressOption = " -address=URL" };
        AutopilotState? state = polled.Report?.State;
        RaftStatus raft = agent.Status;
        return view with
        {
            Id = raft.Self.ToString(),
            Engine = status.Facts.Engine ?? "",
            Halt = halted.GetValueOrDefault(view.Server, LocalServerState.Running) switch
            {
                LocalServerState.Stopped => "stopped",
                LocalServerState.Paused => "paused",
                LocalServerState.CutOff => "cut off",
                _ => "",
            },
            Leader = status.Leader is null ? "" : raft.Leader.ToString(),
            Term = (long)raft.Term.Value,
            Applied = raft.Applied.Value,
            KnownAt = report?.ReceivedAt,
            Verdict = view.Silence is "" ? VerdictOf(status) : null,
            IsRemoved = status.Facts.OwnReasonKind is MembershipReasonKind.Removed,
            IsReported = status.HasHealthReport,
            FailureTolerance = status.FailureTolerance,
            OptimisticFailureTolerance = state?.OptimisticFailureTolerance ?? 0,
            Commits = state is null ? null : view.Commits,
            Servers = [.. status.Peers.Select(server => ServerOf(server, status, polled, report))],
            Zones = [.. (state?.RedundancyZones ?? []).Select(static zone => new ZoneView(zone.Name, zone.FailureTolerance))],
            Upgrade = new UpgradeProgress(status).Summary is { } upgrade
                ? new(upgrade, state?.Upgrade?.Target.Voters.Count ?? 0, state?.Upgrade?.Other.Voters.Count ?? 0)
                : null,
            Settings = settings is null ? null : SettingsOf(settings),
        };
    }

    /// <summary>Returns the commit statistics, unless their window is too short to compute a rate.</summary>
    public static CommitsView? CommitsOf(CommitStats? commits) => commits switch
    {
        null or { Window.Nanos: < 1_000_000_000 } => null,
        { Count: <= 0 } => new(commits.Window.Nanos / 1e6, 0, null, null),
        _ => new(commits.Window.Nanos / 1e6, commits.Count, commits.TotalLatency.Nanos / 1e6 / commits.Count,
            commits.MaxLatency.Nanos / 1e6),
    };

    private static VerdictView VerdictOf(ClusterStatus status) => new(
        StatusAdvice.UrgencyOf(status).ToString(),
        status.Summary,
        status.VoterSummary,
        [.. status.Reasons],
        [
            .. AutopilotPlans.Of(status).Where(static plan => plan is not ServerExplanation.NothingToDo),
            .. AutopilotPlans.NotesOf(status),
        ],
        [.. StatusAdvice.For(status)],
        [.. StatusAdvice.PrecautionsFor(status)],
        [.. MembershipCosts.OfJoin(status)]);

    private static ServerOverview ServerOf(StatusServer server, ClusterStatus status, PolledFacts polled, LeaderReport? latest)
    {
        ServerId id = new(server.Label.Id);
        ServerExplanation? explanation = polled.ExplanationOf(id);

        // Autopilot calls a server healthy that was just halted, or that waits for a skip.
        bool isConfirmed = explanation?.Health.Healthy == !server.IsFailing;
        return new()
        {
            Id = server.Label.Id,
            Name = server.Name,
            Address = server.Label.Address,
            Votes = server.IsVoter,
            Answers = status.IsAlive(server),
            Health = server.Health.ToWord(),
            IsFailing = server.IsFailing,
            Since = isConfirmed ? polled.Report!.ToLocalTime(explanation!.Health.StableSince) : null,
            Reason = polled.HaltOf(server.Label) ?? (isConfirmed ? explanation!.HealthReason : ""),
            Outlook = server.Outlook is ServerExplanation.NothingToDo ? "" : server.Outlook,
            NonVoterReason = server.NonVoterReason,
            RemovalObstacle = MembershipCosts.ObstacleToRemoval(status, server),
            RemovalCosts = [.. MembershipCosts.OfRemoval(status, server)],
            TransferObstacle = MembershipCosts.ObstacleToTransfer(status, server),
            TransferCosts = [.. MembershipCosts.OfTransfer(status, server)],
            Zone = server.Zone,
            IsReadReplica = server.Role is StatusRole.Replica,
            Version = server.Version,
            UpgradeVersion = server.UpgradeVersion,
            CodeVersion = server.CodeVersion,
            Contact = server.LastContact?.Nanos / 1e6,

            // The stats are all zero for a server that has not reported to this leader yet.
            LastIndex = latest?.State.Find(id)?.Stats is { } stats && stats != default ? stats.LastIndex.Value : null,
        };
    }

    private static SettingsView SettingsOf(AutopilotConfigReply reply) => new()
    {
        CleanupDeadServers = reply.Config.CleanupDeadServers,
        LastContactThreshold = reply.Config.LastContactThreshold.ToString(),
        MaxTrailingLogs = reply.Config.MaxTrailingLogs.ToString(CultureInfo.InvariantCulture),
        MinQuorum = reply.Config.MinQuorum.ToString(CultureInfo.InvariantCulture),
        ServerStabilizationTime = reply.Config.ServerStabilizationTime.ToString(),
        EnableRedundancyZones = reply.Config.EnableRedundancyZones,
        DisableUpgradeMigration = reply.Config.DisableUpgradeMigration,
        EnableCustomUpgrades = reply.Config.EnableCustomUpgrades,
        ModifyIndex = reply.ModifyIndex.Value + reply.RestoreIndexOffset,
    };
}
