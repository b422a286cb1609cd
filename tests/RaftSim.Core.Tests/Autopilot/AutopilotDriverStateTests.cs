using RaftSim.Autopilot;
using Peer = RaftSim.Tests.Autopilot.DriverRig.Peer;

namespace RaftSim.Tests.Autopilot;

public sealed class AutopilotDriverStateTests
{
    private static readonly Duration Second = Duration.Seconds(1);

    // The leader sends itself no request; its contact is 0 and its log is the reference (raft-autopilot, health
    // of the leader).
    [Fact]
    public void Single_server_has_its_state_at_once()
    {
        DriverRig bench = new DriverRig(new Peer("s1")).Started();

        Assert.Empty(bench.Asked);
        AutopilotServerState leader = Assert.Single(bench.Driver.State!.Servers);
        Assert.Equal(new ServerStats(Duration.Zero, new(3), new(1_000)), leader.Stats);
        Assert.True(leader.Health.Healthy);
    }

    // A server that does not answer delays a state by at most half an interval (raft-autopilot,
    // gatherNextStateInputs).
    [Fact]
    public void A_round_ends_after_half_an_interval_even_if_replies_are_missing()
    {
        DriverRig bench = Three();
        bench["s3"].Answers = false;
        bench.Started();
        MonoTime start = bench.Now;
        Assert.Empty(bench.States);
        Assert.Equal(start + Second, bench.Driver.NextDeadline);

        bench.Run(Second);

        Assert.Equal([start + Second], bench.States);
        Assert.False(bench.Driver.State!.Find(new("s3"))!.Health.Healthy);
    }

    // A state is computed in every interval, counted from the start, however long the answers take
    // (raft-autopilot, run loop).
    [Fact]
    public void Rounds_keep_a_fixed_cadence()
    {
        DriverRig bench = Three();
        bench["s3"].Answers = false;
        bench.Started();
        MonoTime start = bench.Now;

        bench.Run(Duration.Seconds(20));

        Assert.Equal(
            Enumerable.Range(0, 11).Select(i => start + (Duration.Seconds(2) * i)),
            bench.Asked.Where(asked => asked.Server == new ServerId("s2")).Select(asked => asked.At));
        Assert.Equal(Enumerable.Range(0, 10).Select(i => start + Second + (Duration.Seconds(2) * i)), bench.States);
    }

    // Rounds missed during a pause are skipped, and the schedule stays the same. A process that resumes must not
    // send a burst of requests.
    [Fact]
    public void Missed_intervals_are_skipped()
    {
        DriverRig bench = Three().Started();
        MonoTime start = bench.Now;
        bench.Sleep(Duration.Milliseconds(7_500));

        bench.Run(Duration.Zero);

        Assert.Equal([start, start + Duration.Milliseconds(7_500)], bench.States);
        Assert.Equal(start + Duration.Seconds(8), bench.Driver.NextDeadline);
    }

    // An early tick does nothing and keeps the deadline, because callers may tick at any time.
    [Fact]
    public void Early_ticks_are_harmless()
    {
        DriverRig bench = Three().Started();
        MonoTime deadline = bench.Driver.NextDeadline;
        for (int i = 0; i < 19; i++)
        {
            bench.Sleep(Duration.Milliseconds(100));
            bench.TickAndTake();
        }

        Assert.Single(bench.States);
        Assert.Equal(deadline, bench.Driver.NextDeadline);
    }

    // A lost reply costs a server one round only, because the driver waits for no reply longer than an interval.
    [Fact]
    public void Lost_reply_is_asked_for_again_in_the_next_round()
    {
        DriverRig bench = Three();
        bench["s3"].Answers = false;
        bench.Started();
        bench.Run(Duration.Milliseconds(1_500));
        bench["s3"].Answers = true;

        bench.Run(Second);

        Assert.True(bench.Driver.State!.Healthy);
        Assert.Equal(2, bench.States.Count);
    }

    // The same holds if a round begins a little late and the next one on time.
    [Fact]
    public void Lost_reply_costs_one_round_whenever_that_round_began()
    {
        DriverRig bench = Three().Started();
        bench.Sleep(Duration.Milliseconds(2_001));
        bench["s3"].Answers = false;
        bench.Run(Duration.Milliseconds(1_900));
        bench["s3"].Answers = true;
        bench["s3"].Stats = new(Duration.Milliseconds(77), new(3), new(1_000));

        bench.Run(Duration.Milliseconds(100));

        Assert.Equal(bench["s3"].Stats, bench.Driver.State!.Find(new("s3"))!.Stats);
    }

    // A late reply does not count as the server's present state, because each reply carries its round.
    [Fact]
    public void Late_reply_of_an_older_round_is_ignored()
    {
        DriverRig bench = Three();
        bench["s3"].Answers = false;
        bench.Started();
        ulong first = bench.Asked[^1].Round;
        bench.Run(Duration.Seconds(2));

        bench.Reply(new("s3"), first);
        bench.Run(Second);

        AutopilotServerState late = bench.Driver.State!.Find(new("s3"))!;
        Assert.Equal(default, late.Stats);
        Assert.False(late.Health.Healthy);

        // Nor does it replace the answer to the round that is open.
        bench.Run(Second);
        bench.Reply(new("s3"), first);
        bench.Reply(new("s3"), bench.Asked[^1].Round);
        bench.Run(Duration.Zero);
        Assert.True(bench.Driver.State!.Healthy);
    }

