using Peer = RaftSim.Tests.Autopilot.DriverRig.Peer;

namespace RaftSim.Tests.Autopilot;

/// <summary>s3 lacks ten committed entries. Rounds are 2 s apart, so the timeout of 15 s is reached after 16 s.</summary>
public sealed class AutopilotDriverStallTests
{
    private readonly DriverRig _bench = new(new Peer("s1"), new Peer("s2"), new Peer("s3")) { Commit = new(1_000) };

    public AutopilotDriverStallTests()
    {
        Report(990);
        _bench.Started();
    }

    [Fact]
    public void A_server_whose_index_stays_below_the_commit_index_becomes_unhealthy()
    {
        AssertStalledAfter(16);

        Assert.Equal(
            [
                "the cluster is healthy: failure tolerance 1",
                "s3 is unhealthy: its last log index has stayed at 990 for 16s, although later entries are committed",
                "the cluster is unhealthy: failure tolerance 0, unhealthy: s3",
            ],
            _bench.Events);
    }

    [Theory]
    [InlineData(991)]
    [InlineData(1_000)]
    public void A_stall_ends_with_the_first_report_of_progress(ulong index)
    {
        AssertStalledAfter(16);

        Report(index);
        _bench.Run(DriverRig.StateInterval);

        Assert.True(_bench.Driver.State!.Healthy);
    }

    [Fact]
    public void A_stall_does_not_end_because_a_report_is_lost()
    {
        AssertStalledAfter(16);
        _bench.Events.Clear();

        _bench["s3"].Answers = false;
        _bench.Run(Duration.Seconds(4));
        _bench["s3"].Answers = true;
        _bench.Run(Duration.Seconds(4));

        Assert.Empty(_bench.Events);
    }

    [Fact]
    public void A_slow_server_is_healthy_while_it_advances()
    {
        for (ulong index = 991; index < 1_000; index++)
        {
            _bench.Run(Duration.Seconds(14));
            Report(index);
        }

        AssertStalledAfter(18);
    }

    [Fact]
    public void The_time_counts_only_while_later_entries_are_committed()
    {
        Report(995);
        _bench.Commit = new(995);
        _bench.Run(Duration.Seconds(60));

        _bench.Commit = new(996);

        AssertStalledAfter(18);
    }

    [Fact]
    public void A_pause_of_the_leader_counts_as_one_interval()
    {
        _bench.Sleep(Duration.Seconds(60));

        AssertStalledAfter(14);
    }

    [Fact]
    public void Rounds_of_a_starved_leader_do_not_count()
    {
        MonoTime due = _bench.Now;
        for (int second = 0; second < 60; second++)
        {
            _bench.Driver.Listening.RecordDelay(due, _bench.Now + Duration.Seconds(1));
            _bench.Run(Duration.Seconds(1));
        }

        AssertStalledAfter(16);
    }

    [Fact]
    public void A_round_stays_open_while_the_leader_stalls()
    {
        _bench["s3"].Answers = false;
        _bench.Run(DriverRig.StateInterval);
        _bench.Driver.Listening.RecordDelay(_bench.Now, _bench.Now + Duration.Seconds(15));
        _bench.Sleep(Duration.Seconds(15));
        ulong round = _bench.Asked[^1].Round;
        _bench.TickAndTake();

        Report(1_000);
        _bench.Reply(new("s3"), round);
        _bench.TickAndTake();

        Assert.Equal(new(1_000), _bench.Driver.State!.Find(new("s3"))!.Stats.LastIndex);
    }

    [Theory]
    [InlineData(1_900, true)]
    [InlineData(2_200, false)]
    public void The_last_contact_counts_without_the_stalls_of_the_leader(int milliseconds, bool isHealthy)
    {
        _bench["s3"].Stats = new(Duration.Milliseconds(milliseconds), new(3), new(1_000));
        _bench.Driver.Listening.RecordDelay(_bench.Now, _bench.Now + DriverRig.StateInterval);

        _bench.Run(DriverRig.StateInterval);

        Assert.Equal(isHealthy, _bench.Driver.State!.Find(new("s3"))!.Health.Healthy);
    }

    [Fact]
    public void An_absence_of_the_server_counts_as_one_interval()
    {
        _bench["s3"].Answers = false;
        _bench.Run(Duration.Seconds(60));
        _bench["s3"].Answers = true;

        AssertStalledAfter(16);
    }

    [Fact]
    public void A_new_leader_counts_from_zero()
    {
        _bench.Run(Duration.Seconds(14));

        _bench.Driver.Stop();
        _bench.Started();

        AssertStalledAfter(16);
    }

    [Fact]
    public void A_server_that_was_removed_and_returns_counts_from_zero()
    {
        _bench.Run(Duration.Seconds(14));

        _bench.Driver.ServerRemoved(new("s3"));

        AssertStalledAfter(18);
    }

    private void Report(ulong index) => _bench["s3"].Stats = new(Duration.Milliseconds(10), new(3), new(index));

    // Also requires that there was no alarm before.
    private void AssertStalledAfter(int seconds)
    {
        _bench.Run(Duration.Seconds(seconds - 1));
        Assert.DoesNotContain(_bench.Events, text => text.Contains("unhealthy", StringComparison.Ordinal));
        _bench.Run(Duration.Seconds(1));
        Assert.False(_bench.Driver.State!.Find(new("s3"))!.Health.Healthy);
    }
}
