using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Http.Verdict;

/// <summary>Derives each server's role and health from the facts, any of which may be missing.</summary>
internal sealed class StatusServerClassifier(ClusterFacts facts)
{
    private readonly ReportedHealth[] _health = [.. facts.Servers.Select(static one => one.Health).OfType<ReportedHealth>()];
    private readonly bool _isRemoved = facts.OwnReasonKind is MembershipReasonKind.Removed;

    /// <summary>Returns the servers: failing ones, then those outside the configuration, the leader, and the rest.</summary>
    public StatusServer[] List()
    {
        // A removed server may never receive the configuration without it.
        StatusServer[] all =
            [.. facts.Servers.Select(one => one.IsPeer && !(_isRemoved && one.IsQueried) ? Describe(one) : DescribeNonPeer(one))];
        ServerLabel[] labels = [.. all.Select(static server => server.Label)];
        return
        [
            .. all.Select(server => server with { Name = NameOf(server.Label, labels) })
                .OrderByDescending(static server =>
                    (server.IsDown, server.IsFailing, !server.IsPeer, server.Role is StatusRole.Leader))
                .ThenBy(static server => server.Name.TrimEnd("0123456789".ToCharArray()), StringComparer.Ordinal)
                .ThenBy(static server => server.Name.Length).ThenBy(static server => server.Name, StringComparer.Ordinal),
        ];
    }

    // An address cannot tell a wiped server from its predecessor, so both keep their name.
    private static string NameOf(ServerLabel server, ServerLabel[] all) =>
        ServerSelector.HasUniqueName(server, all.Where(other => other == server || !other.HasAddress(server.Address)))
            ? server.Name
            : server.Address;

    private StatusServer DescribeNonPeer(ServerFacts member)
    {
        bool isRefused = member.IsQueried
            ? facts.OwnReasonKind is MembershipReasonKind.Removed or MembershipReasonKind.Refused
            : facts.Refuses(member.Label);
        StatusHealth running = isRefused ? StatusHealth.Refused : StatusHealth.Joining;
        return new(member.Label, StatusRole.None, member.MemberStatus is "alive" ? running : StatusHealth.Removed)
        {
            Version = member.Version,
            CodeVersion = member.CodeVersion,
        };
    }

    private StatusServer Describe(ServerFacts peer)
    {
        StatusRole role = peer.IsVoter switch
        {
            _ when peer.Label.HasAddress(facts.Leader) => StatusRole.Leader,
            null => StatusRole.Unknown,
            true => StatusRole.Voter,
            false => peer.IsReadReplica ? StatusRole.Replica : StatusRole.NonVoter,
        };

        // A server that has never reported has no term.
        ReportedHealth? stats = peer.Health is { LastTerm: > 0 } ? peer.Health : null;
        ReportedHealth? leader = _health.FirstOrDefault(static one => one.IsLeader);
        Int128? lag = leader is null || stats is null ? null : (Int128)leader.LastIndex - stats.LastIndex;
        StatusServer server = new(peer.Label, role, StatusHealth.Unknown)
        {
            Version = peer.Version,
            CodeVersion = peer.CodeVersion,
            Zone = facts.Settings is { EnableRedundancyZones: false } ? "" : peer.Zone,
            UpgradeVersion = facts.Settings is { EnableCustomUpgrades: false } ? "" : peer.UpgradeVersion,
            Outlook = peer.Outlook,
            NonVoterReason = peer.NonVoterReason,
            Lag = lag is { } entries ? (long)Int128.Clamp(entries, 0, long.MaxValue) : null,
            LastContact = stats?.LastContact,
            Divergence = peer.Health?.Divergence ?? "",
            ApplyStall = peer.Health?.ApplyStall ?? "",
            HasLaterRecovery = leader is { LastTerm: > 0 } && stats is not null
                && RecoveryTerms.SpansRecovery(new(leader.LastTerm), new(stats.LastTerm)),
        };
        server = server with { Health = HealthOf(server, peer.Health, peer.MemberStatus) };

        // Nomad reports a stale last contact for a server that is down.
        return server.IsDown ? server with { LastContact = null } : server;
    }

    private StatusHealth HealthOf(StatusServer server, ReportedHealth? health, string? localStatus)
    {
        // The leader's view takes precedence, because the queried server may be the one with the bad connection.
        string? status = health?.Status ?? localStatus;
        bool isContactOverdue = health?.LastContact > facts.Settings?.LastContactThreshold;
        bool isLagging = server.Lag is { } lag && facts.Settings is { } settings && (ulong)lag > settings.MaxTrailingLogs;
        return (status, health?.IsHealthy) switch
        {
            // The members do not talk to a removed server.
            _ when _isRemoved => StatusHealth.Unknown,
            ("failed" or "leaving" or "left", _) when facts.Leader.Length == 0 => StatusHealth.Unreachable,

            // A server that has lost its data is alive under its old id, if that id is a setting.
            _ when facts.Leader.Length == 0 && facts.Refuses(server.Label) => StatusHealth.Unreachable,
            ("failed", _) => StatusHealth.Failed,
            ("leaving" or "left" or "none", _) => StatusHealth.Left,
            (_, not null) when facts.PendingSkip?.Waiting.Contains(new(server.Label.Id)) == true => StatusHealth.AwaitsSkip,
            _ when server.Divergence.Length > 0 => StatusHealth.Diverged,
            (_, true) => StatusHealth.Healthy,
            (_, false) when server.ApplyStall.Length > 0 => StatusHealth.CannotApply,
            (_, false) when server.LastContact is null || isContactOverdue => StatusHealth.NoContact,
            (_, false) => isLagging ? StatusHealth.Lagging : StatusHealth.Unhealthy,
            _ when _health.Length > 0 => StatusHealth.Unchecked,
            _ => status is "alive" ? StatusHealth.Alive : StatusHealth.Unknown,
        };
    }
}
