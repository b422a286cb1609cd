using RaftSim.Autopilot;
using RaftSim.Cli.Api;
using RaftSim.Client;
using RaftSim.Http.Bodies;
using RaftSim.Http.Verdict;
using RaftSim.Server;

namespace RaftSim.Cli.Commands.Status;

/// <summary>Translates the responses of a RaftSim or Nomad server, any of which may be missing, for the verdict.</summary>
internal static class StatusFacts
{
    /// <summary>Returns what the responses say.</summary>
    public static ClusterFacts Of(ClusterResponses responses)
    {
        JsonFields explanation = responses.Explanation ?? JsonFields.None;

        // Without node:read, only the explanation has the skip.
        JsonFields skip = responses.Members?.PendingSkip ?? explanation[nameof(PendingSkip)];
        return new()
        {
            QueriedServer = responses.Members?.ServerName ?? "",
            Engine = responses.Engine,
            KnownLeader = responses.KnownLeader,
            Leader = responses.Leader,
            IsLeaderNew = responses.Health is { Servers.Count: 0 },
            HasEmptyConfiguration = responses.Peers is [],
            Servers = ServersOf(responses),
            Reasons = [.. (responses.Members?.Reasons ?? []).Select(static one => ReasonOf(one, KindOf(one["Kind"].Text)))],
            RemovedServers = explanation["RemovedServers"].List(static one => ReasonOf(one, MembershipReasonKind.Stranger)),
            PendingSkip = skip.Exists ? new(IdsOf(skip["Waiting"]), skip["Message"].Text, skip["Remedy"].Text) : null,
            Settings = responses.Settings is { } settings ? SettingsOf(settings) : null,
            HasExplanation = responses.Explanation is not null,
            Problem = explanation["Problem"].Text,
            Notes = explanation["Notes"].Strings,
            Upgrade = responses.Health is { } health ? UpgradeOf(health.Json["Upgrade"]) : null,
            NoLeaderCause = responses.NoLeaderCause,
            MissingPermission = responses.MissingPermission,
            IsTokenUnchecked = responses.IsTokenUnchecked,
        };
    }

    private static ServerFacts[] ServersOf(ClusterResponses responses)
    {
        ObservedPeer[] peers = responses.JoinPeers();

        // Nomad lists the members of all regions.
        string region = peers.Select(static peer => peer.Label.Region)
            .FirstOrDefault(static region => region.Length > 0, responses.Members?.ServerRegion ?? "");
        IEnumerable<ClusterMember> others = responses.AllMembers
            .Where(member => member.Tag("region").Equals(region, StringComparison.Ordinal) && !IsPeer(member, peers));
        return
        [
            .. peers.Select(peer => PeerOf(peer, responses)),
            .. others.Select(member => MemberOf(KnownServers.LabelOf(member), member, responses)),
        ];
    }

    private static bool IsPeer(ClusterMember member, ObservedPeer[] peers) =>
        peers.Any(peer => peer.Member == member || peer.Label.Id.Equals(member.Tag("id"), StringComparison.Ordinal));

    private static ServerFacts MemberOf(ServerLabel label, ClusterMember? member, ClusterResponses responses) => new(label)
    {
        IsQueried = responses.Members is { } list
            && string.Equals(member?.Name, $"{list.ServerName}.{list.ServerRegion}", StringComparison.Ordinal),
        IsReadReplica = ServerTraits.MarksReadReplica(member?.Tag(ServerTraits.NonVoterTag)),
        MemberStatus = member?.Status,
        Version = member?.Tag("build") ?? "",
        CodeVersion = member?.CodeVersion,
        Zone = member?.Tag(ServerTraits.ZoneTag) ?? "",
        UpgradeVersion = member?.Tag(ServerTraits.VersionTag) ?? "",
    };

    // The health report replaces the member list for a token without node:read.
    private static ServerFacts PeerOf(ObservedPeer observed, ClusterResponses responses)
    {
        (RaftPeer peer, ServerLabel label, ClusterMember? member, PeerHealth? health) = observed;
        ServerFacts server = MemberOf(label, member, responses);
        JsonFields report = responses.Health?.Json ?? JsonFields.None;
        JsonFields zones = report["RedundancyZones"];
        JsonFields explained = responses.Explanation?["Servers"].Items
            .FirstOrDefault(one => one["ID"].Text.Equals(label.Id, StringComparison.Ordinal)) ?? JsonFields.None;
        return server with
        {
            IsPeer = true,
            IsVoter = peer.Id is "" ? null : peer.IsVoter,
            IsReadReplica = server.IsReadReplica || report["ReadReplicas"].Strings.Contains(label.Id),
            Health = health is null ? null : HealthOf(health),
            Version = server.Version.Length > 0 ? server.Version : health?.Version ?? "",
            Zone = zones.ToMap().Keys.FirstOrDefault(zone => zones[zone]["Servers"].Strings.Contains(label.Id), server.Zone),
            Outlook = explained["Outlook"].Text,
            NonVoterReason = explained["NonVoterReason"].Text,
        };
    }

    private static ReportedHealth HealthOf(PeerHealth health) => new(health.IsHealthy, health.Status)
    {
        IsLeader = health.Peer.IsLeader,
        LastContact = health.LastContact,
        LastTerm = health.LastTerm,
        LastIndex = health.LastIndex,
        Divergence = health.Divergence,
        ApplyStall = health.ApplyStall,
    };

    private static MembershipReason ReasonOf(JsonFields reason, MembershipReasonKind kind) =>
        new(kind, new(reason["Address"].Text), reason["Message"].Text, reason["Remedy"].Text);

    // A kind of a later release is shown, but does not change the verdict.
    private static MembershipReasonKind KindOf(string text) =>
        Enum.TryParse(text, ignoreCase: true, out MembershipReasonKind kind) ? kind : MembershipReasonKind.Waiting;

    private static UpgradeInfo UpgradeOf(JsonFields upgrade)
    {
        return new()
        {
            Status = Enum.GetValues<UpgradeStatus>().FirstOrDefault(
                status => AutopilotUpgradeBody.StatusOf(status).Equals(upgrade["Status"].Text, StringComparison.Ordinal)),
            TargetVersion = upgrade["TargetVersion"].Text,
            Target = SideOf("TargetVersion"),
            Other = SideOf("OtherVersion"),
        };

        UpgradeSide SideOf(string side) =>
            new(IdsOf(upgrade[$"{side}Voters"]), IdsOf(upgrade[$"{side}NonVoters"]), IdsOf(upgrade[$"{side}ReadReplicas"]));
    }

    private static ServerId[] IdsOf(JsonFields ids) => ids.List(static id => new ServerId(id.Text));

    private static AutopilotConfig SettingsOf(AutopilotConfiguration settings) => new()
    {
        CleanupDeadServers = settings.CleanupDeadServers,
        LastContactThreshold = settings.LastContactThreshold,
        MaxTrailingLogs = settings.MaxTrailingLogs,
        MinQuorum = settings.MinQuorum,
        ServerStabilizationTime = settings.ServerStabilizationTime,
        EnableRedundancyZones = settings.EnableRedundancyZones,
        DisableUpgradeMigration = settings.DisableUpgradeMigration,
        EnableCustomUpgrades = settings.EnableCustomUpgrades,
    };
}
