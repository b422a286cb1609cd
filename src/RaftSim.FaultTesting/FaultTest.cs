using FsCheck;
using FsCheck.Fluent;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Simulation;

namespace RaftSim.Testing;

/// <summary>
/// A property of a replicated state machine under faults. Every run also checks that no acknowledged write is lost, that no read
/// is stale, that all servers compute the same results, and that the cluster converges after healing.
/// </summary>
/// <typeparam name="TMachine">The state machine.</typeparam>
/// <param name="createStateMachine">Creates a new state machine, at every start of every server.</param>
public class FaultTest<TMachine>(Func<TMachine> createStateMachine)
    where TMachine : class, IStateMachine
{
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

    /// <summary>Returns the property for FsCheck that no generated schedule fails.</summary>
    public Property ToProperty() =>
        Prop.ForAll(Schedules.ToArbitrary(), schedule => RunAsync(schedule).GetAwaiter().GetResult());

    /// <summary>
    /// Runs one schedule, heals the cluster, and checks it. Throws <see cref="FaultTestException"/> if it fails.
    /// </summary>
    public Task RunAsync(FaultSchedule schedule)
    {
        ArgumentNullException.ThrowIfNull(schedule);
        return Task.Run(() => RunOnPoolAsync(schedule));
    }

    private async Task RunOnPoolAsync(FaultSchedule schedule)
    {
        await using ClusterDriver cluster = Target.Create(new(schedule, createStateMachine, Configure));
        ScheduleRun run = new(cluster);
        string when = "at the start";
        try
        {
            await run.StartAsync();
            foreach ((int index, FaultStep step) in schedule.Steps.Index())
            {
                when = $"at step {index + 1}, {step}";
                await step.Run(run);
                await run.TickAsync();
                await ClusterView<TMachine>.CheckAsync(run, AfterEachStep);
            }

            when = "after healing";
            await new ConvergenceCheck(run).RunAsync();
            await ClusterView<TMachine>.CheckAsync(run, AfterEachStep + AfterHealing);
        }
        catch (Exception cause)
        {
            string replay = cluster is SimulatedCluster
                ? "This replays it exactly, within one release of RaftSim"
                : "Timing differs on real nodes, so this may not fail every time";
            throw new FaultTestException(
                schedule, $"On {Target}, {when}: {cause.Message}\n{replay}:\nawait test.RunAsync({schedule});", cause);
        }
        finally
        {
            run.Clients.Stop();
        }
    }
}

/// <summary>A property of Raft, autopilot or a transport, for which any state machine will do.</summary>
public sealed class FaultTest() : FaultTest<IStateMachine>(static () => new TallyMachine());
