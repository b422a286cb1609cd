using RaftSim.Autopilot;
using Peer = RaftSim.Tests.Autopilot.DriverRig.Peer;

namespace RaftSim.Tests.Autopilot;

public sealed class AutopilotDriverActionTests
{
    // Autopilot changes nothing before one reconcile interval has passed (raft-autopilot, run loop).
    [Fact]
    public void First_round_of_actions_comes_one_interval_after_the_start()
    {
        DriverRig bench = new DriverRig(new("s1"), NonVoter("s2")).Started();
        MonoTime start = bench.Now;

        bench.Run(Duration.Seconds(10) - new Duration(1));
        Assert.Empty(bench.Actions);

        bench.Run(new(1));
        AutopilotAction promotion = Assert.Single(bench.Actions);
        Assert.Equal(AutopilotActionKind.Promote, promotion.Kind);
        Assert.Equal(start + Duration.Seconds(10), bench.Now);
        Assert.Contains("promoting s2: healthy for 10s", bench.Events);
        Assert.Contains("promoted s2", bench.Events);
    }

    // Once autopilot has run for a while, a new server waits for its stabilization time (raft-autopilot,
    // ServerStabilizationTime).
    [Fact]
    public void Newcomer_waits_for_its_stabilization_time()
    {
        DriverRig bench = new DriverRig(new("s1"), new("s2")).Started();
        bench.Run(Duration.Seconds(25));
        bench.Peers.Add(new("s3"), NonVoter("s3"));

        bench.Run(Duration.Seconds(9));
        Assert.Empty(bench.Actions);

        // The server was first seen healthy at 26 s and is stable from 36 s on, so the round at 40 s promotes it.
        bench.Run(Duration.Seconds(6));
        Assert.Equal(new ServerId("s3"), Assert.Single(bench.Actions).Server);
    }

    // The stabilization time starts again whenever a server's health flaps (Nomad documentation of StableSince).
    [Fact]
    public void Newcomer_that_flaps_waits_again()
    {
        DriverRig bench = new DriverRig(new("s1"), new("s2")).Started();
        bench.Run(Duration.Seconds(25));
        bench.Peers.Add(new("s3"), NonVoter("s3"));
        bench.Run(Duration.Seconds(8));
        bench["s3"].Stats = new(Duration.Seconds(1), new(3), bench.LastIndex);
        bench.Run(Duration.Seconds(2));
        bench["s3"].Stats = null;

        // It is healthy again at 36 s: too late for the round at 40 s, in time for the one at 50 s.
        bench.Run(Duration.Seconds(14));
        Assert.Empty(bench.Actions);
        bench.Run(Duration.Seconds(1));
        Assert.Equal(new ServerId("s3"), Assert.Single(bench.Actions).Server);
    }

    // A fast-growing log does not delay a promotion. The stats of the last round are compared with the end of the
    // log from that round, even on the tick that begins the next round.
    [Fact]
    public void Busy_log_does_not_hold_up_a_promotion()
    {
        DriverRig bench = new DriverRig(new("s1"), NonVoter("s2")).Started();
        bench.Run(Duration.Seconds(9));
        bench.LastIndex += 100_000;
        bench.Run(Duration.Seconds(1));
        Assert.Single(bench.Actions);
    }

    // Autopilot makes one configuration change at a time (dissertation §4.1), and starts the next when that one
    // is complete.
    [Fact]
    public void One_action_is_in_flight()
    {
        DriverRig bench = new DriverRig(new("s1"), NonVoter("s2"), NonVoter("s3")).Started();
        bench.CarriesOut = false;
        bench.Run(Duration.Seconds(15));
        Assert.Equal(["s2"], bench.Actions.Select(action => action.Server.ToString()));

        bench.CarryOut(bench.Actions[0]);
        bench.Run(Duration.Zero);
        Assert.Equal(["s2", "s3"], bench.Actions.Select(action => action.Server.ToString()));
        Assert.NotEqual(bench.Actions[0].Id, bench.Actions[1].Id);
    }

    // On the same tick, promotions come before removals (raft-autopilot, run loop).
    [Fact]
    public void Dead_servers_are_removed_after_the_promotions()
    {
        DriverRig bench = new DriverRig(new("s1"), new("s2"), Failed("s3"), NonVoter("s4")).Started();
        bench.Run(Duration.Seconds(10));
        Assert.Equal(
            [AutopilotActionKind.Promote, AutopilotActionKind.RemoveFailed], bench.Actions.Select(action => action.Kind));
        Assert.Contains("removing failed server s3: it is marked as failed", bench.Events);
    }

