using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Ending;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the conditions that a world must meet after all faults have ended. Each is broken by lost messages.</summary>
public sealed class PlantedLivenessTests
{
    // A world that does not elect a leader is detected. Here all messages are lost.
    [Fact]
    public void A_world_without_a_leader_is_detected()
    {
        SimWorld world = FaultFreeWorld(631, out _);
        world.Network.Rule = static (_, _, _) => Verdict.Drop;
        world.RunFor(Duration.Seconds(20));
        Assert.Contains("no leader has committed an entry of its term", LivenessFailure(world), StringComparison.Ordinal);
    }

    // A leader that still treats a returned server as dead is detected. Here autopilot computes a state only
    // once, when it starts to lead.
    [Fact]
    public void A_leader_that_ignores_a_returning_server_is_detected()
    {
        SimWorld world =
            FaultFreeWorld(632, out int gone, options => options with { AutopilotStateInterval = Duration.Seconds(86_400) });
        world.Crash(gone);
        world.RunFor(Duration.Seconds(60));
        int old = world.Leader!.Value;
        world.Crash(old);
        Assert.True(world.RunUntil(() => world.Leader is int leader && leader != old, Duration.Seconds(30)));
        world.RunFor(Duration.Seconds(10));
        world.Restart(gone);
        world.Restart(old);
        Assert.Contains("the leader does not consider every server alive", LivenessFailure(world), StringComparison.Ordinal);
    }

    // A server that does not catch up is detected. Here it gets heartbeats but no entries.
    [Fact]
    public void A_server_that_does_not_catch_up_is_detected()
    {
        SimWorld world = FaultFreeWorld(633, out int behind);
        world.Network.Rule = (_, to, envelope) =>
            to == behind && envelope.Message.Kind == ServerMessageKind.Raft
                && envelope.Message.Raft.Kind is RaftMessageKind.Append or RaftMessageKind.Snapshot
                ? Verdict.Drop
                : Verdict.Keep;
        Assert.Contains("not every server has all committed entries", LivenessFailure(world), StringComparison.Ordinal);
    }

    // Creates a fault-free world of five servers, which are not removed when they are silent. Returns a follower, too.
    private static SimWorld FaultFreeWorld(ulong seed, out int follower, Func<ServerOptions, ServerOptions>? adjust = null)
    {
        SimWorld world = new(seed, servers: 5, new SimOptions
        {
            Configure = (_, options) => (adjust?.Invoke(options) ?? options) with
            {
                InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = false },
            },
        });
        follower = world.Next(world.AwaitLeader());
        world.RunFor(Duration.Seconds(20));
        return world;
    }

    private static string LivenessFailure(SimWorld world)
    {
        Violation violation = Assert.Throws<SimulationFailedException>(new Liveness(world).Check).Result!.Violation!;
        Assert.Equal("liveness", violation.Checker);
        return violation.Explanation;
    }
}
