using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Faults;

namespace RaftSim.Simulation;

/// <summary>Describes the configuration of a world, and how to replay it.</summary>
internal sealed class WorldDescription(World world, SeedRun run)
{
    // The command line creates worlds from the seed alone and does not interfere with them, so it cannot replay any other world.
    public string ReplayCommand => run.Injector is not null && IsReplayable ? DescribeCommand() : DescribeProgram();

    // Whether the seed alone determines the run, with nothing filtered, added or adjusted.
    private bool IsReplayable => IsAsDrawn && !world.Filter.IsFiltering && !HasSteps && HasPlannedLength;

    private bool IsAsDrawn => run.Origin is { DisabledTraits: SwarmTraits.None, IsAdjusted: false } drawn
        && ReferenceEquals(world.Workload, drawn.Workload) && ReferenceEquals(run.Plan, drawn.Plan);

    private bool HasSteps => run.Backend?.Scenario.Steps.Count > 0 || run.Driver.HasRunForStory;

    private bool HasPlannedLength => run.PlannedLength is null || run.PlannedLength == run.Length;

    private bool IsBuiltIn => world.Options.Engine.IsBuiltIn;

    private bool IsAdjusted => run.Origin is { IsAdjusted: true };

    // Describes the parts of the world's configuration that the fault counts do not show.
    public string DescribeTraits()
    {
        ServerOptions options = world.Servers[0].Options;
        CultureInfo culture = CultureInfo.InvariantCulture;
        return string.Join(
            ", ",
            $"engine {world.Options.Engine}",
            string.Create(culture, $"election timeout {options.ElectionTimeout}"),
            DescribeShape(),
            options.Id.IsNone ? "random server ids" : "fixed server ids",
            world.Options.EncodesMessages ? "messages encoded as bytes" : "messages passed as objects",
            $"network delay {world.Options.Network.DelayMin.Rounded()} "
                + $"plus {world.Options.Network.DelayMean.Rounded()} on average",
            DescribeMessageFaults(),
            string.Create(culture,
                $"disk operations {world.Options.Disk.OperationMin.Rounded()} to {world.Options.Disk.OperationMax.Rounded()}"),
            string.Create(culture, $"syncs {world.Options.Disk.SyncMin.Rounded()} to {world.Options.Disk.SyncMax.Rounded()}"),
            (world.Options.Disk.CopiesOnWrite ? "copy-on-write disks" : "disks that overwrite in place") + DescribeStateOnDisk(),
            string.Create(culture, $"mean apply time {world.Options.ApplyMean.Rounded()}") + DescribeServices(),
            string.Create(culture, $"mean step time {world.Options.StepMean.Rounded()}"),
            string.Create(culture, $"clock drift up to {world.Options.DriftPpmMax} ppm"),
            $"wall clock skew up to {world.Options.WallSkewMax.Rounded()}",
            options.ReadLease ? $"read leases with a drift bound of {options.ClockDriftPpmMax} ppm" : "no read leases",
            string.Create(culture, $"a snapshot every {options.SnapshotEntries} entries or {options.SnapshotBytes} bytes"),
            string.Create(culture,
                $"{options.TrailingEntries} trailing entries, snapshot chunks of {options.SnapshotChunkBytes} bytes"),
            string.Create(culture, $"log segments of {options.SegmentBytes} bytes, appends of up to {options.AppendEntriesMax} "
                + $"entries or {options.AppendBytesMax} bytes{(IsBuiltIn ? $", {options.InflightAppendsMax} in flight" : "")}"),
            string.Create(culture, $"at most {options.UncommittedEntriesMax} uncommitted entries"),
            string.Create(culture, $"{options.LogMemoryBytes} bytes of log in memory"),
            string.Create(culture, $"fault duration {FaultInjector.MeanDurationOf(world.Seed, run.Plan).Rounded()}"),
            DescribeGaps(),
            string.Create(culture, $"MinQuorum {options.InitialAutopilot.MinQuorum}") + DescribePolicies(),
            FaultInjector.IgnoresSuspects(world.Seed, run.Plan)
                ? "disk loss even while other servers seem dead"
                : "disk loss only within safe limits",
            string.Create(
                culture,
                    $"a request every {world.Workload.Gap.Rounded()}"
                + $"{(world.Workload.HasLoadPeaks ? " in waves" : "")} "
                + $"(per 1000 requests: {world.Workload.ReadsPerMille} reads, "
                + $"{world.Workload.SessionsPerMille} in sessions), session clients: "
                + $"{world.Workload.SessionClients}"));
    }

