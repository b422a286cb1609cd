using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;

namespace RaftSim.Simulation;

/// <summary>
/// Draws the services that the built-in state machine of a world uses, and the checks that end its run.
/// </summary>
internal static class DrawnServices
{
    private const int ThrowsPerMille = 15;

    /// <summary>Returns whether a world has all faults, and neither a custom state machine nor a custom workload.</summary>
    public static bool IsApplicable(SimOptions drawn, SimOptions adjusted, FaultPlan plan) =>
        plan.IsSwarm && adjusted is { UpgradedStateMachine: null, Workload: null, FatalCommand: null, LeaderJob: null }
        && adjusted.StateMachine == drawn.StateMachine;

    public static SimOptions AddTo(SimOptions options, ulong seed)
    {
        Draw draw = Draw.Of(seed, RandomStream.Services);
        TallyFeatures features = Drawn(ServiceKey.Events, 600, TallyFeatures.Events)
            | Drawn(ServiceKey.Wakes, 300, TallyFeatures.Wakes)
            | Drawn(ServiceKey.Checksum, 500, TallyFeatures.Checksum)
            | Drawn(ServiceKey.Validation, 250, TallyFeatures.Validation)
            | Drawn(ServiceKey.SlowQueries, 250, TallyFeatures.SlowQueries)
            | Drawn(ServiceKey.WholeItems, 300, TallyFeatures.WholeItems)
            | Drawn(ServiceKey.FailedCommand, 300, TallyFeatures.FailedCommand);
        Duration? syncDelay = (options.StateMachine() as DiskTallyMachine)?.SyncDelay;
        bool injectsFailures = features.HasFlag(TallyFeatures.FailedCommand) && syncDelay is null
            && draw.PerMille(ServiceKey.InjectsFailedCommands, 400);
        return options with
        {
            StateMachine = () => syncDelay is { } delay
                ? new DiskTallyMachine(delay, features)
                : new TallyMachine { Services = new(features) },
            FatalCommand = features.HasFlag(TallyFeatures.FailedCommand) ? TallyServices.FailedCommand : options.FatalCommand,
            ThrowsPerMille = injectsFailures ? ThrowsPerMille : options.ThrowsPerMille,
            LeaderJob = draw.PerMille(ServiceKey.Job, 250) ? static _ => [] : null,
            CheckersOf = world => [.. options.CheckersOf(world), .. ChecksOf(world, features, draw)],
        };

        TallyFeatures Drawn(ushort key, int perMille, TallyFeatures feature) =>
            draw.PerMille(key, perMille) ? feature : TallyFeatures.None;
    }

    private static IEnumerable<IChecker> ChecksOf(SimWorld world, TallyFeatures features, Draw draw)
    {
        if (features.HasFlag(TallyFeatures.Wakes) && draw.PerMille(ServiceKey.AlarmCheck, 500))
        {
            yield return new AlarmCheck(world.Parts);
        }

        if (features.HasFlag(TallyFeatures.Events) && draw.PerMille(ServiceKey.HasEventBufferCheck, 80))
        {
            yield return new EventBufferCheck(world.Parts, isByBytes: draw.PerMille(ServiceKey.OverflowsByBytes, 300));
        }

        if (features.HasFlag(TallyFeatures.FailedCommand))
        {
            yield return new SkipCheck(world.Parts, draw.At(ServiceKey.FailedCommand).Stream());
        }

        if (draw.PerMille(ServiceKey.DivergenceCheck, 200))
        {
            yield return new DivergenceCheck(
                world.Parts, world.Checkers.Find<Checksums>()!, draw.At(ServiceKey.DivergenceCheck).Stream());
        }
    }

    private static class ServiceKey
    {
        public const ushort Events = 1;
        public const ushort Wakes = 2;
        public const ushort Checksum = 3;
        public const ushort Validation = 4;
        public const ushort SlowQueries = 5;
        public const ushort FailedCommand = 6;
        public const ushort Job = 7;
        public const ushort AlarmCheck = 8;
        public const ushort HasEventBufferCheck = 9;
        public const ushort OverflowsByBytes = 10;
        public const ushort DivergenceCheck = 11;
        public const ushort WholeItems = 20;
        public const ushort InjectsFailedCommands = 50;
    }
}
