using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a server deletes its request for a new cluster when it hears from a server with data, or gets a log. It must have
/// done so when it next sends a message or stops, because a request survives a crash.
/// </summary>
internal sealed class InitWithdrawn(IReadOnlyWorld world) : IChecker
{
    // The number of the request that each server must have withdrawn.
    private readonly PerServer<int?> _due = new(static _ => null);

    /// <inheritdoc/>
    public string Name => "init-withdrawn";

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        RequireWithdrawn(server);
        if (KnownRequestOf(server) is { } request && FormedOnRequest.ShowsData(world.At(server), envelope))
        {
            _due[server] = request;
        }
    }

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope) => RequireWithdrawn(server);

    /// <inheritdoc/>
    public void Stopped(int server)
    {
        RequireWithdrawn(server);
        _due[server] = null;
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (FormedOnRequest.HasData(observation.Now) && KnownRequestOf(observation.Server) is not null)
        {
            throw new ViolationException(Name, $"server {observation.Server} has a log, and keeps its request for a new cluster");
        }
    }

    private int? KnownRequestOf(int server) =>
        world.At(server).Options.InitRequest is SimInitRequest { IsKnown: true } request ? request.Number : null;

    private void RequireWithdrawn(int server)
    {
        if (KnownRequestOf(server) is { } request && request == _due[server])
        {
            throw new ViolationException(
                Name, $"server {server} has heard from a server that has data, and keeps its request for a new cluster");
        }
    }
}
