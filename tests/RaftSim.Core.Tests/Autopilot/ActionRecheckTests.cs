using RaftSim.Autopilot;
using Peer = RaftSim.Tests.Autopilot.DriverRig.Peer;

namespace RaftSim.Tests.Autopilot;

// Each action is checked again just before it is issued, against the state of the cluster by then. This rule is ours;
// the original has no such check.
public sealed class ActionRecheckTests
{
    [Theory]
    [InlineData("failed", "it is no longer healthy (it is marked as failed)", ReasonCode.Unhealthy)]
    [InlineData("slow", "it is no longer healthy (last contact 1s ago, more than LastContactThreshold 200ms)",
        ReasonCode.Unhealthy)]
    [InlineData("promoted", "it is already a voter", ReasonCode.HasVote)]
    [InlineData("removed", "it is no longer in the Raft configuration", ReasonCode.NotInConfiguration)]
    [InlineData("off", "reconciliation is off", ReasonCode.SwitchedOff)]
    [InlineData("unconfigured", "reconciliation is off", ReasonCode.SwitchedOff)]
    [InlineData("other policy", "the policy no longer requires it", ReasonCode.Policy)]
    public void A_promotion_is_dropped_when_its_reason_no_longer_holds(string meanwhile, string why, ReasonCode reason)
    {
        var bench = new DriverRig(new("s1"), NonVoter("s2"), NonVoter("s3"));
        bench.Config = bench.Config! with { CleanupDeadServers = false };
        Meanwhile(bench, bench => Change(bench, bench["s3"], meanwhile));
        Assert.Equal(["s2"], bench.Actions.Select(action => action.Server.ToString()));
        Assert.Contains($"did not promote s3: {why}", bench.Events);
        Assert.Contains(new EventCode(EventAction.Promote, EventPhase.Dropped, reason), bench.Codes);
    }

    [Theory]
    [InlineData("alive", "it is alive again", ReasonCode.IsBack)]
    [InlineData("removed", "it is no longer in the Raft configuration", ReasonCode.NotInConfiguration)]
    [InlineData("forgotten", "it is no longer in the member list", ReasonCode.NotKnown)]
    [InlineData("off", "reconciliation is off", ReasonCode.SwitchedOff)]
    [InlineData("no clean-up", "dead server cleanup is off", ReasonCode.SwitchedOff)]
    [InlineData("more wanted", "removing it would leave 3 voters, fewer than MinQuorum 4", ReasonCode.MinQuorum)]
    [InlineData("others removed", "one round removes at most 0 of 2 voters", ReasonCode.RoundLimit)]
    [InlineData("others failed",
        "only 1 of the 3 remaining voters would be alive, which is not a majority", ReasonCode.NoMajority)]
    [InlineData("spared", "the policy does not allow its removal", ReasonCode.Policy)]
    public void A_removal_is_dropped_when_its_reason_no_longer_holds(string meanwhile, string why, ReasonCode reason)
    {
        var bench = new DriverRig(new("s1"), new("s2"), new("s3"), Failed("s4"), Failed("s5"));
        Meanwhile(bench, bench => Change(bench, bench["s5"], meanwhile));
        Assert.Equal(["s4"], bench.Actions.Select(action => action.Server.ToString()));
        Assert.Contains($"did not remove failed server s5: {why}", bench.Events);
        Assert.Contains(new EventCode(EventAction.RemoveFailed, EventPhase.Dropped, reason), bench.Codes);
    }

    // Without any change the same rounds do issue the second action. This proves that the tests above can fail.
    [Fact]
    public void Nothing_is_dropped_when_nothing_changed()
    {
        var promotions = new DriverRig(new("s1"), NonVoter("s2"), NonVoter("s3"));
        Meanwhile(promotions, static _ => { });
        Assert.Equal(2, promotions.Actions.Count);

        var removals = new DriverRig(new("s1"), new("s2"), new("s3"), Failed("s4"), Failed("s5"));
        Meanwhile(removals, static _ => { });
        Assert.Equal(2, removals.Actions.Count);
    }

