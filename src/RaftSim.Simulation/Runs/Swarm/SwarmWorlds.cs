using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// Creates worlds whose configuration is also drawn from the seed. The command line and campaigns run such worlds.
/// </summary>
internal static class SwarmWorlds
{
    // Sub-streams of the swarm's draw.
    private const int SwarmPart = 1_000;

    private const int StateLimitsPart = 1;

    /// <summary>Returns the draws for <see cref="SwarmKey"/>.</summary>
    public static Draw DrawOf(ulong seed) => Draw.Of(seed, RandomStream.Swarm).At(SwarmPart);

    /// <summary>Returns the number of servers in the world of a seed if it has only voters.</summary>
    public static int DefaultSizeOf(ulong seed, FaultPlan plan)
    {
        // Many kinds of faults need at least three servers, so faults that are requested by name always get that many.
        Draw draw = DrawOf(seed);
        return plan.IsSwarm && draw.PerMille(SwarmKey.HasOneOrTwoServers, 150)
            ? 1 + draw.Below(SwarmKey.Servers, 2)
            : 3 + draw.Below(SwarmKey.Servers, 3);
    }

    public static SimWorld MakeSwarm(
        ulong seed, int? servers, int? zones, FaultPlan plan, SwarmTraits disabled, Func<SimOptions, SimOptions> adjust)
    {
        Rule.Require(
            zones is null or (>= 0 and <= SimWorld.ZonesMax), nameof(zones), zones ?? 0, $"must be 0 to {SimWorld.ZonesMax}");
        ClusterShape shape = ClusterShape.Of(seed, servers, zones, plan, !Has(SwarmTraits.Zones));
        Draw draw = DrawOf(seed);
        IReadOnlyList<FaultKind> kinds = plan.KindsOf(seed);
        bool drifts = kinds.Contains(FaultKind.Drift);
        bool hasLeases = draw.PerMille(SwarmKey.HasLeases, drifts ? 700 : 550);
        int driftPpmMax = drifts && Has(SwarmTraits.Clocks) ? DriftMaxOf(draw, hasLeases) : 0;
        bool hasSkew = kinds.Contains(FaultKind.Skew) && Has(SwarmTraits.Clocks);
        bool isLowLatency = draw.PerMille(SwarmKey.IsLowLatency, 400) || !Has(SwarmTraits.Distance);
        int latencyScale = isLowLatency ? 1 : 2 << draw.Below(SwarmKey.LatencyScale, 8);
        bool isBuiltIn = true;
        SimOptions options = new()
        {
            SendsRareRequests = true,
            EndsWithFaultFreeChecks = true,
            Network = LinkOptions.Calm with
            {
                DelayMin = LinkOptions.Calm.DelayMin * latencyScale,
                DelayMean = LinkOptions.Calm.DelayMean * latencyScale,
            },
            EncodesMessages = draw.PerMille(SwarmKey.EncodesMessages, 300) && Has(SwarmTraits.Messages),
            DriftPpmMax = driftPpmMax,
            WallSkewMax = hasSkew ? Duration.Seconds(6 * 3600) : Duration.Zero,
            Newcomers = shape.JoiningServers,
            NewcomersJoin = shape.JoinsByRequest,
            Configure = (server, options) => DrawnPolicies.AddTo(shape.ApplyTo(server, Configure(options)), server, draw),
        };
        Workload workload = DrawWorkload(draw, plan, disabled, hasLeases);
        options = DrawMachines(options, draw, disabled);
        SimOptions adjusted = adjust(options);
        isBuiltIn = adjusted.Engine.IsBuiltIn;
        bool isCustom = adjusted.StateMachine != options.StateMachine;
        SimOptions limited = Has(SwarmTraits.Limits) ? WithStateLimits(adjusted, draw, isCustom) : adjusted;
        if (Has(SwarmTraits.Limits) && adjusted.Workload is null && workload.KeysPerMille > 0)
        {
            limited = WithKeyLimits(limited, draw.At(StateLimitsPart));
        }

        bool hasServices = Has(SwarmTraits.Sessions) && DrawnServices.IsApplicable(options, adjusted, plan);
        SimOptions withServices = hasServices ? DrawnServices.AddTo(limited, seed) : limited;
        int count = servers ?? Math.Max(shape.Servers, adjusted.Newcomers + 1);
        Workload adjustedWorkload = adjusted.Workload?.WithDefaultsFrom(workload) ?? workload;
        SimWorld world = new(seed, count, withServices);
        world.Runner.Origin = new(plan, adjustedWorkload, disabled, zones, IsAdjusted: !ReferenceEquals(adjusted, options));
        return world.WithFaults(plan).WithWorkload(adjustedWorkload);

        bool Has(SwarmTraits trait) => (disabled & trait) == SwarmTraits.None;

        // The bound is exactly the maximum drift of the clocks, so that leases are tested at their limit.
        // It runs when the engine is known. Only the built-in one has leases, and several appends in flight.
        ServerOptions Configure(ServerOptions defaults)
        {
            ServerOptions drawn = DrawSettings(defaults, draw, disabled);
            return drawn with
            {
                // A server with a fixed ID keeps it after its disk is wiped.
                Id = draw.PerMille(SwarmKey.HasFixedIds, 500) && Has(SwarmTraits.Ids) ? new ServerId(drawn.Name) : drawn.Id,
                ReadLease = hasLeases && Has(SwarmTraits.Leases) && isBuiltIn,
                InflightAppendsMax = (isBuiltIn ? drawn : defaults).InflightAppendsMax,
                ClockDriftPpmMax = driftPpmMax,
            };
        }
    }

