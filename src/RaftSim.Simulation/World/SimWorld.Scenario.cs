using RaftSim.Simulation.Scenarios;

namespace RaftSim.Simulation;

// What scenarios need of a world: new servers and upgrades.
public sealed partial class SimWorld
{
    /// <summary>The world as the stage of its scenario; null if it has no scenario.</summary>
    internal WorldStage? Stage { get; private set; }

    /// <summary>Applies everything in a scenario except the make-up of the world.</summary>
    internal SimWorld WithScenario(SimScenario scenario)
    {
        Stage = new WorldStage(this, scenario);
        return this;
    }

    /// <summary>The same as <see cref="Run"/> up to the end of the faults. The cluster need not recover.</summary>
    internal SimulationResult Play(Duration duration)
    {
        try
        {
            Begin(duration);
            Duration end = Now + duration;
            if (!Options.IsChecked)
            {
                new FinalRest(this, Stage!.Scenario).Await();
            }

            RunFor(end - Now);
            _times.End();
        }
        catch (SimulationFailedException)
        {
            // The result contains the violation.
        }

        return Result;
    }

    /// <summary>Schedules an action of a scenario.</summary>
    internal void Later(Duration span, Action action) => _injector!.Later(span, action);

    /// <summary>
    /// Lets servers, callers and the network stand still for a time, with their clocks stopped. Only the script goes on.
    /// </summary>
    internal void Sleep(Duration span)
    {
        Timeline.Postpone(span.Nanos, except: SimEventKind.FaultEnd);
        Callers.Slept += span;
        foreach (SimServer server in _servers)
        {
            server.Clock = server.Clock with { StartedAt = server.Clock.StartedAt + span.Nanos };
            server.DeadlineAt += server.DeadlineAt == long.MaxValue ? 0 : span.Nanos;
        }
    }

    /// <summary>Starts a newcomer, which asks the members that are up for admission.</summary>
    internal void AddServer(int server)
    {
        SimServer added = _servers[server];
        if (added.Presence != Presence.Coming)
        {
            return;
        }

        ServerAddress[] members = [.. _servers.Where(other => other.IsUp).Select(other => other.Options.Address)];
        added.Presence = Presence.Here;
        added.Options = added.Options with { Peers = [_peers[server]], Join = members, WaitToJoin = members.Length == 0 };
        Restart(server);
    }

    /// <summary>Shuts a server down, and starts it with another version after a time.</summary>
    internal void UpgradeInPlace(int server, string version, Duration down)
    {
        IsUpgraded = true;
        _servers[server].Options = _servers[server].Options with { Version = version };
        if (IsUp(server))
        {
            Shutdown(server, () => _injector!.RestartLater(server, down));
        }
        else
        {
            _injector!.RestartLater(server, down);
        }
    }
}
