using RaftSim.Server;

namespace RaftSim.Http.Verdict;

/// <summary>What the queried server knows about one server. A part is null or empty if it is not known.</summary>
/// <param name="Label">Its id, name and address.</param>
internal sealed record ServerFacts(ServerLabel Label)
{
    /// <summary>Whether it is the queried server.</summary>
    public bool IsQueried { get; init; }

    /// <summary>Whether it is in the queried server's Raft configuration.</summary>
    public bool IsPeer { get; init; }

    /// <summary>Whether it is a voter there.</summary>
    public bool? IsVoter { get; init; }

    /// <summary>Whether it is a read replica.</summary>
    public bool IsReadReplica { get; init; }

    /// <summary>Its status in the queried server's member list, as the HTTP API names it.</summary>
    public string? MemberStatus { get; init; }

    /// <summary>Its entry in the leader's health report.</summary>
    public ReportedHealth? Health { get; init; }

    /// <summary>The version of its build.</summary>
    public string Version { get; init; } = "";

    /// <summary>The version of its state machine.</summary>
    public ulong? CodeVersion { get; init; }

    /// <summary>Its redundancy zone, even if zones are off.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Its custom upgrade version, even if custom upgrades are off.</summary>
    public string UpgradeVersion { get; init; } = "";

    /// <summary>What autopilot plans for it.</summary>
    public string Outlook { get; init; } = "";

    /// <summary>Autopilot's reason why it has no vote.</summary>
    public string NonVoterReason { get; init; } = "";
}

/// <summary>A server's entry in the leader's health report.</summary>
/// <param name="IsHealthy">Whether it passes autopilot's rules.</param>
/// <param name="Status">Its status in the leader's member list, as the HTTP API names it.</param>
internal sealed record ReportedHealth(bool IsHealthy, string Status)
{
    /// <summary>Whether it is the leader.</summary>
    public bool IsLeader { get; init; }

    /// <summary>The time since it last heard from the leader; null if it never has.</summary>
    public Duration? LastContact { get; init; }

    /// <summary>The term of its last log entry; 0 if it has never reported.</summary>
    public ulong LastTerm { get; init; }

    /// <summary>The index of that entry.</summary>
    public ulong LastIndex { get; init; }

    /// <summary>How its state differs from that of other voters; empty if it does not.</summary>
    public string Divergence { get; init; } = "";

    /// <summary>Why it applies no entries; empty if it does.</summary>
    public string ApplyStall { get; init; } = "";
}