    private static SimOptions DrawMachines(SimOptions options, Draw draw, SwarmTraits disabled)
    {
        if (!disabled.HasFlag(SwarmTraits.Pace))
        {
            options = WithLatencies(options, draw);
        }

        if (disabled.HasFlag(SwarmTraits.Jitter))
        {
            options = WithoutJitter(options);
        }

        if (!disabled.HasFlag(SwarmTraits.Snapshots))
        {
            options = WithStateOnDisk(options, draw);
        }

        return options;
    }

    private static ServerOptions DrawSettings(ServerOptions options, Draw draw, SwarmTraits disabled)
    {
        if (!disabled.HasFlag(SwarmTraits.Timeouts))
        {
            options = WithTimeouts(options, draw);
        }

        if (!disabled.HasFlag(SwarmTraits.Snapshots))
        {
            options = WithSnapshots(options, draw);
        }

        if (!disabled.HasFlag(SwarmTraits.Limits))
        {
            options = WithLimits(options, draw);
        }

        return options;
    }

    private static Workload DrawWorkload(Draw draw, FaultPlan plan, SwarmTraits disabled, bool hasLeases) => new()
    {
        Gap = Duration.Milliseconds(10L << draw.Below(SwarmKey.RequestGap, 6)),
        ReadsPerMille = (hasLeases ? 200 : 100) << draw.Below(SwarmKey.Reads, 3),
        SessionsPerMille = draw.PerMille(SwarmKey.HasSessions, 600) && !disabled.HasFlag(SwarmTraits.Sessions)
            ? 100 << draw.Below(SwarmKey.Sessions, 3)
            : 0,
        SessionClients = 1 + draw.Below(SwarmKey.SessionClients, 4),
        KeysPerMille = draw.PerMille(SwarmKey.HasKeys, 350) && !disabled.HasFlag(SwarmTraits.Sessions)
            ? 150 << draw.Below(SwarmKey.Keys, 3)
            : 0,
        HasBursts = !disabled.HasFlag(SwarmTraits.Pace),
        HasLoadPeaks = plan.IsSwarm && draw.PerMille(SwarmKey.HasLoadPeaks, 920),
    };

    // Removes all jitter: everything takes its mean time, to the nanosecond, because upper bounds are exclusive.
    private static SimOptions WithoutJitter(SimOptions options)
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

    private static SimOptions WithLatencies(SimOptions options, Draw draw) => options with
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
        ? ConsensusOptions.ClockDriftPpmLimit >> draw.Below(SwarmKey.Drift, 3)
        : 100 << draw.Below(SwarmKey.Drift, 10);

