using RaftSim.Autopilot;

namespace RaftSim.Http.Ui;

/// <summary>
/// What the page shows of the present. Times are milliseconds since 1970 by the clock of the asked server.
/// </summary>
internal sealed record ClusterView
{
    /// <summary>When the asked server was last looked at.</summary>
    public required long Time { get; init; }

    /// <summary>The name of the asked server.</summary>
    public required string Server { get; init; }

    /// <summary>Its region.</summary>
    public required string Region { get; init; }

    /// <summary>Its Raft id; empty if it never answered.</summary>
    public string Id { get; init; } = "";

    /// <summary>The name of its consensus engine; empty if it is not known.</summary>
    public string Engine { get; init; } = "";

    /// <summary>Why the asked server does not answer; empty if it does.</summary>
    public string Silence { get; init; } = "";

    /// <summary>The id of the leader; empty without a leader.</summary>
    public string Leader { get; init; } = "";

    /// <summary>The term.</summary>
    public long Term { get; init; }

    /// <summary>The last index that the asked server has applied. The page reads the variables again when it changes.</summary>
    public ulong Applied { get; init; }

    /// <summary>Since when there has been no leader; <see langword="null"/> if there is one.</summary>
    public long? NoLeaderSince { get; init; }

    /// <summary>
    /// When the leader last said how the cluster is: as old is everything that only a leader knows.
    /// <see langword="null"/>: never.
    /// </summary>
    public long? KnownAt { get; init; }

    /// <summary>Whether every server was healthy.</summary>
    public bool Healthy { get; init; }

    /// <summary>How many voters may fail at once.</summary>
    public int FailureTolerance { get; init; }

    /// <summary>How many servers may fail one after the other, while others replace them.</summary>
    public int OptimisticFailureTolerance { get; init; }

    /// <summary>The leader's latest commits; <see langword="null"/> unless it has just reported them.</summary>
    public CommitsView? Commits { get; init; }

    /// <summary>What keeps autopilot from all servers alike; empty if nothing does.</summary>
    public string Problem { get; init; } = "";

    /// <summary>The servers of the Raft configuration, by name.</summary>
    public IReadOnlyList<ServerView> Servers { get; init; } = [];

    /// <summary>The servers that have left the configuration in the last hour, the latest last.</summary>
    public IReadOnlyList<GoneView> Gone { get; init; } = [];

    /// <summary>The redundancy zones.</summary>
    public IReadOnlyList<ZoneView> Zones { get; init; } = [];

    /// <summary>The upgrade; <see langword="null"/> if nothing is known of it.</summary>
    public UpgradeView? Upgrade { get; init; }

    /// <summary>The settings of autopilot; <see langword="null"/> before the first leader has written them.</summary>
    public SettingsView? Settings { get; init; }
}

/// <summary>One server of the Raft configuration.</summary>
internal sealed record ServerView
{
    /// <summary>Its Raft id.</summary>
    public required string Id { get; init; }

    /// <summary>Its name without the region; its id if the name is not known.</summary>
    public required string Name { get; init; }

    /// <summary>Its Raft address.</summary>
    public required string Address { get; init; }

    /// <summary>Whether it has a vote.</summary>
    public required bool Votes { get; init; }

    /// <summary>Whether the asked server hears it.</summary>
    public required bool Answers { get; init; }

    /// <summary>Whether it is healthy; <see langword="null"/> if no leader has said.</summary>
    public bool? Healthy { get; init; }

    /// <summary>Since when it has been healthy or unhealthy.</summary>
    public long? Since { get; init; }

    /// <summary>Why it is healthy or not.</summary>
    public string Reason { get; init; } = "";

    /// <summary>The same as the name of a <see cref="HealthVerdict"/>; empty if no leader has said.</summary>
    public string Cause { get; init; } = "";

    /// <summary>What autopilot is to do with it.</summary>
    public string Outlook { get; init; } = "";

    /// <summary>Its redundancy zone; empty for none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Whether it never votes.</summary>
    public bool IsReadReplica { get; init; }

    /// <summary>The version that upgrades go by.</summary>
    public string Version { get; init; } = "";

    /// <summary>How long ago it had heard the leader, by its last report; negative: never.</summary>
    public double? Contact { get; init; }

    /// <summary>The last index of its log.</summary>
    public ulong? LastIndex { get; init; }
}

/// <summary>A server that is no longer in the configuration, and since when.</summary>
internal sealed record GoneView(string Id, string Name, long Time);

/// <summary>The entries that the leader has committed lately. Times are milliseconds.</summary>
/// <param name="Span">The time that the figures cover.</param>
/// <param name="Count">The number of entries.</param>
/// <param name="Mean">Their mean latency; <see langword="null"/> without entries.</param>
/// <param name="Longest">Their longest latency; <see langword="null"/> without entries.</param>
internal sealed record CommitsView(double Span, long Count, double? Mean, double? Longest);

/// <summary>A redundancy zone.</summary>
internal sealed record ZoneView(string Name, int FailureTolerance);

/// <summary>An upgrade: its status in Nomad's words, and the ids of the servers of both sides.</summary>
internal sealed record UpgradeView(
    string Status, string TargetVersion, IReadOnlyList<string> NewVoters, IReadOnlyList<string> NewOthers,
    IReadOnlyList<string> OldVoters, IReadOnlyList<string> OldOthers);

/// <summary>The settings of autopilot, under the names and in the forms of the API.</summary>
internal sealed record SettingsView
{
    /// <summary>As <see cref="AutopilotConfig"/> has it, and so are the others.</summary>
    public required bool CleanupDeadServers { get; init; }

    /// <summary>As Go writes a duration.</summary>
    public required string LastContactThreshold { get; init; }

    /// <summary>A number as text: JavaScript rounds large ones.</summary>
    public required string MaxTrailingLogs { get; init; }

    /// <summary>A number as text.</summary>
    public required string MinQuorum { get; init; }

    /// <summary>As Go writes a duration.</summary>
    public required string ServerStabilizationTime { get; init; }

    /// <summary>Whether zones are on.</summary>
    public required bool EnableRedundancyZones { get; init; }

    /// <summary>Whether upgrades are off.</summary>
    public required bool DisableUpgradeMigration { get; init; }

    /// <summary>Whether custom versions count.</summary>
    public required bool EnableCustomUpgrades { get; init; }

    /// <summary>The index for a check-and-set.</summary>
    public required ulong ModifyIndex { get; init; }
}
