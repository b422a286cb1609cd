using RaftSim.Client;

namespace RaftSim.Cli.Api;

/// <summary>
/// One server's responses about its cluster. A part is null or empty if it was not requested, or if its request was denied,
/// failed or timed out.
/// </summary>
internal sealed record ClusterResponses
{
    /// <summary>The Raft address of the leader according to the queried server's local state; empty for none.</summary>
    public string KnownLeader { get; init; } = "";

    /// <summary>The Raft address of the leader; empty if no leader responded.</summary>
    public string Leader { get; init; } = "";

    /// <summary>The Raft addresses in the configuration. Reading them needs no token.</summary>
    public IReadOnlyList<string>? Peers { get; init; }

    /// <summary>The queried server's copy of the Raft configuration.</summary>
    public RaftConfiguration? Raft { get; init; }

    /// <summary>The members that the queried server knows.</summary>
    public AgentMembers? Members { get; init; }

    /// <summary>The members of all regions; none without a member list.</summary>
    public IReadOnlyList<ClusterMember> AllMembers => Members?.Members ?? [];

    /// <summary>Why the queried server cannot check tokens, and the remedy; null unless only an operator can help.</summary>
    public string? NoLeaderCause { get; init; }

    /// <summary>The autopilot settings.</summary>
    public AutopilotConfiguration? Settings { get; init; }

    /// <summary>The autopilot settings as the server wrote them, without rounded durations or defaults.</summary>
    public JsonFields RawSettings { get; init; } = JsonFields.None;

    /// <summary>The leader's health report.</summary>
    public ClusterHealth? Health { get; init; }

    /// <summary>The followers' liveness, inferred from successive health reports.</summary>
    public LivenessProbe Liveness { get; init; } = LivenessProbe.None;

    /// <summary>The time of the health report, by the clock of the queried server.</summary>
    public DateTimeOffset? Date { get; init; }

    /// <summary>The queried server's description of itself, which may be missing.</summary>
    public JsonFields Self { get; init; } = JsonFields.None;

    /// <summary>The HTTP status of the /v1/agent/self response.</summary>
    public int SelfStatus { get; init; }

    /// <summary>Whether no leader responded, so that the data comes from stale reads on the queried server.</summary>
    public bool IsStale { get; init; }

    /// <summary>Autopilot's explanation, which Nomad does not have.</summary>
    public JsonFields? Explanation { get; init; }

    /// <summary>The consensus engine of the queried server, which Nomad does not report.</summary>
    public string? Engine => Self["config"]["RaftSim"][nameof(Engine)].Text is [_, ..] engine ? engine : null;

    /// <summary>The permission that the token lacks for the most useful request; null if it was not denied.</summary>
    public string? MissingPermission { get; init; }

    /// <summary>Whether the server could not check the token, because it has had no leader since its start.</summary>
    public bool IsTokenUnchecked { get; init; }

    /// <summary>The description of a timeout that has left a part missing; null if no request timed out.</summary>
    public string? TimeoutProblem { get; init; }

    /// <summary>Joins each server of the Raft configuration with its entries in the member list and the health report.</summary>
    public ObservedPeer[] JoinPeers()
    {
        // The health report is a few seconds stale, so it supplies the list of servers only as a last resort.
        IEnumerable<RaftPeer> reported = Health?.Servers.Select(static one => one.Peer) ?? [];
        IEnumerable<RaftPeer> peers = Raft?.Servers ?? Peers?.Select(PeerAt) ?? reported;
        return [.. peers.Select(Join)];

        RaftPeer PeerAt(string address) => reported.FirstOrDefault(one => one.Address.Equals(address, StringComparison.Ordinal))
            ?? new(Id: "", Name: "", address, IsLeader: false, IsVoter: false);
    }

    private ObservedPeer Join(RaftPeer peer)
    {
        ClusterMember? member = AllMembers.FirstOrDefault(one => IsSameServer(peer, one));
        string id = member?.Tag("id") is { Length: > 0 } memberId ? memberId : peer.Id;
        return new(peer, new(id, member?.Name ?? peer.Name, peer.Address, member?.Tag("region") ?? ""), member, Health?.Of(id));
    }

    // The name counts only without an id, because a member of the same name and another id has replaced the server.
    private static bool IsSameServer(RaftPeer peer, ClusterMember member) => member.Tag("id") switch
    {
        _ when peer.Id is "" => KnownServers.LabelOf(member).HasAddress(peer.Address),
        "" => member.Name.Equals(peer.Name, StringComparison.Ordinal),
        string id => id.Equals(peer.Id, StringComparison.Ordinal),
    };
}
