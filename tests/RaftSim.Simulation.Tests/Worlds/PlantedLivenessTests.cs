using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the conditions that a world must meet after all faults have ended. Each is broken by lost messages.</summary>
public sealed class PlantedLivenessTests
{
    // All messages are lost. Only a setting that delays elections extends the bound.
    [Theory]
    [InlineData(1, 5, "20s")]
    [InlineData(1, 120, "20s")]
    [InlineData(2, 10, "40s")]
    public void A_world_without_a_leader_is_detected(int election, int failure, string bound)
    {
        SimWorld world = FaultFreeWorld(631, out _, options =>
            options with { ElectionTimeout = Duration.Seconds(election), FailureTimeout = Duration.Seconds(failure) });
        world.Network.Rule = static (_, _, _) => Verdict.Drop;
        world.RunFor(Duration.Seconds(20));
        Assert.StartsWith($"{bound} after all faults ended, no leader has", LivenessFailure(world), StringComparison.Ordinal);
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

        // The checker must not know of that setting.
        Array.ForEach(world.Servers, one => one.Options = one.Options with { AutopilotStateInterval = Duration.Seconds(2) });
        Assert.Contains("the leader does not consider every server alive", LivenessFailure(world), StringComparison.Ordinal);
    }

    // A server that does not catch up is detected. Here it gets heartbeats but no entries.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_server_that_does_not_catch_up_is_detected(bool reconciles)
    {
        SimWorld world = FaultFreeWorld(633, out int behind, options => options with { ReconciliationEnabled = reconciles });
        world.Network.Rule = (_, to, envelope) =>
            to == behind && envelope.Message.Kind == ServerMessageKind.Raft
                && envelope.Message.Raft.Kind is RaftMessageKind.Append or RaftMessageKind.Snapshot
                ? Verdict.Drop
                : Verdict.Keep;
        Assert.Contains("not every server has all committed entries", LivenessFailure(world), StringComparison.Ordinal);
    }

    // One server misses the entry that adds a newcomer.
    [Fact]
    public void Without_reconciliation_the_servers_must_still_agree_on_their_members()
    {
        SimWorld world = new(634, 4, new()
        {
            Newcomers = 1, NewcomersJoin = true, Configure = (_, options) => options with { ReconciliationEnabled = false },
        });
        world.WaitForHealth(health => health.Healthy);
        int behind = (world.Leader!.Value + 1) % 3;
        world.Network.Rule = (_, to, envelope) =>
            to == behind && envelope.Message is { Kind: ServerMessageKind.Raft, Raft.Kind: RaftMessageKind.Append }
                ? Verdict.Drop
                : Verdict.Keep;
        world.AddServer();
        Assert.Contains("not every server has exactly the expected servers", LivenessFailure(world), StringComparison.Ordinal);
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
        Violation violation = Assert.Throws<SimulationFailedException>(world.Runner.NewLiveness().Check).Result!.Violation!;
        Assert.Equal("liveness", violation.Checker);
        return violation.Explanation;
    }
}
