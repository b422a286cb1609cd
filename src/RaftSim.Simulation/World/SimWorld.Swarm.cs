using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation;

// Worlds with a make-up that is drawn from the seed, too. The command line and campaigns run such worlds.
public sealed partial class SimWorld
{
    private const int SwarmPart = 1_000;

    private bool _isSwarm;
    private bool _isAdjusted;
    private Workload? _drawnWork;
    private FaultPlan? _drawnPlan;
    private SwarmTraits _calm;
    private int? _zones;
    private string _option = "";

    /// <summary>The maximum number of zones: 100.</summary>
    public const int ZonesMax = 100;

    /// <summary>
    /// Creates a world in which every trait depends on the seed: its size, its timings, the speed of disks and state
    /// machines, the clocks, and whether messages travel as bytes.
    /// </summary>
    /// <param name="seed">The seed, which decides everything.</param>
    /// <param name="servers">The number of servers; <see langword="null"/> lets the seed choose, mostly 3 to 5.</param>
    /// <param name="faults">The faults during <see cref="Run"/>. Default: <see cref="FaultPlan.All"/>.</param>
    /// <param name="calm">The traits that keep their defaults instead of being drawn. Default: none.</param>
    /// <param name="zones">
    /// The number of redundancy zones, 0 to <see cref="ZonesMax"/>. With 0 there are no read replicas and newcomers,
    /// either. <see langword="null"/> lets the seed choose.
    /// </param>
    public static SimWorld Swarm(
        ulong seed, int? servers = null, FaultPlan? faults = null, SwarmTraits calm = SwarmTraits.None, int? zones = null) =>
        MakeSwarm(seed, servers, zones, faults ?? FaultPlan.All, calm, options => options);

    /// <summary>
    /// Creates a world in which every trait depends on the seed, for a state machine, a workload or checkers of your
    /// own. All faults are possible in <see cref="Run"/>, unless <see cref="WithFaults"/> says otherwise.
    /// </summary>
    /// <param name="seed">The seed, which decides everything.</param>
    /// <param name="adjust">Changes the options that the seed has drawn.</param>
    public static SimWorld Swarm(ulong seed, Func<SimOptions, SimOptions> adjust)
    {
        ArgumentNullException.ThrowIfNull(adjust);
        return MakeSwarm(seed, null, null, FaultPlan.All, SwarmTraits.None, adjust);
    }

    /// <summary>Names the option of the command line that adjusts a world like this one, so that it can be replayed.</summary>
    internal SimWorld AdjustedBy(string option)
    {
        (_isAdjusted, _option) = (false, option);
        return this;
    }

    /// <summary>Returns the number of servers in the world of a seed if it has only voters.</summary>
    internal static int UsualSizeOf(ulong seed, FaultPlan plan)
    {
        // Many kinds of faults cannot strike one or two servers, so kinds that are named get three at least.
        Draw draw = Draw.Of(seed, Concern.Swarm).At(SwarmPart);
        return plan.IsSwarm && draw.PerMille(SwarmKey.IsTiny, 150)
            ? 1 + draw.Below(SwarmKey.Servers, 2)
            : 3 + draw.Below(SwarmKey.Servers, 3);
    }

