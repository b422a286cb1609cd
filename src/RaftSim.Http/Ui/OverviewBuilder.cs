using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Http.Bodies;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Http.Ui;

/// <summary>Builds the web UI's view from the polled server's local state and the latest leader report, however stale.</summary>
internal static class OverviewBuilder
{
    /// <summary>Completes a view that so far identifies only the polled server and the time.</summary>
    /// <param name="view">The view.</param>
    /// <param name="agent">The polled server's latest reply about itself.</param>
    /// <param name="report">The latest leader report.</param>
    /// <param name="settings">The polled server's copy of the autopilot settings.</param>
    public static ClusterOverview Fill(
        ClusterOverview view, AgentReply? agent, LeaderReport? report, AutopilotConfigReply? settings)
    {
        if (agent is null)
        {
            return view;
        }

        RaftStatus status = agent.Status;
        view = view with
        {
            Id = status.Self.ToString(),
            Engine = agent.Setup?.Engine ?? "",
            Leader = view.NoLeaderSince is null ? status.Leader.ToString() : "",
            Term = (long)status.Term.Value,
            Applied = status.Applied.Value,
            Settings = settings is null ? null : SettingsOf(settings),
            Servers =
                [.. status.Configuration.Servers.ToArray().Select(server => ServerOf(server, agent, report, settings?.Config))
                .OrderBy(static server => server.Name, StringComparer.Ordinal)],
        };
        view = view with { Reasons = [.. ReasonsOf(agent, view.Servers)] };
        return report is null ? view : view with
        {
            KnownAt = report.ReceivedAt,
            Healthy = report.Healthy,
            FailureTolerance = report.FailureTolerance,
            OptimisticFailureTolerance = report.State.OptimisticFailureTolerance,
            Problem = report.Explanation.Problem,
            Zones = [.. report.State.RedundancyZones.Select(static zone => new ZoneView(zone.Name, zone.FailureTolerance))],
            Upgrade = report.State.Upgrade is { } upgrade ? UpgradeOf(upgrade) : null,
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

    private static IEnumerable<ReasonView> ReasonsOf(AgentReply agent, IReadOnlyList<ServerOverview> servers)
    {
        foreach (MembershipReason reason in agent.Reasons)
        {
            yield return new(reason.Kind.ToString(), reason.Message, reason.Remedy);
        }

        if (agent.PendingSkip is { } skip)
        {
            yield return new("Skip", skip.Message, skip.Remedy);
        }

        string[] differences = [.. servers.Where(static one => one.Divergence.Length > 0)
            .Select(static one => $"{one.Name} has diverged: {one.Divergence}")];
        if (differences.Length > 0)
        {
            yield return new("Divergence", string.Join(". ", differences), DataRemedies.ForDivergence);
        }
    }

    private static ServerOverview ServerOf(
        ConfiguredServer server, AgentReply agent, LeaderReport? report, AutopilotConfig? settings)
    {
        ServerId id = server.Id;
        AgentMember? member = agent.Members.FirstOrDefault(member => member.Id == id);
        AutopilotServerState? state = report?.State.Find(id);
        ServerExplanation? explanation = report?.Explanation.Servers.FirstOrDefault(explained => explained.Id == id);
        ServerOverview view = new()
        {
            Id = id.ToString(),
            Name = NameOf(member?.Node ?? "", agent, id),
            Address = server.Address.ToString(),
            Votes = server.Suffrage == Suffrage.Voter,
            Answers = member?.Status == NodeStatus.Alive,
            AwaitsSkip = agent.PendingSkip?.Waiting.Contains(id) == true,
            Version = member?.Version ?? "",
            CodeVersion = member?.CodeVersion,
        };
        if (state is not null)
        {
            view = view with
            {
                Zone = settings is null ? "" : ServerTraits.ZoneOf(state.Server, settings),
                Cause = settings is null ? "" : CauseOf(state, report!.State, settings),
                Divergence = state.Stats.Divergence is { IsDetected: true } divergence ? divergence.Text : "",
                IsReadReplica = ServerTraits.IsReadReplica(state.Server),
                Version = settings is null ? state.Server.Version : ServerTraits.VersionTextOf(state.Server, settings),

                // The stats are all zero for a server that has not reported to this leader yet.
                Contact = state.Stats == default ? null : (state.PublishedStats ?? state.Stats).LastContact.Nanos / 1e6,
                LastIndex = state.Stats == default ? null : state.Stats.LastIndex.Value,
            };
        }

        return explanation is null ? view : view with
        {
            Healthy = explanation.Health.Healthy,
            Since = report!.ToLocalTime(explanation.Health.StableSince),
            Reason = explanation.HealthReason,
            Outlook = explanation.Outlook,
        };
    }

    private static string CauseOf(AutopilotServerState server, AutopilotState cluster, AutopilotConfig settings) =>
        cluster.Find(cluster.Leader)?.Stats is { } leaderStats
            ? AutopilotEngine.CheckHealth(
                server.Server.NodeStatus, server.Stats, leaderStats.LastTerm, leaderStats.LastIndex, settings)
                .ToString()
            : "";

    // Strips the polled server's region as a suffix, because the name itself may contain dots.
    private static string NameOf(string node, AgentReply agent, ServerId id)
    {
        string region = "." + agent.Members.FirstOrDefault(member => member.Id == agent.Status.Self)?.Region;
        if (node.Length == 0 || node.StartsWith('('))
        {
            return id.ToString();
        }

        return node.EndsWith(region, StringComparison.Ordinal) ? node[..^region.Length] : node;
    }

    private static UpgradeView UpgradeOf(UpgradeInfo upgrade) => new(
        AutopilotUpgradeBody.StatusOf(upgrade.Status),
        upgrade.TargetVersion,
        Ids(upgrade.Target.Voters),
        Ids([.. upgrade.Target.NonVoters, .. upgrade.Target.ReadReplicas]),
        Ids(upgrade.Other.Voters),
        Ids([.. upgrade.Other.NonVoters, .. upgrade.Other.ReadReplicas]));

    private static string[] Ids(IReadOnlyList<ServerId> servers) => [.. servers.Select(static server => server.ToString())];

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