    [Fact]
    public void Stale_server_that_became_known_is_left_to_the_next_round()
    {
        var bench = new DriverRig(new("s1"), new("s2"), new("s3"), Stale("s4"), Stale("s5"));
        Meanwhile(bench, static bench => bench["s5"].Status = NodeStatus.Failed);
        Assert.Equal(AutopilotActionKind.RemoveStale, Assert.Single(bench.Actions).Kind);
        Assert.Contains("did not remove stale server s5: it is in the member list again", bench.Events);

        bench.Run(Duration.Seconds(10));
        Assert.Equal(AutopilotActionKind.RemoveFailed, bench.Actions[^1].Kind);
    }

    // Of 5 voters with 3 dead the original removes two, through a configuration of 4 voters of which only 2 are
    // alive. Ours does not, because a live majority must remain after every step.
    [Fact]
    public void Removal_that_leaves_no_live_majority_is_not_issued()
    {
        var bench = new DriverRig(new("s1"), new("s2"), Failed("s3"), Failed("s4"), Failed("s5"));
        bench.Started();
        bench.Run(Duration.Seconds(10));
        Assert.Empty(bench.Actions);
        Assert.Contains(
            "did not remove failed server s3: only 2 of the 4 remaining voters would be alive, which is not a majority",
            bench.Events);

        // The reason stays the same in every round, and is reported once.
        bench.Events.Clear();
        bench.Run(Duration.Seconds(50));
        Assert.Empty(bench.Events);
    }

    [Fact]
    public void Leader_is_not_removed()
    {
        var bench = new DriverRig(Stale("s1"), new("s2"), new("s3"));
        bench.Started();
        bench.Run(Duration.Seconds(10));
        Assert.Empty(bench.Actions);
        Assert.Contains("did not remove stale server s1: it is the leader", bench.Events);
    }

    // A removal counts immediately, even if membership carries it out later (raft-autopilot, shared budget).
    [Fact]
    public void A_pending_removal_is_counted()
    {
        var bench = new DriverRig(new("s1"), new("s2"), new("s3"), Failed("s4"), Failed("s5")) { CarriesOut = false };
        bench.Started();
        bench.Run(Duration.Seconds(10));
        bench.Peers.Remove(new("s3"));

        // The removal of s4 is reported as done, but s4 is still in the Raft configuration. It counts as removed, so
        // removing s5 would leave only s1 and s2.
        bench.Config = bench.Config! with { MinQuorum = 3 };
        bench.Driver.ActionCompleted(bench.Actions[0].Id, true, "", bench.Now);
        bench.Run(Duration.Zero);

        Assert.Single(bench.Actions);
        Assert.Contains(
            "did not remove failed server s5: removing it would leave 2 voters, fewer than MinQuorum 3", bench.Events);
    }

    [Theory]
    [InlineData("s1", "it is the leader, and leadership must be transferred first")]
    [InlineData("s2", "only 1 of the 2 remaining voters would be healthy, which is not a majority")]
    public void Demotion_is_dropped_when_it_would_do_harm(string server, string why)
    {
        var bench = new DriverRig(new("s1"), new("s2"), Failed("s3"));
        bench.Config = bench.Config! with { CleanupDeadServers = false };
        bench.Promoter.Fixed = new() { Changes = new([], [new(server)], default) };
        bench.Started();
        bench.Run(Duration.Seconds(10));
        Assert.Empty(bench.Actions);
        Assert.Contains($"did not demote {server}: {why}", bench.Events);
    }

    [Fact]
    public void Unhealthy_voter_is_demoted_once()
    {
        var bench = new DriverRig(new("s1"), new("s2"), Failed("s3"));
        bench.Config = bench.Config! with { CleanupDeadServers = false };
        bench.Promoter.Fixed = new() { Changes = new([], [new("s3")], default) };
        bench.Started();
        bench.Run(Duration.Seconds(10));
        AutopilotAction demotion = Assert.Single(bench.Actions);
        Assert.Equal(AutopilotActionKind.Demote, demotion.Kind);
    }