    internal static SimWorld MakeSwarm(
        ulong seed, int? servers, int? zones, FaultPlan plan, SwarmTraits calm, Func<SimOptions, SimOptions> adjust)
    {
        Rule.Require(zones is null or (>= 0 and <= ZonesMax), nameof(zones), zones ?? 0, $"must be 0 to {ZonesMax}");
        ClusterShape shape = ClusterShape.Of(seed, servers, zones, plan, !Has(SwarmTraits.Zones));
        Draw draw = Draw.Of(seed, Concern.Swarm).At(SwarmPart);
        IReadOnlyList<FaultKind> kinds = plan.KindsOf(seed);
        bool drifts = kinds.Contains(FaultKind.Drift);
        bool hasLeases = draw.PerMille(SwarmKey.HasLeases, drifts ? 700 : 550);
        int driftPpmMax = drifts && Has(SwarmTraits.Clocks) ? DriftMaxOf(draw, hasLeases) : 0;
        bool hasSkew = kinds.Contains(FaultKind.Skew) && Has(SwarmTraits.Clocks);
        bool isNear = draw.PerMille(SwarmKey.IsNear, 400) || !Has(SwarmTraits.Distance);
        int distance = isNear ? 1 : 2 << draw.Below(SwarmKey.Distance, 8);
        SimOptions options = new()
        {
            Network = LinkOptions.Calm with
            {
                DelayMin = LinkOptions.Calm.DelayMin * distance,
                DelayMean = LinkOptions.Calm.DelayMean * distance,
            },
            EncodesMessages = draw.PerMille(SwarmKey.EncodesMessages, 300) && Has(SwarmTraits.Messages),
            DriftPpmMax = driftPpmMax,
            WallSkewMax = hasSkew ? Duration.Seconds(6 * 3600) : Duration.Zero,
            Newcomers = shape.Newcomers,
            NewcomersJoin = shape.NewcomersJoin,
            Configure = (server, options) => shape.Dress(server, Configure(options)),
        };
        Workload work = DrawWorkload(draw, plan, calm, hasLeases);
        options = Has(SwarmTraits.Pace) ? WithPace(options, draw) : options;
        options = Has(SwarmTraits.Jitter) ? options : Even(options);
        options = Has(SwarmTraits.Snapshots) ? WithStateOnDisk(options, draw) : options;
        SimOptions adjusted = adjust(options);
        bool hasOld = kinds.Contains(FaultKind.OldRelease) && OldRelease.Suits(options, adjusted, plan);
        bool hasOwnMachine = adjusted.StateMachine != options.StateMachine;
        SimOptions limited = Has(SwarmTraits.Limits) ? WithStateLimits(adjusted, draw, hasOwnMachine) : adjusted;
        bool hasServices = Has(SwarmTraits.Sessions) && DrawnServices.Suit(options, adjusted, plan);
        SimOptions served = hasServices ? DrawnServices.AddTo(limited, seed) : limited;
        int count = servers ?? Math.Max(shape.Servers, adjusted.Newcomers + 1);
        SimWorld world = new(seed, count, hasOld ? OldRelease.AddTo(limited, seed, shape.Servers) : served)
        {
            _isSwarm = true,
            _isAdjusted = !ReferenceEquals(adjusted, options),
            _calm = calm,
            _zones = zones,
            _drawnPlan = plan,
        };
        world._drawnWork = adjusted.Workload?.Over(work) ?? work;
        return world.WithFaults(plan).WithWorkload(world._drawnWork);

        bool Has(SwarmTraits trait) => (calm & trait) == SwarmTraits.None;

        // The bound is exactly the maximum drift of the clocks, so that leases are tested at their limit.
        ServerOptions Configure(ServerOptions options)
        {
            options = Has(SwarmTraits.Timeouts) ? WithTimeouts(options, draw) : options;
            options = Has(SwarmTraits.Snapshots) ? WithSnapshots(options, draw) : options;
            options = Has(SwarmTraits.Limits) ? WithLimits(options, draw) : options;
            return options with
            {
                // A server that was given its id has the same id again after its disk was emptied.
                Id = draw.PerMille(SwarmKey.HasGivenIds, 500) && Has(SwarmTraits.Ids) ? new ServerId(options.Name) : options.Id,
                ReadLease = hasLeases && Has(SwarmTraits.Leases),
                ClockDriftPpmMax = driftPpmMax,
            };
        }
    }

    private static Workload DrawWorkload(Draw draw, FaultPlan plan, SwarmTraits calm, bool hasLeases) => new()
    {
        Gap = Duration.Milliseconds(10L << draw.Below(SwarmKey.RequestGap, 6)),
        ReadsPerMille = (hasLeases ? 200 : 100) << draw.Below(SwarmKey.Reads, 3),
        SessionsPerMille = draw.PerMille(SwarmKey.HasSessions, 600) && !calm.HasFlag(SwarmTraits.Sessions)
            ? 100 << draw.Below(SwarmKey.Sessions, 3)
            : 0,
        SessionClients = 1 + draw.Below(SwarmKey.SessionClients, 4),
        HasCrowds = !calm.HasFlag(SwarmTraits.Pace),
        HasWaves = plan.IsSwarm && draw.PerMille(SwarmKey.HasWaves, 920),
    };

    // Removes all variation: everything takes its average time, to the nanosecond, because upper ends are exclusive.
    private static SimOptions Even(SimOptions options)
    {
        Duration operation = (options.Disk.OperationMin + options.Disk.OperationMax) / 2;
        Duration sync = (options.Disk.SyncMin + options.Disk.SyncMax) / 2;
        return options with
        {
            Network = options.Network with
            {
                DelayMin = options.Network.DelayMin + options.Network.DelayMean,
                DelayMean = Duration.Zero,
            },
            Disk = options.Disk with
            {
                OperationMin = operation,
                OperationMax = operation,
                SyncMin = sync,
                SyncMax = sync,
            },
        };
    }

