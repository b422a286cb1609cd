namespace RaftSim.Raft;

/// <summary>
/// The settings of a server that its consensus engine reads. All servers of a cluster should use the same timings.
/// </summary>
public abstract record ConsensusOptions
{
    /// <summary>The default of <see cref="ClockDriftPpmMax"/>: 10 percent.</summary>
    internal const int ClockDriftPpmDefault = 100_000;

    /// <summary>
    /// The largest allowed <see cref="ClockDriftPpmMax"/>. It shortens the lease to two thirds of the election timeout.
    /// </summary>
    internal const int ClockDriftPpmLimit = 200_000;

    private const int Million = 1_000_000;

    // Clocks advance in ticks, of at most 100 ns on the systems that .NET runs on, so a measured time span may be off
    // by one tick at each end.
    private static readonly Duration _clockResolutionMargin = Duration.Microseconds(1);

    private protected ConsensusOptions()
    {
    }

    /// <summary>
    /// How long the leader must be silent, at least, before a server campaigns. The actual timeout is random, up to
    /// twice as long. Positive; default 1 s. Source: dissertation §3.4; HashiCorp's default election timeout.
    /// </summary>
    [Setting(SettingGroup.Timing, "Minimum time without leader contact before an election starts",
        Min = SettingAttribute.Positive)]
    public Duration ElectionTimeout { get; set; } = Duration.Seconds(1);

    /// <summary>
    /// The time between heartbeats. Positive, at most half of <see cref="ElectionTimeout"/>; default 50 ms.
    /// </summary>
    [Setting(SettingGroup.Timing, "Time between heartbeats, at most half of the election timeout",
        Min = SettingAttribute.Positive)]
    public Duration HeartbeatInterval { get; set; } = Duration.Milliseconds(50);

    /// <summary>
    /// Whether a leader may serve reads without a quorum round trip, for as long as the clocks rule out that another server was
    /// elected. This relies on <see cref="ClockDriftPpmMax"/>, and on all servers having this enabled with the same
    /// <see cref="ElectionTimeout"/>. A server then grants no vote for one election timeout after its start. Default: off.
    /// Source: dissertation §6.4.1.
    /// </summary>
    [Setting(SettingGroup.Timing, "Serve reads without a quorum round trip, trusting the clocks")]
    public bool ReadLease { get; set; }

    /// <summary>
    /// With <see cref="ReadLease"/>: by how many parts per million a server's monotonic clock may run fast or slow compared with
    /// true time. If a clock drifts more, jumps or stops, reads may be stale. The lease gets shorter by twice this value. 0 to
    /// 200,000; default 100,000 (10 percent), which is more than time services use to slew clocks (chrony: up to 83,333).
    /// </summary>
    [Setting(SettingGroup.Timing, "Maximum clock drift in parts per million, for read leases and the cluster's time",
        Min = 0, Max = ClockDriftPpmLimit, Placeholder = "PPM")]
    public int ClockDriftPpmMax { get; set; } = ClockDriftPpmDefault;

    /// <summary>Maximum number of entries in one Append. 1 to 4096; default 256.</summary>
    [Setting(SettingGroup.Replication, "Maximum number of log entries in one message to a follower", Min = 1, Max = 4096)]
    public int AppendEntriesMax { get; set; } = 256;

    /// <summary>
    /// Maximum number of payload bytes in one Append, which always has at least one entry. Positive; default 1 MiB.
    /// </summary>
    [Setting(SettingGroup.Replication, "Maximum bytes of entries in one message; at least one entry is always sent",
        Min = 1, Placeholder = "BYTES")]
    public int AppendBytesMax { get; set; } = 1 << 20;

    /// <summary>Maximum number of Appends in flight to one follower. Positive; default 64.</summary>
    [Setting(SettingGroup.Replication, "Maximum number of append messages in flight to one follower", Min = 1)]
    public int InflightAppendsMax { get; set; } = 64;

    /// <summary>
    /// Maximum number of entries that wait to be committed; beyond it, proposals are rejected. Positive; default 65,536. They are
    /// also rejected while the waiting entries total 1 GiB or more.
    /// </summary>
    [Setting(SettingGroup.Replication, "Maximum number of uncommitted entries; further ones are refused", Min = 1)]
    public int UncommittedEntriesMax { get; set; } = 65_536;

    /// <summary>How many entries a server may be behind the leader and still be promoted; default 250.</summary>
    [Setting(SettingGroup.Replication, "Maximum number of entries that a server may be behind the leader and still be promoted")]
    public ulong PromoteLagMax { get; set; } = 250;

    /// <summary>
    /// Maximum number of entries to keep before a snapshot for followers that lag. A follower that is further behind
    /// gets the snapshot. Default 10,240. Source: HashiCorp's TrailingLogs.
    /// </summary>
    [Setting(SettingGroup.Storage, "Maximum number of entries kept before a snapshot, for lagging servers")]
    public ulong TrailingEntries { get; set; } = 10_240;

    /// <summary>
    /// Maximum number of payload bytes in the entries that are kept before a snapshot. Not negative; default 64 MiB.
    /// </summary>
    [Setting(SettingGroup.Storage, "Maximum bytes of the entries kept before a snapshot", Min = 0, Placeholder = "BYTES")]
    public long TrailingBytes { get; set; } = 64L << 20;

    /// <summary>
    /// The length of a leader's lease, measured by its own clock. A lease on the slowest allowed clock ends when
    /// <see cref="ElectionTimeout"/> ends on the fastest allowed one. Source: dissertation §6.4.1, with the drift bound
    /// applied to both clocks.
    /// </summary>
    internal Duration LeaseDuration => new Duration((long)((Int128)ElectionTimeout.Nanos
        * (Million - ClockDriftPpmMax) / (Million + ClockDriftPpmMax))) - _clockResolutionMargin;

    /// <summary>Adds an error for each invalid setting.</summary>
    private protected void CheckConsensus(SettingErrors errors)
    {
        SettingRanges<ConsensusOptions>.Check(this, errors);
        errors.Check(HeartbeatInterval <= ElectionTimeout / 2, nameof(HeartbeatInterval), HeartbeatInterval,
            $"must be at most half of the election timeout, {ElectionTimeout}");
    }
}
