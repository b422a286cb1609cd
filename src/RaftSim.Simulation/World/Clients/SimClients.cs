using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>The hosts, clock and timers of the simulated clients.</summary>
internal sealed class SimClients(Timeline timeline)
{
    private readonly SlotPool<Action> _timers = new();

    /// <summary>The host of the latest incarnation of each server, by its number.</summary>
    public Lookup<int, SimHost> Hosts { get; } = new();

    /// <summary>How long the world has been suspended.</summary>
    public Duration SuspendedTime { get; set; }

    /// <summary>The current time for all clients. Their clocks do not drift.</summary>
    public MonoTime Now => new(timeline.Now - SuspendedTime.Nanos);

    /// <summary>Whether a workload runs. Otherwise its clients retry nothing.</summary>
    public bool IsWorkloadRunning { get; set; }

    /// <summary>Runs client code. It includes production classes, so an exception is a violation.</summary>
    public static void Guard(Action action)
    {
        try
        {
            action();
        }
        catch (Exception exception) when (exception
            is not (ViolationException or SimulationFailedException or OperationCanceledException or OutOfMemoryException))
        {
            throw new ViolationException(SimEventLoop.NothingThrows, $"a client threw {exception}");
        }
    }

    /// <summary>Runs an action after a delay, as a separate event.</summary>
    public void After(Duration delay, Action action) =>
        timeline.Schedule(timeline.Now + delay.Nanos, SimEventKind.ClientTimer, slot: _timers.Put(action));

    /// <summary>Runs the action of an event.</summary>
    public void Run(int slot) => Guard(_timers.Take(slot));
}