    // A health monitor sees a server fail before autopilot removes it. A failure that no published state has
    // shown yet waits for the next round.
    [Fact]
    public void No_server_is_removed_before_a_health_check_has_found_it_dead()
    {
        DriverRig bench = new DriverRig(new("s1"), new("s2"), new("s3")).Started();
        bench.Run(Duration.Milliseconds(9_500));
        bench["s3"].Status = NodeStatus.Failed;

        bench.Run(Duration.Milliseconds(500));
        Assert.Empty(bench.Actions);
        Assert.Contains("kept s3: no health check has confirmed yet that it is dead", bench.Events);
        bench.Run(Duration.Milliseconds(9_999));
        Assert.Equal(NodeStatus.Failed, bench.Driver.State!.Find(new("s3"))!.Server.NodeStatus);
        Assert.Empty(bench.Actions);

        bench.Run(Duration.Milliseconds(1));
        Assert.Equal(new ServerId("s3"), Assert.Single(bench.Actions).Server);
    }

    // A failed action ends its own round, but not the prune on the same tick (raft-autopilot, reconcile and prune
    // on one tick).
    [Fact]
    public void Failed_action_ends_the_round_but_not_the_prune()
    {
        var bench = new DriverRig(new("s1"), new("s2"), NonVoter("s3"), NonVoter("s4"), Stale("s5"));
        bench.CarriesOut = false;
        bench.Started();
        bench.Run(Duration.Seconds(10));

        bench.Driver.ActionCompleted(bench.Actions[0].Id, false, "no leader", bench.Now);
        bench.Run(Duration.Zero);

        Assert.Equal(["s3", "s5"], bench.Actions.Select(action => action.Server.ToString()));
        Assert.Contains("could not promote s3: no leader", bench.Events);
        Assert.Contains(new EventCode(EventAction.Promote, EventPhase.Failed), bench.Codes);

        bench.Driver.ActionCompleted(bench.Actions[1].Id, false, "no leader", bench.Now);
        bench.Run(Duration.Seconds(10));
        Assert.Equal(3, bench.Actions.Count);
        Assert.Equal(new ServerId("s3"), bench.Actions[2].Server);
    }

    // If the removal of a failed server fails, the round continues with the next removal, because the original
    // only logs the error. If the removal of a stale server fails, the round ends, because the cluster itself refused.
    [Fact]
    public void A_removal_that_membership_refuses_does_not_end_the_round()
    {
        var bench = new DriverRig(new("s1"), new("s2"), new("s3"), Failed("s4"), Failed("s5")) { CarriesOut = false };
        bench.Started();
        bench.Run(Duration.Seconds(10));
        bench.Driver.ActionCompleted(bench.Actions[0].Id, false, "not now", bench.Now);
        bench.Run(Duration.Zero);
        Assert.Equal(["s4", "s5"], bench.Actions.Select(action => action.Server.ToString()));

        bench = new DriverRig(new("s1"), new("s2"), new("s3"), Stale("s4"), Stale("s5")) { CarriesOut = false };
        bench.Started();
        bench.Run(Duration.Seconds(10));
        bench.Driver.ActionCompleted(bench.Actions[0].Id, false, "not now", bench.Now);
        bench.Run(Duration.Zero);
        Assert.Single(bench.Actions);
    }

    [Fact]
    public void Overdue_rounds_merge_into_one()
    {
        DriverRig bench = new DriverRig(new("s1"), NonVoter("s2")).Started();
        bench.CarriesOut = false;
        bench.Run(Duration.Seconds(45));
        Assert.Single(bench.Actions);
        bench.Peers.Add(new("s3"), NonVoter("s3"));
        bench.Run(Duration.Seconds(14));

        bench.CarriesOut = true;
        bench.CarryOut(bench.Actions[0]);
        bench.Run(Duration.Zero);

        Assert.Equal(["s2", "s3"], bench.Actions.Select(action => action.Server.ToString()));
    }

    [Fact]
    public void Stop_in_the_middle_drops_the_round()
    {
        DriverRig bench = new DriverRig(new("s1"), NonVoter("s2"), NonVoter("s3")).Started();
        bench.CarriesOut = false;
        bench.Run(Duration.Seconds(10));
        AutopilotAction first = Assert.Single(bench.Actions);
        bench.Driver.Stop();
        bench.Driver.ActionCompleted(first.Id, true, "", bench.Now);
        Assert.Equal(MonoTime.Never, bench.Driver.NextDeadline);

        bench.Started();
        bench.Driver.ActionCompleted(first.Id, true, "", bench.Now);
        bench.Run(Duration.Seconds(9));
        Assert.Single(bench.Actions);
    }