    private string DescribeCommand()
    {
        string zones = run.Origin!.Zones is int count ? $" --zones {count}" : "";
        string requirements = string.Concat(run.Requirements.Select(requirement => $" --require '{requirement}'"));
        return string.Create(
            CultureInfo.InvariantCulture,
            $"dotnet run --project src/RaftSim.Cli -- simulate --seed {world.Seed} --servers {world.ServerCount}{zones} "
            + $"--duration {run.Length} --faults {run.Plan}{run.Origin.Option}{requirements}");
    }

    private string DescribeProgram() => IsAdjusted
        ? FormattableString.Invariant($"the same program again, with SimWorld.Swarm({world.Seed}, ...)")
        : FormattableString.Invariant($"the same program again, with new SimWorld({world.Seed}, {world.ServerCount}, ...)");

    private string DescribePolicies()
    {
        int[] priorities = [.. world.Servers.Select(static server => ServerTraits.PriorityOf(server.Options.Meta))];
        Duration delay = ServerTraits.PruneDelayOf(world.Servers[0].Options.Meta);
        string listed = string.Join(' ', priorities.Select(static one => one.ToString(CultureInfo.InvariantCulture)));
        return (priorities.Distinct().Count() > 1 ? $", leader priorities {listed}" : "")
            + (delay > Duration.Zero ? $", PruneDelay {delay}" : "");
    }

    private string DescribeStateOnDisk() => world.Versions.Validator switch
    {
        DiskTallyMachine { SyncDelay.Nanos: > 0 } tally => $", states on disk that are durable after {tally.SyncDelay}",
        IDiskStateMachine => ", states on disk",
        _ => "",
    };

    private string DescribeServices()
    {
        TallyFeatures used = TallyServices.Of(world.Versions.Validator)?.Features ?? TallyFeatures.None;
        string features = used == TallyFeatures.None
            ? ""
            : $", a state machine with {string.Join(" and ", used.ToString().Split(", ").Select(FaultCounts.ToKebabCase))}";
        return world.Jobs is null ? features : $"{features}, a job on the leader";
    }

    private string DescribeShape()
    {
        if (!world.Membership.IsHeterogeneous)
        {
            return "no zones";
        }

        CultureInfo culture = CultureInfo.InvariantCulture;
        List<string> servers = [];
        foreach (SimServer server in world.Servers)
        {
            ServerMetadata one = ServerMetadata.Of(server);
            string zone = server.Options.Meta.GetValueOrDefault(ServerTraits.ZoneTag, "no zone");
            string version = one.GetVersion(server.Options.InitialAutopilot);
            string replica = one.IsReadReplica ? " replica" : "";
            string suffix = server.Number < world.ServerCount - world.Options.Newcomers ? "" : " (joins later)";
            servers.Add(string.Create(culture, $"s{server.Number} {zone} {version}{replica}{suffix}"));
        }

        return string.Join("; ", servers);
    }

    private string DescribeMessageFaults()
    {
        LinkOptions worst = FaultRates.Degrade(world.Seed, run.RequestedKinds, world.Options.Network);
        CultureInfo culture = CultureInfo.InvariantCulture;
        return string.Create(culture, $"message faults per 1000 ({worst.DropPerMille} dropped, ")
            + string.Create(culture, $"{worst.DuplicatePerMille} duplicated, {worst.ReorderPerMille} reordered, ")
            + string.Create(culture,
                $"{worst.SlowPerMille} delayed, {worst.LateCopyPerMille} duplicated late, {worst.CorruptPerMille} corrupted)");
    }

    private string DescribeGaps()
    {
        string[] gaps =
        [
            .. run.RequestedKinds.Where(FaultKinds.IsDiscrete)
                .Select(kind =>
                    $"{FaultCounts.NameOf(kind)} every {FaultRates.MeanInterval(world.Seed, run.Plan, kind).Rounded()}"),
        ];
        return gaps.Length == 0 ? "no timed faults" : $"on average {string.Join(", ", gaps)}";
    }
}
