using RaftSim.Server;
using RaftSim.Simulation.Recovery;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the recovery of DotNext's log on copies of simulated directories.</summary>
public sealed class DotNextRecoveryTests
{
    private static readonly Duration Span = Duration.Seconds(10);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_survivor_becomes_a_cluster_that_lost_servers_cannot_disturb(bool compacts)
    {
        SimWorld world = NewWorld(servers: 3, compacts);
        world.AwaitLeader();
        world.RunFor(Duration.Seconds(1));
        world.Crash(0);
        world.StartWorkload();
        world.RunFor(Duration.Seconds(1));
        using StringWriter trace = new();
        world.Trace = trace;
        RecoveredIndexes recoveries = new(world.Parts);

        for (ulong key = 1; key <= 4; key++)
        {
            Assert.True(new RecoveryRun(world.Parts, recoveries, new Draw(key)).TryRun([0]));
        }

        Assert.Contains("stays out until its disk is wiped", trace.ToString(), StringComparison.Ordinal);
        Assert.Contains("the recovered server has kept its log", trace.ToString(), StringComparison.Ordinal);
    }

    // The members differ from the configuration while the cluster forms, and between the two entries of a change.
    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    [Extended]
    [Slow]
    public void A_server_can_be_recovered_after_each_step_of_a_membership_change(int servers, bool compacts)
    {
        SimWorld world = NewWorld(servers, compacts);
        RecoveredIndexes recoveries = new(world.Parts);
        HashSet<(int Server, LogIndex Used, LogIndex Logged, bool HasEntries)> states = [];
        int duringChanges = 0;

        world.RunUntil(RecoverInNewStates, Duration.Seconds(2));
        int leader = world.AwaitLeader();
        int other = (leader + 1) % servers;
        world.Request(leader, new RemoveServerRequest(world.Status(other).Self.Value, null));
        world.RunUntil(RecoverInNewStates, Duration.Seconds(1));
        world.Wipe(other);
        world.Restart(other);
        world.RunUntil(RecoverInNewStates, Span);

        Assert.Equal(servers, world.Status(other).Configuration.VoterCount);
        Assert.InRange(duringChanges, 1, states.Count);

        bool RecoverInNewStates()
        {
            foreach (SimServer server in world.Servers.Where(static one => one is { IsObserved: true, Disk.InFlight: 0 }))
            {
                LogIndex logged = SimEngine.DotNext.LatestConfiguration(server).Index;
                if (states.Add((server.Number, server.Status.ConfigurationIndex, logged, server.Status.DurableIndex.Value > 0))
                    && new RecoveryRun(world.Parts, recoveries, new((ulong)states.Count)).TryRun([server.Number])
                    && new OfflineDataDirectory(server, SimEngine.DotNext, world.Parts.Commits, new(1)).Log.IsChangingMembers)
                {
                    duringChanges++;
                }
            }

            return false;
        }
    }

    private static SimWorld NewWorld(int servers, bool compacts) => new(seed: 1, servers, new SimOptions
    {
        Engine = SimEngine.DotNext,
        Configure = (_, usual) =>
            Processes.WithShortTimeouts(compacts ? usual with { SnapshotEntries = 10, TrailingEntries = 2 } : usual),
    });
}
