namespace RaftSim.Simulation.Faults;

/// <summary>Fires once, right after a server has taken a step in an election, if that happens before the timeout.</summary>
internal sealed class ElectionTrigger(FaultContext fault, Duration within, ElectionSteps step, Action<int> act) : IFaultTrigger
{
    private readonly Duration _end = fault.World.Now + within;
    private bool _isOver;

    /// <summary>The server that it waits for. Default: any.</summary>
    public int? Server { get; init; }

    public void ObserveElection(int server, ElectionSteps steps)
    {
        if (!_isOver && fault.World.Now < _end && server == (Server ?? server) && steps.HasFlag(step))
        {
            _isOver = true;
            fault.Later(Duration.Zero, () => act(server));
        }
    }

    public void End() => _isOver = true;
}