    private static SimOptions WithPace(SimOptions options, Draw draw) => options with
    {
        ApplyMean = Duration.Microseconds(10L << draw.Below(SwarmKey.ApplyMean, 12)),
        StepMean = draw.PerMille(SwarmKey.HasInstantSteps, 500)
            ? Duration.Zero
            : Duration.Microseconds(20L << draw.Below(SwarmKey.StepMean, 6)),
        Disk = new SimDiskOptions
        {
            SyncMax = Duration.Microseconds(200L << draw.Below(SwarmKey.SyncMax, 8)),
            CopiesOnWrite = draw.PerMille(SwarmKey.CopiesOnWrite, 250),
        },
    };

    // Leases depend on the clocks, so with leases the drift goes up to the permitted limit.
    private static int DriftMaxOf(Draw draw, bool hasLeases) => hasLeases
        ? RaftOptions.ClockDriftPpmLimit >> draw.Below(SwarmKey.Drift, 3)
        : 100 << draw.Below(SwarmKey.Drift, 10);

    // Draws how often snapshots are taken, from every few entries to never, and how much of the log is kept, from
    // nothing to a lot.
    private static ServerOptions WithSnapshots(ServerOptions options, Draw draw) => draw.PerMille(SwarmKey.HasUsualSnapshots, 250)
        ? options
        : options with
        {
            SnapshotEntries = 5UL << draw.Below(SwarmKey.SnapshotEntries, 7),
            SnapshotBytes = 1L << (10 + draw.Below(SwarmKey.SnapshotBytes, 8)),
            SnapshotChunkBytes = 64 << draw.Below(SwarmKey.SnapshotChunkBytes, 5),
            TrailingEntries = draw.PerMille(SwarmKey.KeepsNoTrail, 300) ? 0UL : 1UL << draw.Below(SwarmKey.TrailingEntries, 8),
            TrailingBytes = draw.PerMille(SwarmKey.LimitsTrail, 200)
                ? 64L << draw.Below(SwarmKey.TrailingBytes, 6)
                : options.TrailingBytes,
        };

    // Draws the size of appends, from one entry to many, and of segments, from a few entries to some hundreds.
    private static ServerOptions WithLimits(ServerOptions options, Draw draw)
    {
        ServerOptions limited = options with
        {
            SegmentBytes = draw.PerMille(SwarmKey.HasLargeSegments, 60)
                ? 3L << 19
                : 4L << (10 + draw.Below(SwarmKey.SegmentBytes, 5)),
            LogMemoryBytes = draw.PerMille(SwarmKey.PagesLog, 400)
                ? 4L << (10 + draw.Below(SwarmKey.LogMemoryBytes, 4))
                : options.LogMemoryBytes,
            InitialAutopilot = options.InitialAutopilot with
            {
                MinQuorum = draw.PerMille(SwarmKey.HasMinQuorum, 500) ? draw.Below(SwarmKey.MinQuorum, 6UL) : 0UL,
            },
            UncommittedEntriesMax = draw.PerMille(SwarmKey.LimitsUncommitted, 300)
                ? 16 << draw.Below(SwarmKey.UncommittedEntries, 8)
                : options.UncommittedEntriesMax,
        };
        return draw.PerMille(SwarmKey.HasUsualAppends, 500)
            ? limited
            : limited with
            {
                AppendEntriesMax = 1 << draw.Below(SwarmKey.AppendEntries, 4),
                AppendBytesMax = 64 << draw.Below(SwarmKey.AppendBytes, 10),
                InflightAppendsMax = 1 << draw.Below(SwarmKey.InflightAppends, 6),
            };
    }

    // Heartbeats are half of all messages, so most worlds have fewer than usual.
    private static ServerOptions WithTimeouts(ServerOptions options, Draw draw)
    {
        bool hasFew = draw.PerMille(SwarmKey.HasFewHeartbeats, 850);
        return draw.PerMille(SwarmKey.HasShortTimeouts, 500)
            ? Quicken(options) with { HeartbeatInterval = Duration.Milliseconds(hasFew ? 100 : 40) }
            : options with { HeartbeatInterval = hasFew ? Duration.Milliseconds(66) : options.HeartbeatInterval };
    }

    // Shortens all intervals, so that there are more elections and more rounds of autopilot in the same time.
    private static ServerOptions Quicken(ServerOptions options) => options with
    {
        ElectionTimeout = Duration.Milliseconds(400),
        AnnounceInterval = Duration.Milliseconds(500),
        FailureTimeout = Duration.Seconds(2),
        AutopilotStateInterval = Duration.Milliseconds(500),
        AutopilotReconcileInterval = Duration.Seconds(2),
        InitialAutopilot = options.InitialAutopilot with { ServerStabilizationTime = Duration.Seconds(2) },
    };
}
