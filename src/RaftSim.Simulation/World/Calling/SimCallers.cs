using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>The hosts, the clock and the timers of the programs that call servers.</summary>
internal sealed class SimCallers(Timeline timeline)
{
    private readonly SlotPool<Action> _timers = new();

    /// <summary>The host of the latest incarnation of each server, by its number.</summary>
    public Lookup<int, SimHost> Hosts { get; } = new();

    /// <summary>How long the world has stood still.</summary>
    public Duration Slept { get; set; }

    /// <summary>The time of all callers. Their clocks are exact.</summary>
    public MonoTime Now => new(timeline.Now - Slept.Nanos);

    /// <summary>Whether the workload has ended.</summary>
    public bool HaveStopped { get; set; }

    /// <summary>Whether a session was used that could have expired.</summary>
    public bool HasUsedSession { get; set; }

    /// <summary>Runs code of callers. It includes classes of the product, so an exception is a violation.</summary>
    public static void Guard(Action action)
    {
        try
        {
            action();
        }
        catch (Exception exception)
            when (exception is not (ViolationException or SimulationFailedException or OperationCanceledException))
        {
            throw new ViolationException("no-exceptions", $"a caller threw {exception}");
        }
    }

    /// <summary>Runs an action after a time, as an event of its own.</summary>
    public void After(Duration span, Action action) =>
        timeline.Schedule(timeline.Now + span.Nanos, SimEventKind.Caller, slot: _timers.Put(action));

    /// <summary>Runs the action of an event.</summary>
    public void Run(int slot) => Guard(_timers.Take(slot));
}