    // A healthy voter is not demoted before one that has failed since the round was planned, because the cluster
    // would tolerate fewer failures in between. The next round demotes them in the right order.
    [Fact]
    public void Healthy_voter_is_not_demoted_before_one_that_has_failed_since()
    {
        var bench = new DriverRig(new("s1"), new("s2"), new("s3"), new("s4"), new("s5"));
        bench.Config = bench.Config! with { CleanupDeadServers = false };
        bench.Promoter.Fixed = new() { Changes = new([], [new("s2"), new("s3")], default) };
        Meanwhile(bench, static bench =>
        {
            Change(bench, bench["s5"], "failed");
            bench.Promoter.Fixed!.Changes = new([], [new("s5"), new("s3")], default);
        });
        Assert.Equal(["s2"], bench.Actions.Select(action => action.Server.ToString()));
        Assert.Contains("did not demote s3: s5 is unhealthy and is demoted first", bench.Events);

        bench.CarriesOut = true;
        bench.Run(Duration.Seconds(20));
        Assert.Equal(["s2", "s5", "s3"], bench.Actions.Select(action => action.Server.ToString()));
    }

    [Theory]
    [InlineData("s2", "it is not healthy (it is marked as failed)")]
    [InlineData("s3", "it is not a voter")]
    public void A_transfer_to_a_server_that_cannot_lead_is_dropped(string server, string why)
    {
        var bench = new DriverRig(new("s1"), Failed("s2"), NonVoter("s3"), new("s4"));
        bench.Config = bench.Config! with { CleanupDeadServers = false };
        bench.Promoter.Fixed = new() { Changes = new([], [], new(server)) };
        bench.Started();
        bench.Run(Duration.Seconds(10));
        Assert.Empty(bench.Actions);
        Assert.Contains($"did not transfer leadership to {server}: {why}", bench.Events);

        bench.Promoter.Fixed.Changes = new([], [], new("s4"));
        bench.Run(Duration.Seconds(10));
        Assert.Equal(AutopilotActionKind.TransferLeadership, Assert.Single(bench.Actions).Kind);
    }

    // Old stats do not make a server look as if it lagged when the log grows fast. The check compares them with
    // the end of the log from their own round.
    [Fact]
    public void Old_stats_are_not_compared_with_a_newer_log_index()
    {
        var bench = new DriverRig(new("s1"), NonVoter("s2"), NonVoter("s3"));
        Meanwhile(bench, static bench => bench.LastIndex += 100_000);
        Assert.Equal(2, bench.Actions.Count);
    }

    private static void Meanwhile(DriverRig bench, Action<DriverRig> change)
    {
        bench.CarriesOut = false;
        bench.Started();

        // By then autopilot is old enough to require the stabilization time.
        bench.Run(Duration.Seconds(10));
        AutopilotAction first = Assert.Single(bench.Actions);
        change(bench);
        bench.CarryOut(first);
        bench.Run(Duration.Zero);
    }

    private static void Change(DriverRig bench, Peer peer, string what)
    {
        AutopilotConfig config = bench.Config!;
        switch (what)
        {
            case "alive":
                peer.Status = NodeStatus.Alive;
                break;
            case "failed":
                peer.Status = NodeStatus.Failed;
                break;
            case "forgotten":
                peer.Status = null;
                break;
            case "slow":
                peer.Stats = new(Duration.Seconds(1), new(3), bench.LastIndex);
                bench.Run(Duration.Seconds(2));
                break;
            case "promoted":
                peer.Suffrage = RaftSuffrage.Voter;
                break;
            case "removed":
                peer.Suffrage = null;
                break;
            case "off":
                bench.ReconciliationEnabled = false;
                break;
            case "unconfigured":
                bench.Config = null;
                break;
            case "no clean-up":
                bench.Config = config with { CleanupDeadServers = false };
                break;
            case "more wanted":
                bench.Config = config with { MinQuorum = 4 };
                break;
            case "others removed":
                bench["s2"].Suffrage = null;
                bench["s3"].Suffrage = null;
                break;
            case "others failed":
                bench["s2"].Status = NodeStatus.Failed;
                bench["s3"].Status = NodeStatus.Failed;
                break;
            case "other policy":
                bench.Promoter.Fixed = new();
                break;
            case "spared":
                bench.Promoter.Fixed = new() { Spared = { peer.Id } };
                break;
            default:
                throw new InvalidDataException(what);
        }
    }

    private static Peer NonVoter(string id) => new(id) { Suffrage = RaftSuffrage.NonVoter };

    private static Peer Failed(string id) => new(id) { Status = NodeStatus.Failed, Answers = false };

    private static Peer Stale(string id) => new(id) { Status = null, Answers = false };
}
