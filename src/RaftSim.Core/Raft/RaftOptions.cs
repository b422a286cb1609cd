namespace RaftSim.Raft;

/// <summary>Settings of one Raft server. All servers of a cluster should use the same timings.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RaftOptions
{
    /// <summary>The default of <see cref="ClockDriftPpmMax"/>: 10 percent.</summary>
    public const int ClockDriftPpmDefault = 100_000;

    /// <summary>
    /// The largest allowed <see cref="ClockDriftPpmMax"/>. It shortens the lease to two thirds of the election timeout.
    /// </summary>
    public const int ClockDriftPpmLimit = 200_000;

    /// <summary>The largest allowed <see cref="AppendEntriesMax"/>.</summary>
    public const int AppendEntriesLimit = 4096;

    private const int Million = 1_000_000;

    // Clocks advance in ticks, of at most 100 ns on the systems that .NET runs on, so a measured time span may be off
    // by one tick at each end.
    private static readonly Duration _clockResolutionMargin = Duration.Microseconds(1);

    /// <summary>The ID of this server.</summary>
    public required ServerId Self { get; init; }

    /// <summary>Converts configurations to and from the payload of log entries.</summary>
    public required ConfigurationCodec Codec { get; init; }

    /// <summary>
    /// How long the leader must be silent, at least, before a server campaigns. The actual timeout is random, up to
    /// twice as long. Positive; default 1 s. Source: dissertation §3.4; HashiCorp's default election timeout.
    /// </summary>
    [Description("Minimum time without leader contact before an election starts")]
    public Duration ElectionTimeout { get; init; } = Duration.Seconds(1);

    /// <summary>
    /// The time between heartbeats. Positive, at most half of <see cref="ElectionTimeout"/>; default 50 ms.
    /// </summary>
    [Description("Time between heartbeats, at most half of the election timeout")]
    public Duration HeartbeatInterval { get; init; } = Duration.Milliseconds(50);

    /// <summary>Maximum number of entries in one Append. 1 to 4096; default 256.</summary>
    [Description("Maximum number of log entries in one message to a follower")]
    public int AppendEntriesMax { get; init; } = 256;

    /// <summary>
    /// Maximum number of payload bytes in one Append, which always has at least one entry. Positive; default 1 MiB.
    /// </summary>
    [Description("Maximum bytes of entries in one message; at least one entry is always sent")]
    public int AppendBytesMax { get; init; } = 1 << 20;

    /// <summary>Maximum number of Appends in flight to one follower. Positive; default 64.</summary>
    [Description("Maximum number of append messages in flight to one follower")]
    public int InflightAppendsMax { get; init; } = 64;

    /// <summary>
    /// Maximum number of entries that wait to be committed; beyond it, proposals are rejected. Positive; default 65,536. They are
    /// also rejected while the waiting entries total 1 GiB or more.
    /// </summary>
    [Description("Maximum number of uncommitted entries; further ones are refused")]
    public int UncommittedEntriesMax { get; init; } = 65_536;

    /// <summary>
    /// Maximum number of entries to keep before a snapshot for followers that lag. A follower that is further behind
    /// gets the snapshot. Default 10,240. Source: HashiCorp's TrailingLogs.
    /// </summary>
    [Description("Maximum number of entries kept before a snapshot, for lagging servers")]
    public ulong TrailingEntries { get; init; } = 10_240;

    /// <summary>
    /// Maximum number of payload bytes in the entries that are kept before a snapshot. Not negative; default 64 MiB.
    /// </summary>
    [Description("Maximum bytes of the entries kept before a snapshot")]
    public long TrailingBytes { get; init; } = 64L << 20;

    /// <summary>How many entries a server may be behind the leader and still be promoted; default 250.</summary>
    [Description("Maximum number of entries that a server may be behind the leader and still be promoted")]
    public ulong PromoteLagMax { get; init; } = 250;

    /// <summary>
    /// Whether a leader may serve reads without a quorum round trip, for as long as the clocks rule out that another server was
    /// elected. This relies on <see cref="ClockDriftPpmMax"/>, and on all servers having this enabled with the same
    /// <see cref="ElectionTimeout"/>. A server then grants no vote for one election timeout after its start. Default: off.
    /// Source: dissertation §6.4.1.
    /// </summary>
    [Description("Serve reads without a quorum round trip, trusting the clocks")]
    public bool ReadLease { get; init; }

    /// <summary>
    /// With <see cref="ReadLease"/>: by how many parts per million a server's monotonic clock may run fast or slow compared with
    /// true time. If a clock drifts more, jumps or stops, reads may be stale. The lease gets shorter by twice this value. 0 to
    /// 200,000; default 100,000 (10 percent), which is more than time services use to slew clocks (chrony: up to 83,333).
    /// </summary>
    [Description("Maximum clock drift in parts per million, for read leases and the cluster's time")]
    public int ClockDriftPpmMax { get; init; } = ClockDriftPpmDefault;

    /// <summary>
    /// Whether a new commit index is piggybacked on the next Append or heartbeat, except for servers that need it earlier. This
    /// saves a message and its reply for each commit. For callers of <see cref="RaftNode.AnnounceCommit"/>.
    /// </summary>
    internal bool PiggybacksCommit { get; init; }

    /// <summary>The memory budget for the log. With a limit, the host must serve <see cref="IPagedConsensus"/>.</summary>
    internal LogBudget Budget { get; init; } = LogBudget.Unlimited;

    /// <summary>Returns an entry that is only on disk, if the host can do that without blocking.</summary>
    internal Func<LogIndex, LogEntry>? UnloadedEntryAt { get; init; }

    /// <summary>Whether committed entries are delivered only once they are durable in the local log.</summary>
    internal bool DeliversOnlyDurable { get; init; }

    /// <summary>The identity of this server's data directory. Default: none, so that only its server ID identifies it.</summary>
    internal DiskId Disk { get; init; }

    /// <summary>
    /// The length of a leader's lease, measured by its own clock. A lease on the slowest allowed clock ends when
    /// <see cref="ElectionTimeout"/> ends on the fastest allowed one. Source: dissertation §6.4.1, with the drift bound
    /// applied to both clocks.
    /// </summary>
    internal Duration LeaseDuration => new Duration((long)((Int128)ElectionTimeout.Nanos
        * (Million - ClockDriftPpmMax) / (Million + ClockDriftPpmMax))) - _clockResolutionMargin;

    /// <summary>Throws <see cref="ArgumentException"/> with the value and the rule if a setting is out of range.</summary>
    public void Validate()
    {
        SettingErrors errors = new();
        errors.Check(!Self.IsNone, nameof(Self), Self, "must not be empty");
        Check(errors);
        errors.ThrowIfAny();
    }

    /// <summary>Checks all settings that an operator can change.</summary>
    internal void Check(SettingErrors errors)
    {
        errors.CheckPositive(ElectionTimeout, nameof(ElectionTimeout));
        errors.CheckPositive(HeartbeatInterval, nameof(HeartbeatInterval));
        errors.Check(HeartbeatInterval <= ElectionTimeout / 2, nameof(HeartbeatInterval), HeartbeatInterval,
            $"must be at most half of the election timeout, {ElectionTimeout}");
        errors.Check(ClockDriftPpmMax is >= 0 and <= ClockDriftPpmLimit, nameof(ClockDriftPpmMax), ClockDriftPpmMax,
            $"must be 0 to {ClockDriftPpmLimit}");
        errors.Check(AppendEntriesMax is >= 1 and <= AppendEntriesLimit, nameof(AppendEntriesMax), AppendEntriesMax,
            $"must be 1 to {AppendEntriesLimit}");
        errors.Check(AppendBytesMax >= 1, nameof(AppendBytesMax), AppendBytesMax, "must be at least 1");
        errors.Check(InflightAppendsMax >= 1, nameof(InflightAppendsMax), InflightAppendsMax, "must be at least 1");
        errors.Check(UncommittedEntriesMax >= 1, nameof(UncommittedEntriesMax), UncommittedEntriesMax, "must be at least 1");
        errors.Check(TrailingBytes >= 0, nameof(TrailingBytes), TrailingBytes, "must not be negative");
    }
}