    [Fact]
    public void Completion_of_an_earlier_run_is_ignored()
    {
        DriverRig bench = new DriverRig(new("s1"), NonVoter("s2"), NonVoter("s3")).Started();
        bench.CarriesOut = false;
        bench.Run(Duration.Seconds(10));
        bench.Driver.Stop();
        bench.Started();
        bench.Run(Duration.Seconds(10));
        Assert.Equal(2, bench.Actions.Count);

        bench.Driver.ActionCompleted(bench.Actions[0].Id, true, "", bench.Now);
        bench.Run(Duration.Seconds(1));

        Assert.Equal(2, bench.Actions.Count);
    }

    // Several prune requests lead to one prune, which does not wait for the next tick.
    [Fact]
    public void Prune_requests_merge()
    {
        DriverRig bench = new DriverRig(new("s1"), new("s2"), Stale("s3"), NonVoter("s4")).Started();
        bench.Driver.RequestPrune(bench.Now);
        bench.Driver.RequestPrune(bench.Now);
        Assert.Equal(bench.Now, bench.Driver.NextDeadline);

        bench.Run(Duration.Zero);

        AutopilotAction removal = Assert.Single(bench.Actions);
        Assert.Equal(AutopilotActionKind.RemoveStale, removal.Kind);
        Assert.True(bench.Driver.NextDeadline > bench.Now);
    }

    // A prune request during an action in flight is remembered, and does not make the caller tick in a busy loop.
    [Fact]
    public void Prune_request_waits_for_the_action_in_flight()
    {
        DriverRig bench = new DriverRig(new("s1"), new("s2"), new("s3"), NonVoter("s4")).Started();
        bench.CarriesOut = false;
        bench.Run(Duration.Seconds(10));
        bench["s3"].Status = null;
        bench.Run(DriverRig.StateInterval);
        bench.Driver.RequestPrune(bench.Now);
        bench.Run(Duration.Zero);
        Assert.Single(bench.Actions);
        Assert.True(bench.Driver.NextDeadline > bench.Now);

        bench.CarryOut(bench.Actions[0]);
        bench.Run(Duration.Zero);
        Assert.Equal(["s4", "s3"], bench.Actions.Select(action => action.Server.ToString()));
    }

    [Fact]
    public void Prune_request_while_stopped_is_dropped()
    {
        DriverRig bench = new(new("s1"), new("s2"), Stale("s3"));
        bench.Driver.RequestPrune(bench.Now);
        bench.Started();
        Assert.Empty(bench.Actions);
    }

    // While reconciliation is off, autopilot changes nothing but still monitors health. It resumes when
    // reconciliation is on again.
    [Fact]
    public void Reconciliation_can_be_switched_off_and_on()
    {
        DriverRig bench = new(new("s1"), new("s2"), Stale("s3"), NonVoter("s4")) { ReconciliationEnabled = false };
        bench.Started();
        bench.Driver.RequestPrune(bench.Now);
        bench.Run(Duration.Seconds(30));
        Assert.Empty(bench.Actions);
        Assert.NotEmpty(bench.States);

        bench.ReconciliationEnabled = true;
        bench.Run(Duration.Seconds(10));
        Assert.Equal(2, bench.Actions.Count);
    }

    [Fact]
    public void Switching_off_in_the_middle_drops_the_rest()
    {
        DriverRig bench = new DriverRig(new("s1"), NonVoter("s2"), NonVoter("s3")).Started();
        bench.CarriesOut = false;
        bench.Run(Duration.Seconds(10));
        bench.ReconciliationEnabled = false;
        bench.CarryOut(bench.Actions[0]);
        bench.Run(Duration.Zero);
        Assert.Single(bench.Actions);
        Assert.Contains("did not promote s3: reconciliation is off", bench.Events);
    }

    [Fact]
    public void Refusal_is_reported_once()
    {
        DriverRig bench = new(new("s1"), new("s2"), Failed("s3"));
        bench.Config = bench.Config! with { MinQuorum = 3 };
        bench.Started();
        bench.Run(Duration.Seconds(60));
        Assert.Empty(bench.Actions);
        Assert.Single(bench.Events, text => text == "kept s3: removing it would leave 2 voters, fewer than MinQuorum 3");

        bench.Config = bench.Config with { MinQuorum = 0 };
        bench.Run(Duration.Seconds(10));
        Assert.Single(bench.Actions);
    }

    // A round without a leader reports once why it does nothing (raft-autopilot, reconcile).
    [Fact]
    public void A_round_without_a_state_reports_the_problem()
    {
        DriverRig bench = new(new("s2"), new("s3"));
        bench.Started();
        bench.Run(Duration.Seconds(30));
        Assert.Single(bench.Events, text => text == "cannot reconcile: the autopilot state has no leader yet");
    }

    private static Peer NonVoter(string id) => new(id) { Suffrage = RaftSuffrage.NonVoter };

    private static Peer Failed(string id) => new(id) { Status = NodeStatus.Failed, Answers = false };

    private static Peer Stale(string id) => new(id) { Status = null, Answers = false };
}
