using FsCheck;
using FsCheck.Fluent;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Simulation;

namespace RaftSim.Testing;

/// <summary>
/// A property of a replicated state machine under faults. Every run also checks that no acknowledged write is lost, that no read
/// is stale, that all servers and a reference replica compute the same results, and that the cluster converges after healing.
/// </summary>
/// <typeparam name="TMachine">The state machine.</typeparam>
/// <param name="createStateMachine">Creates a new state machine, at every start of every server.</param>
public class FaultTest<TMachine>(Func<TMachine> createStateMachine)
    where TMachine : class, IStateMachine
{
    private const int SimulatedRunsMax = 1_000;
    private const int RealRunsMax = 100;

    /// <summary>The kind of cluster that runs the schedules. Default: the simulator.</summary>
    public FaultTarget Target { get; init; } = FaultTarget.Simulator;

    /// <summary>The schedules of <see cref="ToProperty"/>.</summary>
    public FaultScheduleGenerator Schedules { get; init; } = new();

    /// <summary>
    /// Changes the settings of each server, which are named s0, s1 and so on. Timeouts are short already, and snapshots frequent.
    /// The target sets the address, the transport, the engine and the data directory afterwards.
    /// </summary>
    public Action<RaftServerOptions>? Configure { get; init; }

    /// <summary>Checks the cluster after each step and after healing, by throwing. Servers may lag behind each other.</summary>
    public Action<ClusterView<TMachine>>? AfterEachStep { get; init; }

    /// <summary>Checks the cluster when all faults have ended and all members have applied the same log.</summary>
    public Action<ClusterView<TMachine>>? AfterHealing { get; init; }

    /// <summary>What each operation must return. The history is checked against it after healing. Default: none.</summary>
    public SequentialModel? Model { get; init; }

    /// <summary>
    /// Your client code. It gets each command and query of the schedule as text, makes any requests for it, and returns the
    /// result that <see cref="Model"/> sees. If it throws <see cref="RaftRequestException"/> or is cancelled, the outcome is
    /// unknown. Default: each is sent to the state machine as it is.
    /// </summary>
    public Func<FaultClient, string, Task<string>>? Client { get; init; }

    /// <summary>
    /// Creates the next version of the state machine, which <see cref="FaultStep.Upgrade"/> installs on a server, and healing on
    /// all. Default: there is no upgrade.
    /// </summary>
    public Func<IStateMachine>? UpgradedStateMachine { get; init; }

    /// <summary>
    /// A job on the leader: returns the command for a fencing token, or an empty array for none. A server sends it every 200 ms
    /// during its leadership session, even while it is paused. Default: no job.
    /// </summary>
    public Func<ulong, byte[]>? LeaderJob { get; init; }

    /// <summary>Returns the property for FsCheck that no generated schedule fails. A failing one is shrunk.</summary>
    public Property ToProperty() => Prop.ForAll(
        Schedules.ToGenerator(CanApply, hangsDisks: Target != FaultTarget.Simulator)
            .Select(static schedule => new GeneratedSchedule(schedule)).ToArbitrary(),
        generated =>
        {
            if (TryRun(Target, generated.Schedule) is { } failure)
            {
                throw Shrink(failure).ToException();
            }
        });

    /// <summary>
    /// Runs one schedule, heals the cluster, and checks it. Throws <see cref="FaultTestException"/> if it fails.
    /// </summary>
    public Task RunAsync(FaultSchedule schedule)
    {
        ArgumentNullException.ThrowIfNull(schedule);
        return Task.Run(async () =>
        {
            if (await TryRunAsync(Target, schedule) is { } failure)
            {
                throw failure.ToException();
            }
        });
    }

    private bool CanApply(FaultStepKind kind) => kind switch
    {
        FaultStepKind.Upgrade => UpgradedStateMachine is not null,
        FaultStepKind.ClockJump => Target == FaultTarget.Simulator,
        _ => true,
    };

    // The simulator shrinks faster and further than real nodes, if it has the same failure.
    private ScheduleFailure Shrink(ScheduleFailure failure)
    {
        if (!failure.IsExact && TryRun(FaultTarget.Simulator, failure.Schedule) is { } simulated
            && TryRun(Target, Shrink(simulated).Schedule) is { } confirmed)
        {
            return confirmed;
        }

        return ScheduleShrinker.Shrink(
            failure, schedule => TryRun(failure.Target, schedule), failure.IsExact ? SimulatedRunsMax : RealRunsMax);
    }

    // The thread pool has no synchronization context, so the continuations of a simulated run are inline.
    private ScheduleFailure? TryRun(FaultTarget target, FaultSchedule schedule) =>
        Task.Run(() => TryRunAsync(target, schedule)).GetAwaiter().GetResult();

    private async Task<ScheduleFailure?> TryRunAsync(FaultTarget target, FaultSchedule schedule)
    {
        await using ClusterDriver cluster = target.Create(new(schedule, createStateMachine, Configure)
        {
            CreateUpgraded = UpgradedStateMachine, LeaderJob = LeaderJob, Client = Client,
        });
        ScheduleRun run = new(cluster);
        int? steps = 0;
        try
        {
            await run.StartAsync();
            foreach (FaultStep step in schedule.Steps)
            {
                steps++;
                await step.Run(run);
                await run.TickAsync();
                await ClusterView<TMachine>.CheckAsync(run, AfterEachStep);
            }

            steps = null;
            await new ConvergenceCheck(run).RunAsync();

            // Before an upgrade, all new commands are refused.
            CheckFailedException.ThrowIf(
                Model is null || UpgradedStateMachine is not null ? null : run.History.DescribeIfAllRefused());
            Model?.Check(run.Operations.History());
            await ClusterView<TMachine>.CheckAsync(run, AfterEachStep + AfterHealing);
            return null;
        }
        catch (Exception cause)
        {
            return new(target, schedule, steps, cause) { IsExact = cluster.IsSimulated };
        }
        finally
        {
            run.End();
        }
    }

    // FsCheck prints the argument of a failed property, which has hundreds of operations before it is shrunk.
    private sealed class GeneratedSchedule(FaultSchedule schedule)
    {
        public FaultSchedule Schedule => schedule;

        public override string ToString() => $"a schedule of {schedule.Steps.Count} steps; the exception has the shrunk one";
    }
}

/// <summary>A property of Raft, autopilot or a transport, for which any state machine will do.</summary>
public sealed class FaultTest() : FaultTest<IStateMachine>(static () => new TallyMachine());
