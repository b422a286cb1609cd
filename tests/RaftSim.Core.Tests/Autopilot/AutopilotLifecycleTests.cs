using System.Text.Json;
using RaftSim.Autopilot;

namespace RaftSim.Tests.Autopilot;

// Start and stop. Each published case of the table lifecycle is prose and has a test of its own, which reads the
// expected values from the data.
public sealed class AutopilotLifecycleTests
{
    private static readonly Duration Second = Duration.Seconds(1);

    [Fact]
    public void Lifecycle_cases_are_covered()
    {
        string[] covered =
        [
            "start-computes-state-synchronously",               // The_first_state_is_available_as_soon_as_...
            "stop-when-stopped-returns-closed-channel",         // Stopping_twice_is_harmless
            "stop-erases-state",                                // Stop_erases_everything
            "restart-resets-first-state-time-and-stable-since", // A_restart_resets_the_health_history
            "prune-request-is-queued",                          // AutopilotDriverActionTests.Prune_requests_merge
            "reconciliation-can-be-re-enabled",                 // AutopilotDriverActionTests.Reconciliation_can_be_...
        ];
        Assert.Equal(covered.Order(), VectorTable.NameList("lifecycle").Order());
    }

    // The first state is ready with the start, not an interval later, and is reported once (raft-autopilot,
    // Start).
    [Fact]
    public void The_first_state_is_available_as_soon_as_all_servers_have_replied()
    {
        JsonElement expected = VectorTable.Load("lifecycle", "start-computes-state-synchronously").Expected;
        DriverRig bench = Three().Started();

        Assert.Equal(expected.Text("status") == "running", bench.Driver.IsRunning);
        Assert.Equal(expected.Flag("state_available_on_return"), bench.Driver.State is not null);
        Assert.Equal(expected.Long("notify_state_calls"), bench.States.Count);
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
        JsonElement expected = VectorTable.Load("lifecycle", "stop-when-stopped-returns-closed-channel").Expected;
        DriverRig bench = Three().Started();
        bench.Driver.Stop();
        bench.Driver.Stop();
        Assert.Equal(expected.Flag("done_channel_closed"), !bench.Driver.IsRunning);
        Assert.Equal(MonoTime.Never, bench.Driver.NextDeadline);
    }

    // A stop erases the state and all output that was not taken yet; nothing carries over to the next term of
    // leadership (published case stop-erases-state).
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
        VectorTable.Case one = VectorTable.Load("lifecycle", "restart-resets-first-state-time-and-stable-since");
        WallTime published = VectorReader.Time(one.Input.Text("first_start"));
        DriverRig bench = Three().Started();
        WallTime start = bench.Wall;
        bench.Run(VectorReader.Time(one.Input.Text("restart")) - published);
        Assert.Equal(start, bench.Driver.State!.FirstStateTime);
        bench.Driver.Stop();
        bench.Started();

        Assert.Equal(
            VectorReader.Time(one.Expected.Text("first_state_time")) - published,
            bench.Driver.State.FirstStateTime - start);
        Duration stable = VectorReader.Time(one.Expected.Text("stable_since_of_all_servers")) - published;
        AssertEach(bench.Driver.State.Servers, server => Assert.Equal(stable, server.Health.StableSince - start));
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