    [Fact]
    public void Late_reply_does_not_end_a_later_round()
    {
        DriverRig bench = Three();
        bench["s3"].Answers = false;
        bench.Started();
        bench.Sleep(Duration.Milliseconds(3_900));
        bench.Run(Duration.Zero);
        bench["s2"].Answers = false;
        bench.Run(Second);
        ulong skipped = bench.Asked.Last(asked => asked.Server == new ServerId("s3")).Round;
        Assert.NotEqual(skipped, bench.Asked[^1].Round);
        int states = bench.States.Count;

        bench.Reply(new("s3"), skipped);
        bench.Run(Duration.Zero);

        Assert.Equal(states, bench.States.Count);
        Assert.Equal(default, bench.Driver.State!.Find(new("s3"))!.Stats);
    }

    // A second reply, or one from a server that was not asked, changes nothing, because transports may repeat
    // messages.
    [Fact]
    public void Replies_count_once_and_only_from_servers_that_were_asked()
    {
        DriverRig bench = Three();
        bench["s2"].Answers = false;
        bench["s3"].Answers = false;
        bench.Started();
        ulong round = bench.Asked[^1].Round;

        bench.Reply(new("s2"), round);
        bench["s2"].Stats = new(Duration.Zero, new(9), new(9));
        bench.Reply(new("s2"), round);
        bench.Reply(new("s1"), round);
        bench.Run(Duration.Zero);
        Assert.Empty(bench.States);

        bench.Run(Second);
        Assert.Equal(new(3), bench.Driver.State!.Find(new("s2"))!.Stats.LastTerm);
    }

    [Fact]
    public void Server_with_a_fresh_request_outstanding_is_skipped()
    {
        DriverRig bench = Three();
        bench["s3"].Answers = false;
        bench.Started();
        bench.Sleep(Duration.Milliseconds(3_900));
        bench.Run(Duration.Zero);
        bench.Asked.Clear();

        bench.Run(Duration.Milliseconds(1_100));

        // The round of 4 s began as soon as that of 3.9 s was over; s3 still had a second to answer.
        Assert.Equal(["s2"], bench.Asked.Select(asked => asked.Server.ToString()));
    }

    // Servers that left are not asked for stats, but failed and unknown ones are (raft-autopilot, aliveServers).
    [Fact]
    public void Only_servers_that_have_left_are_not_asked()
    {
        var bench = new DriverRig(
            new("s1"),
            new("s2") { Status = NodeStatus.Failed },
            new("s3") { Status = NodeStatus.Unknown },
            new("s4") { Status = NodeStatus.Left },
            new("s5") { Status = null });
        bench.Started();

        Assert.Equal(["s2", "s3"], bench.Asked.Select(asked => asked.Server.ToString()));
    }

    // A server outside the Raft configuration is not asked for stats. If the driver waited for one that does not
    // answer, the first state of a new leader would be late.
    [Fact]
    public void Servers_outside_the_configuration_are_neither_asked_nor_awaited()
    {
        DriverRig bench = new(new("s1"), new("s2"), new("s3") { Suffrage = null, Answers = false });
        bench.Started();
        bench.Run(Duration.Milliseconds(50));
        Assert.Equal(["s2"], bench.Asked.Select(asked => asked.Server.ToString()));
        Assert.Single(bench.States);
    }

    // Answers are compared with the end of the log from before the requests (raft-autopilot, order of the
    // inputs). Otherwise one dead server would make all others appear to lag by whatever was written during the wait
    // for it.
    [Fact]
    public void Replies_are_compared_with_the_last_index_at_the_time_of_the_request()
    {
        DriverRig bench = Three();
        bench["s3"].Answers = false;
        bench.Started();
        bench.LastIndex += 10_000;

        bench.Run(Second);

        Assert.True(bench.Driver.State!.Find(new("s2"))!.Health.Healthy);
    }

    // Without a configuration the old state stays, no update is reported, and the reason is reported once
    // (raft-autopilot, updateState).
    [Fact]
    public void A_failed_computation_keeps_the_state_and_is_reported_once()
    {
        DriverRig bench = Three().Started();
        AutopilotState before = bench.Driver.State!;
        bench.Config = null;

        bench.Run(Duration.Seconds(9));

        Assert.Same(before, bench.Driver.State);
        Assert.Single(bench.States);
        Assert.Equal(
            "cannot update the autopilot state: there is no autopilot configuration yet", Assert.Single(bench.Events[1..]));

        bench.Config = AutopilotConfig.Default;
        bench.Run(Duration.Seconds(2));
        Assert.Equal(2, bench.States.Count);
    }

