using RaftSim.Autopilot;

namespace RaftSim.Http.Ui;

/// <summary>The current cluster state shown in the web UI. Times are Unix milliseconds by the queried server's clock.</summary>
internal sealed record ClusterOverview
{
    /// <summary>When the queried server was last polled.</summary>
    public required long Time { get; init; }

    /// <summary>The name of the queried server.</summary>
    public required string Server { get; init; }

    /// <summary>Its region.</summary>
    public required string Region { get; init; }

    /// <summary>Its Raft id; empty if it has never responded.</summary>
    public string Id { get; init; } = "";

    /// <summary>The name of its consensus engine; empty if it is not known.</summary>
    public string Engine { get; init; } = "";

    /// <summary>The reason why the queried server is unresponsive; empty if it responds.</summary>
    public string Silence { get; init; } = "";

    /// <summary>The id of the leader; empty without a leader.</summary>
    public string Leader { get; init; } = "";

    /// <summary>The term.</summary>
    public long Term { get; init; }

    /// <summary>The queried server's last applied index. The web UI reloads the variables when it changes.</summary>
    public ulong Applied { get; init; }

    /// <summary>Since when there has been no leader; <see langword="null"/> if there is one.</summary>
    public long? NoLeaderSince { get; init; }

    /// <summary>
    /// When the leader last reported the cluster state, which is the time of all leader-only data; <see langword="null"/> if it
    /// never has.
    /// </summary>
    public long? KnownAt { get; init; }

    /// <summary>Whether every server was healthy.</summary>
    public bool Healthy { get; init; }

    /// <summary>How many voters may fail simultaneously.</summary>
    public int FailureTolerance { get; init; }

    /// <summary>How many servers may fail one after the other, while others replace them.</summary>
    public int OptimisticFailureTolerance { get; init; }

    /// <summary>The leader's latest commits; <see langword="null"/> unless it has just reported them.</summary>
    public CommitsView? Commits { get; init; }

    /// <summary>The reason why autopilot is blocked for all servers; empty if it is not.</summary>
    public string Problem { get; init; } = "";

    /// <summary>
    /// Why the queried server, or one that it refuses, is outside its cluster; then a pending skip and a divergence.
    /// </summary>
    public IReadOnlyList<ReasonView> Reasons { get; init; } = [];

    /// <summary>The servers of the Raft configuration, by name.</summary>
    public IReadOnlyList<ServerOverview> Servers { get; init; } = [];

    /// <summary>The servers removed from the configuration in the last hour, oldest first.</summary>
    public IReadOnlyList<RemovedServer> Gone { get; init; } = [];

    /// <summary>The redundancy zones.</summary>
    public IReadOnlyList<ZoneView> Zones { get; init; } = [];

    /// <summary>The upgrade; <see langword="null"/> if nothing is known of it.</summary>
    public UpgradeView? Upgrade { get; init; }

    /// <summary>The settings of autopilot; <see langword="null"/> before the first leader has written them.</summary>
    public SettingsView? Settings { get; init; }
}

/// <summary>One server of the Raft configuration.</summary>
internal sealed record ServerOverview
{
    /// <summary>Its Raft id.</summary>
    public required string Id { get; init; }

    /// <summary>Its name without the region; its id if the name is not known.</summary>
    public required string Name { get; init; }

    /// <summary>Its Raft address.</summary>
    public required string Address { get; init; }

    /// <summary>Whether it has a vote.</summary>
    public required bool Votes { get; init; }

    /// <summary>Whether the queried server considers it alive.</summary>
    public required bool Answers { get; init; }

    /// <summary>Whether it is healthy; <see langword="null"/> if no leader has reported on it.</summary>
    public bool? Healthy { get; init; }

    /// <summary>Since when it has been healthy or unhealthy.</summary>
    public long? Since { get; init; }

    /// <summary>Why it is healthy or not.</summary>
    public string Reason { get; init; } = "";

    /// <summary>The reason as the name of a <see cref="HealthVerdict"/>; empty if no leader has reported on it.</summary>
    public string Cause { get; init; } = "";

    /// <summary>How its state differs from that of other voters; empty if the leader has reported no difference.</summary>
    public string Divergence { get; init; } = "";

    /// <summary>Whether it waits for the other servers to agree on a skip.</summary>
    public bool AwaitsSkip { get; init; }

    /// <summary>Autopilot's planned action for it.</summary>
    public string Outlook { get; init; } = "";

    /// <summary>Its redundancy zone; empty for none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Whether it never votes.</summary>
    public bool IsReadReplica { get; init; }

    /// <summary>The version used for upgrade migrations.</summary>
    public string Version { get; init; } = "";

    /// <summary>The version of its state machine; <see langword="null"/> if it is not known.</summary>
    public int? CodeVersion { get; init; }

    /// <summary>Milliseconds since its last contact with the leader, as of its last report; negative if there was none.</summary>
    public double? Contact { get; init; }

    /// <summary>The last index of its log.</summary>
    public ulong? LastIndex { get; init; }
}

/// <summary>A server that is no longer in the configuration, and since when.</summary>
internal sealed record RemovedServer(string Id, string Name, long Time);

/// <summary>Statistics of the leader's recent commits. Times are in milliseconds.</summary>
/// <param name="Span">The time window that the statistics cover.</param>
/// <param name="Count">The number of entries.</param>
/// <param name="Mean">Their mean latency; <see langword="null"/> without entries.</param>
/// <param name="Longest">Their longest latency; <see langword="null"/> without entries.</param>
internal sealed record CommitsView(double Span, long Count, double? Mean, double? Longest);

/// <summary>A cause and its remedy, in the words of <c>raftsim status</c>.</summary>
internal sealed record ReasonView(string Kind, string Message, string Remedy);

/// <summary>A redundancy zone.</summary>
internal sealed record ZoneView(string Name, int FailureTolerance);

/// <summary>An upgrade: its status as Nomad names it, and the ids of the servers on the new and old versions.</summary>
internal sealed record UpgradeView(
    string Status, string TargetVersion, IReadOnlyList<string> NewVoters, IReadOnlyList<string> NewOthers,
    IReadOnlyList<string> OldVoters, IReadOnlyList<string> OldOthers);

/// <summary>The autopilot settings, with the names and formats of the HTTP API.</summary>
internal sealed record SettingsView
{
    /// <summary>This and the following properties mirror <see cref="AutopilotConfig"/>.</summary>
    public required bool CleanupDeadServers { get; init; }

    /// <summary>In Go's duration format.</summary>
    public required string LastContactThreshold { get; init; }

    /// <summary>A number as a string, because JavaScript rounds large numbers.</summary>
    public required string MaxTrailingLogs { get; init; }

    /// <summary>A number as a string.</summary>
    public required string MinQuorum { get; init; }

    /// <summary>In Go's duration format.</summary>
    public required string ServerStabilizationTime { get; init; }

    /// <summary>Whether redundancy zones are enabled.</summary>
    public required bool EnableRedundancyZones { get; init; }

    /// <summary>Whether upgrade migration is disabled.</summary>
    public required bool DisableUpgradeMigration { get; init; }

    /// <summary>Whether custom upgrade versions are used.</summary>
    public required bool EnableCustomUpgrades { get; init; }

    /// <summary>The index for a check-and-set.</summary>
    public required ulong ModifyIndex { get; init; }
}
