using RaftSim.Autopilot;

namespace RaftSim.Tests.Autopilot;

// Start and stop.
public sealed class AutopilotLifecycleTests
{
    private static readonly Duration Second = Duration.Seconds(1);

    // The first state is ready with the start, not an interval later, and is reported once (raft-autopilot,
    // Start).
    [Fact]
    public void The_first_state_is_available_as_soon_as_all_servers_have_replied()
    {
        DriverRig bench = Three().Started();

        Assert.True(bench.Driver.IsRunning);
        Assert.Equal([bench.Now], bench.States);
        Assert.Equal(["s2", "s3"], bench.Asked.Select(asked => asked.Server.ToString()));
        AutopilotState state = bench.Driver.State!;
        Assert.True(state.Healthy);
        Assert.Equal(1, state.FailureTolerance);
        Assert.Equal(bench.Wall, state.FirstStateTime);
    }

    [Fact]
    public void Stopping_twice_is_harmless()
    {
        DriverRig bench = Three().Started();
        bench.Driver.Stop();
        bench.Driver.Stop();
        Assert.False(bench.Driver.IsRunning);
        Assert.Equal(MonoTime.Never, bench.Driver.NextDeadline);
    }

    // A stop erases the state and all output that was not taken yet; nothing carries over to the next term of
    // leadership.
    [Fact]
    public void Stop_erases_everything()
    {
        DriverRig bench = Three().Started();
        Assert.NotNull(bench.Driver.State);
        bench.Sleep(DriverRig.StateInterval);
        bench.Driver.Tick(bench.View, bench.Now);
        bench.Driver.Stop();

        Assert.Null(bench.Driver.State);
        Assert.False(bench.Driver.TryTakeReady(out _));
        bench.Driver.Tick(bench.View, bench.Now);
        Assert.False(bench.Driver.TryTakeReady(out _));
    }

    [Fact]
    public void A_restart_resets_the_health_history()
    {
        DriverRig bench = Three().Started();
        WallTime start = bench.Wall;
        bench.Run(Duration.Seconds(37));
        Assert.Equal(start, bench.Driver.State!.FirstStateTime);
        bench.Driver.Stop();
        bench.Started();

        WallTime restart = start + Duration.Seconds(37);
        Assert.Equal(restart, bench.Driver.State.FirstStateTime);
        AssertEach(bench.Driver.State.Servers, server => Assert.Equal(restart, server.Health.StableSince));
    }

    [Fact]
    public void Reply_of_an_earlier_run_is_ignored()
    {
        DriverRig bench = Three();
        bench["s3"].Answers = false;
        bench.Started();
        ulong old = bench.Asked[^1].Round;
        bench.Driver.Stop();
        bench.Started();

        bench.Reply(new("s3"), old);
        bench.Run(Duration.Zero);

        Assert.Empty(bench.States);
    }

    // Starting a running driver changes nothing (raft-autopilot, Start while running).
    [Fact]
    public void Start_while_running_does_nothing()
    {
        DriverRig bench = Three().Started();
        bench.Run(Second);
        MonoTime deadline = bench.Driver.NextDeadline;
        bench.Driver.Start(bench.Now);
        Assert.Equal(deadline, bench.Driver.NextDeadline);
        Assert.NotNull(bench.Driver.State);
    }

    private static DriverRig Three() => new(new("s1"), new("s2"), new("s3"));
}