    [Fact]
    public void Health_is_reported_when_it_changes()
    {
        DriverRig bench = Three().Started();
        Assert.Equal(["the cluster is healthy: failure tolerance 1"], bench.Events);
        bench.Events.Clear();

        bench["s3"].Stats = new(Duration.Milliseconds(312), new(3), bench.LastIndex);
        bench.Run(Duration.Seconds(6));
        Assert.Equal(
            [
                "s3 is unhealthy: last contact 312ms ago, more than LastContactThreshold 200ms",
                "the cluster is unhealthy: failure tolerance 0, unhealthy: s3",
            ],
            bench.Events);
        bench.Events.Clear();

        bench["s3"].Stats = null;
        bench.Run(Duration.Seconds(6));
        Assert.Equal(["s3 is healthy", "the cluster is healthy: failure tolerance 1"], bench.Events);
    }

    [Theory]
    [InlineData(0, 3, 600, "400 entries behind, more than MaxTrailingLogs 250")]
    [InlineData(0, 2, 1_000, "its last log term is 2, but the leader's is 3")]
    [InlineData(0, 4, 1_000, "its last log term is 4, but the leader's is 3")]
    [InlineData(-1, 3, 1_000, "never contacted by the leader")]
    [InlineData(0, 0, 0, "it has not reported yet")]
    [InlineData(200_000_001, 3, 1_000, "last contact 201ms ago, more than LastContactThreshold 200ms")]
    public void An_unhealthy_server_has_a_reason(long contact, ulong term, ulong index, string reason)
    {
        DriverRig bench = Three();
        bench["s3"].Stats = new(new(contact), new(term), new(index));
        bench.Started();
        bench.Run(Duration.Seconds(1));
        Assert.Contains($"s3 is unhealthy: {reason}", bench.Events);
    }

    // A new leader raises no false alarm. A server that has not received the leader's first entry yet is asked
    // again, at intervals, before the first state, but not beyond the end of the round.
    [Fact]
    public void The_first_state_waits_for_servers_that_are_still_in_the_previous_term()
    {
        DriverRig bench = Three();
        bench["s3"].Stats = new(Duration.Zero, new(2), new(1_000));
        bench.Started();
        bench.Run(Duration.Milliseconds(120));
        Assert.Empty(bench.States);
        Assert.Equal(3, bench.Asked.Count(asked => asked.Server == new ServerId("s3")));
        bench["s3"].Stats = new(Duration.Zero, new(3), new(1_000));
        bench.Run(Duration.Milliseconds(50));
        Assert.True(bench.Driver.State!.Healthy);
    }

    // A server that was asked while it restarted does not appear unhealthy for a whole interval. It is asked again
    // when it announces itself, but only for the first state.
    [Fact]
    public void Server_that_announces_itself_in_the_first_round_is_asked_again()
    {
        DriverRig bench = Three();
        bench["s3"].Answers = false;
        bench.Started();
        bench.Run(Duration.Milliseconds(100));
        bench["s3"].Answers = true;
        bench.Driver.ServerAnnounced(new("s2"));
        bench.Driver.ServerAnnounced(new("s3"));
        bench.Driver.ServerAnnounced(new("s3"));
        bench.Take();
        bench.Run(Duration.Zero);

        Assert.True(bench.Driver.State!.Healthy);
        Assert.Equal(["s2", "s3", "s3"], bench.Asked.Select(asked => asked.Server.ToString()));

        bench["s3"].Answers = false;
        bench.Run(Duration.Seconds(2));
        bench.Driver.ServerAnnounced(new("s3"));
        Assert.False(bench.Driver.TryTakeReady(out _));
    }

    // A server that restarted may report the new leader's term from its log, but no contact yet. It is asked again.
    [Fact]
    public void The_first_state_waits_for_servers_without_contact()
    {
        DriverRig bench = Three();
        bench["s3"].Stats = new(new(-1), new(3), new(1_000));
        bench.Started();
        Assert.Empty(bench.States);
        bench["s3"].Stats = null;
        bench.Run(Duration.Milliseconds(50));
        Assert.True(bench.Driver.State!.Healthy);
    }

    [Fact]
    public void Lost_reply_to_a_repeated_request_costs_one_round()
    {
        DriverRig bench = Three();
        bench["s3"].Stats = new(Duration.Zero, new(2), new(1_000));
        bench.Started();
        bench.Run(Duration.Milliseconds(30));
        bench["s3"].Answers = false;
        bench.Run(Duration.Milliseconds(1_500));
        Assert.False(bench.Driver.State!.Healthy);
        bench["s3"].Answers = true;
        bench["s3"].Stats = null;

        bench.Run(Duration.Milliseconds(500));

        Assert.True(bench.Driver.State!.Healthy);
    }

    [Fact]
    public void Server_that_is_not_alive_is_reported_as_such()
    {
        DriverRig bench = Three();
        bench["s3"].Status = NodeStatus.Failed;
        bench.Started();
        Assert.Contains("s3 is unhealthy: it is marked as failed", bench.Events);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 0)]
    [InlineData(-5, 10)]
    public void Impossible_intervals_are_refused(long state, long reconcile) =>
        Assert.Throws<ArgumentOutOfRangeException>(
            () => new AutopilotDriver(new(state), new(reconcile), new StablePromoter()));

    private static DriverRig Three() => new(new("s1"), new("s2"), new("s3"));
}
