using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>Fires once, right after the step in which a server meets a condition, if that happens before the timeout.</summary>
internal sealed class OneShot(FaultContext fault, Duration within, OneShot.Condition isAwaited, Action<int> act) : IFaultTrigger
{
    private readonly Duration _end = fault.World.Now + within;
    private bool _isOver;

    public delegate bool Condition(in ServerObservation seen);

    public void Observe(in ServerObservation seen)
    {
        if (!_isOver && fault.World.Now < _end && isAwaited(seen))
        {
            _isOver = true;
            int server = seen.Server;
            fault.Later(Duration.Zero, () => act(server));
        }
    }

    public void End() => _isOver = true;
}
