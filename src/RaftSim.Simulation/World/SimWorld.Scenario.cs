using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Simulation;

// What scenarios need of a world: a cluster at rest, new servers and upgrades.
public sealed partial class SimWorld
{
    private static readonly Duration _formationMax = Duration.Seconds(60);
    private static readonly Duration _restMax = Duration.Seconds(600);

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
            RunFor(duration);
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

    // Waits for a stable cluster: the votes follow the policy, and autopilot has run for long enough to apply the
    // stabilization time to newcomers.
    private void AwaitRest()
    {
        if (Stage?.Scenario is not { StartsSettled: true } scenario)
        {
            return;
        }

        RunUntil(() => Leader is int leader && Status(leader).HasCommittedThisTerm, _formationMax);
        foreach (SimServer server in _servers.Where(server => scenario.Cluster.At(server.Number).IsDown))
        {
            Kill(server.Number);
        }

        ServerOptions options = _servers[0].Options;
        AutopilotConfig config = options.InitialAutopilot;
        Duration stable = options.AutopilotReconcileInterval > config.ServerStabilizationTime
            ? options.AutopilotReconcileInterval
            : config.ServerStabilizationTime;
        Duration end = Now + _restMax;
        Duration since = Now;
        (int? Leader, Configuration? Votes) last = default;
        while (Now < end)
        {
            RunFor(Duration.Seconds(1));
            (int? Leader, Configuration? Votes) now = (Leader, Leader is int leader ? Status(leader).Configuration : null);
            since = now == last && now.Leader is not null ? since : Now;
            last = now;
            bool isHealthy = now.Leader is int healthy && Node(healthy).AutopilotState is { Healthy: true };
            if (Now - since > stable + (options.AutopilotStateInterval * 2) && (isHealthy || Now - since > _formationMax))
            {
                return;
            }
        }
    }
}
