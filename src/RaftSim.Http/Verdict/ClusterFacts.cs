using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Http.Verdict;

/// <summary>
/// What one server, the queried server, knows about its cluster: the input of <see cref="ClusterStatus"/>. A part is null or
/// empty if it could not be read, or if the server is one of Nomad or of an earlier release that lacks it.
/// </summary>
internal sealed record ClusterFacts
{
    /// <summary>The name of the queried server; empty if it is not known.</summary>
    public string QueriedServer { get; init; } = "";

    /// <summary>Its consensus engine.</summary>
    public string? Engine { get; init; }

    /// <summary>The Raft address of the leader according to the queried server's local state; empty for none.</summary>
    public string KnownLeader { get; init; } = "";

    /// <summary>The Raft address of the leader; empty if no leader responded.</summary>
    public string Leader { get; init; } = "";

    /// <summary>How long the queried server has known no leader. A single query does not show that.</summary>
    public Duration? LeaderlessFor { get; init; }

    /// <summary>Whether the leader has not computed the servers' health yet.</summary>
    public bool IsLeaderNew { get; init; }

    /// <summary>Whether the queried server's Raft configuration is known to be empty.</summary>
    public bool HasEmptyConfiguration { get; init; }

    /// <summary>The servers of the Raft configuration, and the other members.</summary>
    public IReadOnlyList<ServerFacts> Servers { get; init; } = [];

    /// <summary>Why the queried server, or one that it refuses, is outside its cluster, most urgent first.</summary>
    public IReadOnlyList<MembershipReason> Reasons { get; init; } = [];

    /// <summary>The servers that the leader hears from, although they were removed on purpose.</summary>
    public IReadOnlyList<MembershipReason> RemovedServers { get; init; } = [];

    /// <summary>The skip that servers wait for.</summary>
    public PendingSkip? PendingSkip { get; init; }

    /// <summary>The autopilot settings.</summary>
    public AutopilotConfig? Settings { get; init; }

    /// <summary>Whether autopilot has explained its plans, which Nomad's does not.</summary>
    public bool HasExplanation { get; init; }

    /// <summary>Why autopilot is blocked for all servers.</summary>
    public string Problem { get; init; } = "";

    /// <summary>Autopilot's notes on its settings.</summary>
    public IReadOnlyList<string> Notes { get; init; } = [];

    /// <summary>The upgrade migration, without its zones.</summary>
    public UpgradeInfo? Upgrade { get; init; }

    /// <summary>Why the queried server cannot check tokens, and the remedy; null unless only an operator can help.</summary>
    public string? NoLeaderCause { get; init; }

    /// <summary>The permission that the token lacks for the most useful request.</summary>
    public string? MissingPermission { get; init; }

    /// <summary>Whether the server could not check the token, because it has had no leader since its start.</summary>
    public bool IsTokenUnchecked { get; init; }

    /// <summary>The <see cref="Reasons"/> why the queried server itself is outside its cluster.</summary>
    public MembershipReason[] OwnReasons => [.. Reasons.Where(static reason => reason.Kind != MembershipReasonKind.Stranger)];

    /// <summary>The kind of the most urgent of <see cref="OwnReasons"/>.</summary>
    public MembershipReasonKind? OwnReasonKind => OwnReasons.FirstOrDefault()?.Kind;

    /// <summary>Whether the queried server refuses the process at a server's address.</summary>
    public bool Refuses(ServerLabel server) => Reasons
        .Where(static reason => reason.Kind is MembershipReasonKind.Split or MembershipReasonKind.Stranger).Concat(RemovedServers)
        .Any(reason => server.HasAddress(reason.Address.ToString()));
}
