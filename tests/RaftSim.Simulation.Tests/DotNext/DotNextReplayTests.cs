namespace RaftSim.Simulation.Tests.DotNext;

/// <summary>A seed alone decides a run of DotNext servers. tests/tools/Determinism compares processes.</summary>
public sealed class DotNextReplayTests
{
    // On a thread of the pool, .NET queues and inlines continuations in other ways.
    [Fact]
    public async Task A_run_is_the_same_on_a_thread_of_the_pool_and_on_its_own()
    {
        UInt128[] hashes = await Task.WhenAll(
            Task.Run(static () => Failover(seed: 1)),
            Task.Factory.StartNew(
                static () => Failover(seed: 1), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default));

        Assert.Equal(hashes[0], hashes[1]);
        Assert.NotEqual(hashes[0], Failover(seed: 2));
    }

    // The worlds share the statics of DotNext and of the base library.
    [Fact]
    public void A_run_is_the_same_beside_another_world()
    {
        SimWorld other = DotNextWorld.WithLeader(servers: 3, seed: 2);
        other.StartWorkload();

        Assert.Equal(Failover(seed: 1), Failover(seed: 1, between: () => other.RunFor(Duration.Milliseconds(50))));
    }

    private static UInt128 Failover(ulong seed, Action? between = null)
    {
        SimWorld world = DotNextWorld.WithLeader(servers: 3, seed: seed);
        world.StartWorkload();
        Run(steps: 10);
        int first = world.Leader!.Value;
        world.Crash(first);
        Run(steps: 40);
        Assert.NotEqual(first, Assert.NotNull(world.Leader));
        return world.Result.TraceHash;

        void Run(int steps)
        {
            for (int i = 0; i < steps; i++)
            {
                world.RunFor(Duration.Milliseconds(100));
                between?.Invoke();
            }
        }
    }
}
