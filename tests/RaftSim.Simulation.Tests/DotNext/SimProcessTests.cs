namespace RaftSim.Simulation.Tests.DotNext;

/// <summary>The tasks and timers of a simulated process follow its server, and cannot leave the world unnoticed.</summary>
public sealed class SimProcessTests
{
    private readonly SimWorld _world = DotNextWorld.WithLeader(servers: 1);
    private readonly List<Duration> _continued = [];
    private readonly Duration _start;

    public SimProcessTests() => _start = _world.Now;

    [Fact]
    public void A_task_continues_in_virtual_time()
    {
        AwaitTimer();
        _world.RunFor(Duration.Seconds(2));

        Assert.InRange(Assert.Single(_continued).Nanos, Duration.Seconds(1).Nanos, Duration.Milliseconds(1100).Nanos);
    }

    [Fact]
    public void After_a_crash_nothing_of_the_process_runs()
    {
        AwaitTimer();
        _world.ProcessOf(0).Post(() => _continued.Add(_world.Now));
        _world.Crash(0);
        _world.Restart(0);
        _world.RunFor(Duration.Seconds(3));

        Assert.Empty(_continued);
    }

    [Fact]
    public void A_pause_delays_the_process()
    {
        AwaitTimer();
        _world.Pause(0, Duration.Seconds(2));
        _world.RunFor(Duration.Seconds(3));

        Assert.InRange(Assert.Single(_continued).Nanos, Duration.Seconds(2).Nanos, Duration.Milliseconds(2200).Nanos);
    }

    [Fact]
    public void Work_that_reaches_a_real_thread_fails_the_world()
    {
        Violation violation = DotNextWorld.ViolationOf(static () =>
        {
            Thread thread = new(static () => { });
            thread.Start();
            thread.Join();
        });

        Assert.Equal(SimProcess.StaysInSimulation, violation.Checker);
        Assert.StartsWith("server 0 has left the simulation for another thread", violation.Explanation, StringComparison.Ordinal);
    }

    // Starts a task that waits for a second, and lets it reach that wait.
    private void AwaitTimer()
    {
        SimProcess process = _world.ProcessOf(0);
        process.Post(() => _ = Task.Run(async () =>
        {
            using PeriodicTimer timer = new(TimeSpan.FromSeconds(1), process.Time);
            try
            {
                await timer.WaitForNextTickAsync();
            }
            finally
            {
                _continued.Add(_world.Now - _start);
            }
        }));
        _world.RunFor(Duration.Milliseconds(100));
    }
}
