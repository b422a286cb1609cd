using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the health of followers that hear the leader's heartbeats, and receive its entries late or never.</summary>
public sealed class StalledFollowerTests
{
    private const string Stalled = "although later entries are committed";

    private readonly RaisedEvents _events = new();
    private readonly SimWorld _world;
    private readonly int _leader;
    private readonly int _follower;

    public StalledFollowerTests()
    {
        _world = new(seed: 5, servers: 3, new SimOptions { Checkers = [_events] });
        _leader = _world.AwaitLeader();
        _follower = _world.Next(_leader);
        _world.RunFor(Duration.Seconds(15));
        Assert.True(State.Healthy);
        _events.All.Clear();
    }

    private AutopilotState State => _world.Node(_leader).AutopilotState!;

    [Fact]
    public void A_follower_that_receives_no_entries_is_unhealthy_until_they_arrive()
    {
        RaftStatus before = _world.Status(_follower);
        _world.StallBulk(_leader, _follower, isStalled: true);
        _world.Commit(_leader, "never arrives");

        Assert.False(_world.RunUntil(() => !State.Healthy, Duration.Seconds(15)));
        Assert.True(_world.RunUntil(() => !State.Healthy, Duration.Seconds(4)));

        Assert.Equal(0, State.FailureTolerance);
        ServerExplanation why = Assert.Single(
            _world.Ask<AutopilotExplanationReply>(_leader, new GetAutopilotExplanationRequest())
                .Explanation.Servers,
            server => !server.Health.Healthy);
        Assert.Equal(before.Self, why.Id);
        Assert.Equal($"its last log index has stayed at {before.LastIndex} for 16s, {Stalled}", why.HealthReason);
        Assert.Single(_events.All, seen => seen.Event.Text == $"{why.Name} is unhealthy: {why.HealthReason}");

        // It is alive, so it is not removed.
        Assert.False(_world.RunUntil(() => State.Healthy || _world.Members() < 3, Script.Patience));

        _world.StallBulk(_leader, _follower, isStalled: false);
        _world.AwaitTally(1);
        Assert.True(_world.RunUntil(() => State.Healthy, Duration.Seconds(3)));
    }

    [Fact]
    public void A_follower_of_an_idle_cluster_needs_no_entries()
    {
        _world.StallBulk(_leader, _follower, isStalled: true);

        Assert.False(_world.RunUntil(() => !State.Healthy, Script.Patience));
    }

    [Fact]
    public void A_follower_that_receives_the_largest_entries_at_one_megabit_per_second_is_not_stalled()
    {
        _world.LimitLink(_leader, _follower, bytesPerSecond: 125_000);
        for (int i = 0; i < 3; i++)
        {
            _world.Ask<CommandReply>(_leader, new ProposeRequest(new byte[Limits.CommandBytesMax]));
        }

        Assert.False(_world.RunUntil(() => _world.Tally(_follower) == 3, Duration.Seconds(20)));
        _world.AwaitTally(3);

        Assert.DoesNotContain(_events.All, seen => seen.Event.Text.Contains(Stalled, StringComparison.Ordinal));
    }
}
