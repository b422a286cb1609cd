using RaftSim.Autopilot;
using RaftSim.Cli.Api;
using RaftSim.Client;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Cli.Commands.Status;

/// <summary>Derives each server's role and health from the responses, any of which may be missing.</summary>
internal sealed class StatusServerClassifier(ClusterResponses responses)
{
    private readonly IReadOnlyList<PeerHealth> _health = responses.Health?.Servers ?? [];

    /// <summary>Returns the servers: failing ones, then those outside the configuration, the leader, and the rest.</summary>
    public StatusServer[] List()
    {
        // A removed server may never receive the configuration without it.
        bool isRemoved = responses.OwnReasonKind is "removed";
        ObservedPeer[] peers = [.. responses.JoinPeers().Where(peer => !(isRemoved && IsQueried(peer.Member)))];

        // Nomad lists the members of all regions.
        string region = peers.Select(static peer => peer.Label.Region)
            .FirstOrDefault(static region => region.Length > 0, responses.Members?.ServerRegion ?? "");
        IEnumerable<ClusterMember> nonPeers = responses.AllMembers
            .Where(member => member.Tag("region").Equals(region, StringComparison.Ordinal) && !IsPeer(member, peers));
        StatusServer[] all = [.. peers.Select(Describe), .. nonPeers.Select(DescribeNonPeer)];
        ServerLabel[] labels = [.. all.Select(static server => server.Label)];
        return
        [
            .. all.Select(server => server with { Name = NameOf(server.Label, labels) })
                .OrderByDescending(static server => (server.IsDown, server.IsFailing, !server.IsPeer, server.Role is "leader"))
                .ThenBy(static server => server.Name.TrimEnd("0123456789".ToCharArray()), StringComparer.Ordinal)
                .ThenBy(static server => server.Name.Length).ThenBy(static server => server.Name, StringComparer.Ordinal),
        ];
    }

    // An address cannot tell a wiped server from its predecessor, so both keep their name.
    private static string NameOf(ServerLabel server, ServerLabel[] all) =>
        ServerSelector.HasUniqueName(server, all.Where(other => other == server || !other.HasAddress(server.Address)))
            ? server.Name
            : server.Address;

    private static bool IsPeer(ClusterMember member, ObservedPeer[] peers) =>
        peers.Any(peer => peer.Member == member || peer.Label.Id.Equals(member.Tag("id"), StringComparison.Ordinal));

    private StatusServer DescribeNonPeer(ClusterMember member)
    {
        ServerLabel label = KnownServers.LabelOf(member);
        bool isRefused = IsQueried(member) ? responses.OwnReasonKind is "removed" or "refused" : responses.Refuses(label);
        string running = isRefused ? "refused" : "joining";
        return new(label, "none", member.Status is "alive" ? running : "removed")
        {
            Version = member.Tag("build"),
            CodeVersion = member.CodeVersion,
        };
    }

    private bool IsQueried(ClusterMember? member) => responses.Members is { } list
        && string.Equals(member?.Name, $"{list.ServerName}.{list.ServerRegion}", StringComparison.Ordinal);

    private StatusServer Describe(ObservedPeer observed)
    {
        (RaftPeer peer, ServerLabel label, ClusterMember? member, PeerHealth? health) = observed;
        bool isReplica = ServerTraits.MarksReadReplica(member?.Tag(ServerTraits.NonVoterTag))
            || responses.Health?.Json["ReadReplicas"].Strings.Contains(label.Id) == true;
        string role = peer switch
        {
            _ when label.HasAddress(responses.Leader) => "leader",
            { Id: "" } => "unknown",
            { IsVoter: true } => "voter",
            _ => isReplica ? "replica" : "non-voter",
        };

        // A server that has never reported has no term.
        PeerHealth? stats = health is { LastTerm: > 0 } ? health : null;
        PeerHealth? leader = _health.FirstOrDefault(static one => one.Peer.IsLeader);
        Int128? lag = leader is null || stats is null ? null : (Int128)leader.LastIndex - stats.LastIndex;
        StatusServer server = new(label, role, "")
        {
            Version = member?.Tag("build") is { Length: > 0 } build ? build : health?.Version ?? "",
            CodeVersion = member?.CodeVersion,
            Zone = responses.Settings is { EnableRedundancyZones: false } ? "" : member?.Tag(ServerTraits.ZoneTag) ?? "",
            UpgradeVersion =
                responses.Settings is { EnableCustomUpgrades: false } ? "" : member?.Tag(ServerTraits.VersionTag) ?? "",
            NonVoterReason = responses.ExplanationOf(label.Id)["NonVoterReason"].Text,
            Lag = lag is { } entries ? (long)Int128.Clamp(entries, 0, long.MaxValue) : null,
            LastContact = stats?.LastContact,
            Divergence = health?.Divergence ?? "",
            HasLaterRecovery = leader is { LastTerm: > 0 } && stats is not null
                && RecoveryTerms.SpansRecovery(new(leader.LastTerm), new(stats.LastTerm)),
        };
        server = server with { Health = HealthOf(server, health, member?.Status) };

        // Nomad, and releases up to 0.4.0, report a stale last contact for a server that is down.
        return server.IsDown ? server with { LastContact = null } : server;
    }

    private string HealthOf(StatusServer server, PeerHealth? health, string? localStatus)
    {
        // The leader's view takes precedence, because the queried server may be the one with the bad connection.
        string? status = health?.Status ?? localStatus;
        bool isContactOverdue = health?.LastContact > responses.Settings?.LastContactThreshold;
        bool isLagging = server.Lag is { } lag && responses.Settings is { } settings && (ulong)lag > settings.MaxTrailingLogs;
        return (status, health?.IsHealthy) switch
        {
            ("failed" or "leaving" or "left", _) when responses.Leader.Length == 0 => "unreachable",

            // A server that has lost its data is alive under its old id, if that id is a setting.
            _ when responses.Leader.Length == 0 && responses.Refuses(server.Label) => "unreachable",
            ("failed", _) => "failed",
            ("leaving" or "left" or "none", _) => "left",
            (_, not null) when responses.PendingSkip?["Waiting"].Strings.Contains(server.Label.Id) == true => "awaits-skip",
            _ when server.Divergence.Length > 0 => "diverged",
            (_, true) => "healthy",
            (_, false) when server.LastContact is null || isContactOverdue => "no-contact",
            (_, false) => isLagging ? "lagging" : "unhealthy",
            _ when _health.Count > 0 => "unchecked",
            _ => status is "alive" ? "alive" : "unknown",
        };
    }
}
