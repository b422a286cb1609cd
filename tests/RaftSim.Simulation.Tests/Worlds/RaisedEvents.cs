using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Collects the events of all servers of a world.</summary>
internal sealed class RaisedEvents : IChecker
{
    public string Name => "events";

    public List<(int Server, ServerEvent Event)> All { get; } = [];

    public void Raised(int server, in ServerEvent raised) => All.Add((server, raised));

    public int Count(EventAction action, EventPhase phase) =>
        All.Count(seen => seen.Event.Code.Action == action && seen.Event.Code.Phase == phase);

    /// <summary>Returns the texts of the refusals that a server has reported.</summary>
    public string[] RefusalsOf(int server) =>
    [
        .. All.Where(seen => seen.Server == server && seen.Event.Kind == ServerEventKind.Refused).Select(seen => seen.Event.Text),
    ];
}
