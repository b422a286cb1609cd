using RaftSim.Autopilot;
using RaftSim.Http.Verdict;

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

    /// <summary>
    /// How a local cluster has halted the queried server, for which another one then responds: stopped, paused or cut off. Empty
    /// if it runs.
    /// </summary>
    public string Halt { get; init; } = "";

    /// <summary>The id of the leader; empty without a leader.</summary>
    public string Leader { get; init; } = "";

    /// <summary>The term.</summary>
    public long Term { get; init; }

    /// <summary>The queried server's last applied index. The web UI reloads the variables when it changes.</summary>
    public ulong Applied { get; init; }

    /// <summary>Since when there has been no leader; <see langword="null"/> if there is one.</summary>
    public long? NoLeaderSince { get; init; }

    /// <summary>When a leader last reported the cluster state; <see langword="null"/> if none has.</summary>
    public long? KnownAt { get; init; }

    /// <summary>The verdict; <see langword="null"/> while the queried server does not respond.</summary>
    public VerdictView? Verdict { get; init; }

    /// <summary>Whether the queried server was removed from its cluster, and so hears nothing of it.</summary>
    public bool IsRemoved { get; init; }

    /// <summary>Whether the present leader has just reported the servers' health.</summary>
    public bool IsReported { get; init; }

    /// <summary>How many voters may fail simultaneously; <see langword="null"/> unless <see cref="IsReported"/>.</summary>
    public int? FailureTolerance { get; init; }

    /// <summary>How many servers may fail one after the other, while others replace them.</summary>
    public int OptimisticFailureTolerance { get; init; }

    /// <summary>The leader's latest commits; <see langword="null"/> unless it has just reported them.</summary>
    public CommitsView? Commits { get; init; }

    /// <summary>The servers of the Raft configuration.</summary>
    public IReadOnlyList<ServerOverview> Servers { get; init; } = [];

    /// <summary>The servers removed from the configuration in the last hour, oldest first.</summary>
    public IReadOnlyList<RemovedServer> Gone { get; init; } = [];

    /// <summary>The redundancy zones.</summary>
    public IReadOnlyList<ZoneView> Zones { get; init; } = [];

    /// <summary>The upgrade; <see langword="null"/> if all servers run one version.</summary>
    public UpgradeView? Upgrade { get; init; }

    /// <summary>The settings of autopilot; <see langword="null"/> before the first leader has written them.</summary>
    public SettingsView? Settings { get; init; }
}

/// <summary>The parts of <see cref="ClusterStatus"/> that the web UI shows first.</summary>
/// <param name="Urgency">The name of an <see cref="Verdict.Urgency"/>.</param>
/// <param name="Summary">The verdict with its cause.</param>
/// <param name="Voters">How many voters are healthy and needed; <see langword="null"/> if that is not known.</param>
/// <param name="Reasons">Why servers are outside their cluster; then a pending skip, and each divergence.</param>
/// <param name="Notes">What autopilot does or waits for, and its notes.</param>
/// <param name="Next">The operator's next steps.</param>
/// <param name="Precautions">The steps that come before the stop or removal of any server.</param>
/// <param name="JoinCosts">The consequences of joining a server.</param>
internal sealed record VerdictView(
    string Urgency, string Summary, string? Voters, IReadOnlyList<string> Reasons, IReadOnlyList<string> Notes,
    IReadOnlyList<string> Next, IReadOnlyList<string> Precautions, IReadOnlyList<string> JoinCosts);

/// <summary>One server of the Raft configuration.</summary>
internal sealed record ServerOverview
{
    /// <summary>Its Raft id.</summary>
    public required string Id { get; init; }

    /// <summary>Its name without the region; its address if the name is not known or not unique.</summary>
    public required string Name { get; init; }

    /// <summary>Its Raft address.</summary>
    public required string Address { get; init; }

    /// <summary>Whether it has a vote.</summary>
    public required bool Votes { get; init; }

    /// <summary>Whether the queried server considers it alive.</summary>
    public required bool Answers { get; init; }

    /// <summary>Its <see cref="StatusServer.Health"/>.</summary>
    public required string Health { get; init; }

    /// <summary>Whether it has a health problem.</summary>
    public required bool IsFailing { get; init; }

    /// <summary>Since when it has been healthy or unhealthy.</summary>
    public long? Since { get; init; }

    /// <summary>Why it is healthy or not.</summary>
    public string Reason { get; init; } = "";

    /// <summary>Autopilot's planned action for it; empty for none.</summary>
    public string Outlook { get; init; } = "";

    /// <summary>Why it has no vote; empty for a voter.</summary>
    public string NonVoterReason { get; init; } = "";

    /// <summary>Why the leader would refuse to remove it; empty if it would not.</summary>
    public string RemovalObstacle { get; init; } = "";

    /// <summary>The consequences of removing it; empty unless <see cref="ClusterOverview.IsReported"/>.</summary>
    public IReadOnlyList<string> RemovalCosts { get; init; } = [];

    /// <summary>Why it cannot become the leader; empty if it can.</summary>
    public string TransferObstacle { get; init; } = "";

    /// <summary>The consequences of making it the leader; empty unless <see cref="ClusterOverview.IsReported"/>.</summary>
    public IReadOnlyList<string> TransferCosts { get; init; } = [];

    /// <summary>Its redundancy zone; empty for none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Whether it never votes.</summary>
    public bool IsReadReplica { get; init; }

    /// <summary>The version of its build.</summary>
    public string Version { get; init; } = "";

    /// <summary>Its custom upgrade version; empty if it has none, or custom upgrades are off.</summary>
    public string UpgradeVersion { get; init; } = "";

    /// <summary>The version of its state machine; <see langword="null"/> if it is not known.</summary>
    public ulong? CodeVersion { get; init; }

    /// <summary>Milliseconds since its last contact with the leader, as of its last report.</summary>
    public double? Contact { get; init; }

    /// <summary>The last index of its log, as of <see cref="ClusterOverview.KnownAt"/>.</summary>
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

/// <summary>A redundancy zone.</summary>
internal sealed record ZoneView(string Name, int FailureTolerance);

/// <summary>The state of an upgrade, and how many voters run the new and the old versions.</summary>
internal sealed record UpgradeView(string Summary, int NewVoters, int OldVoters);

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