    // Draws how often snapshots are taken, from every few entries to never, and how much of the log is kept, from
    // nothing to a lot.
    private static ServerOptions WithSnapshots(ServerOptions options, Draw draw) =>
        draw.PerMille(SwarmKey.HasDefaultSnapshots, 250)
        ? options
        : options with
        {
            SnapshotEntries = 5UL << draw.Below(SwarmKey.SnapshotEntries, 7),
            SnapshotBytes = 1L << (10 + draw.Below(SwarmKey.SnapshotBytes, 8)),
            SnapshotChunkBytes = 64 << draw.Below(SwarmKey.SnapshotChunkBytes, 5),
            TrailingEntries = draw.PerMille(SwarmKey.NoTrailingLog, 300) ? 0UL : 1UL << draw.Below(SwarmKey.TrailingEntries, 8),
            TrailingBytes = draw.PerMille(SwarmKey.LimitsTrailingBytes, 200)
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
            LogMemoryBytes = draw.PerMille(SwarmKey.LimitsLogMemory, 400)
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
        return draw.PerMille(SwarmKey.HasDefaultAppends, 500)
            ? limited
            : limited with
            {
                AppendEntriesMax = 1 << draw.Below(SwarmKey.AppendEntries, 4),
                AppendBytesMax = 64 << draw.Below(SwarmKey.AppendBytes, 10),
                InflightAppendsMax = 1 << draw.Below(SwarmKey.InflightAppends, 6),
            };
    }

    // Heartbeats are half of all messages, so most worlds have fewer than the default.
    private static ServerOptions WithTimeouts(ServerOptions options, Draw draw)
    {
        bool hasFew = draw.PerMille(SwarmKey.HasFewHeartbeats, 850);
        return draw.PerMille(SwarmKey.HasShortTimeouts, 500)
            ? Processes.WithShortTimeouts(options) with { HeartbeatInterval = Duration.Milliseconds(hasFew ? 100 : 40) }
            : options with { HeartbeatInterval = hasFew ? Duration.Milliseconds(66) : options.HeartbeatInterval };
    }

    // Lowers the limits until a few tokens and the state of a TallyMachine reach them. A custom state machine's state may be so
    // large that saving it in small parts would take longer than the run.
    private static SimOptions WithStateLimits(SimOptions options, Draw swarm, bool isCustom)
    {
        Draw draw = swarm.At(StateLimitsPart);
        StateLimits defaults = new();
        StateLimits limits = new(
            isCustom ? defaults.SavedPartBytes : 48 + draw.Below(LimitKey.PartBytes, 8 << draw.Below(LimitKey.PartScale, 8)),
            draw.PerMille(LimitKey.LimitsAclRecords, 600) ? 150 + draw.Below(LimitKey.AclRecordBytes, 500) : defaults.RecordBytes,
            draw.PerMille(LimitKey.LimitsChanges, 600) ? 64 << draw.Below(LimitKey.ChangesChars, 4) : defaults.ChangeLogChars);
        return options with { Configure = (number, server) => options.Configure(number, server) with { StateLimits = limits } };
    }

    // Keys expire within a run. Each server has its own limits, because only those of the leader may count.
    private static SimOptions WithKeyLimits(SimOptions options, Draw draw)
    {
        int? keysMax = draw.PerMille(LimitKey.LimitsKeys, 300) ? 2 << draw.Below(LimitKey.Keys, 5) : null;
        int? resultBytes = draw.PerMille(LimitKey.LimitsResults, 200) ? 15 : null;
        return options with { Configure = (number, server) => Limit(options.Configure(number, server), number) };

        ServerOptions Limit(ServerOptions server, int number) => server with
        {
            IdempotencyKeysMax = (keysMax + number) ?? server.IdempotencyKeysMax,
            StateLimits = server.StateLimits with
            {
                KeptResultBytes = (resultBytes + (number % 2)) ?? server.StateLimits.KeptResultBytes,
                KeyLifetimeSecondsMin = 1,
                KeyMarginSeconds = 0,
            },
        };
    }

    // Half of these state machines sync in the background, in 10 ms to 2.5 s.
    private static SimOptions WithStateOnDisk(SimOptions options, Draw draw)
    {
        Duration delay = draw.PerMille(SwarmKey.SyncsStateLater, 500)
            ? Duration.Milliseconds(10L << draw.Below(SwarmKey.StateSyncDelay, 9))
            : Duration.Zero;
        return draw.PerMille(SwarmKey.HasStateOnDisk, 200)
            ? options with { StateMachine = () => new DiskTallyMachine(delay) }
            : options;
    }

    // Draw keys for a world's limits.
    private static class LimitKey
    {
        public const ushort PartScale = 1;
        public const ushort PartBytes = 2;
        public const ushort LimitsAclRecords = 3;
        public const ushort AclRecordBytes = 4;
        public const ushort LimitsChanges = 5;
        public const ushort ChangesChars = 6;
        public const ushort LimitsKeys = 40;
        public const ushort Keys = 41;
        public const ushort LimitsResults = 42;
    }
}
