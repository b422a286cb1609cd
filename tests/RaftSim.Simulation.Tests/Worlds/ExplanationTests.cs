using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the explanations of autopilot.</summary>
public sealed class ExplanationTests
{
    [Fact]
    public void The_leader_explains_a_removal_before_and_after_it()
    {
        SimWorld world = new(seed: 19, servers: 5);
        int leader = world.AwaitLeader();
        int dead = world.Next(leader);
        int asked = world.Next(dead);
        AutopilotExplanation calm = AwaitExplanation(world, asked, now => now.Servers.Count == 5);
        AssertEach(calm.Servers, server => Assert.Equal("nothing to do", server.Outlook));
        Assert.Equal(RaftState.Leader, calm.Servers.Single(server => server.Id == world.Status(leader).Self).State);
        Assert.True(calm.NextRound >= calm.Time && calm.StateTime <= calm.Time && calm.FirstStateTime <= calm.StateTime);

        ServerId id = world.Status(dead).Self;
        world.Crash(dead);
        AutopilotExplanation hurt = AwaitExplanation(world, asked, now => now.Servers.Any(server =>
            server.Outlook.StartsWith("will remove failed server", StringComparison.Ordinal)));
        ServerExplanation failed = hurt.Servers.Single(server => !server.Health.Healthy);
        Assert.Equal((id, $"s{dead}.global"), (failed.Id, failed.Name));
        Assert.Equal("it is marked as failed", failed.HealthReason);

        world.Await(() => world.Members() == 4, "the dead server is removed");
        AutopilotExplanation gone = AwaitExplanation(world, asked, now => now.Servers.Count == 4);
        PastAutopilotEvent[] events = [.. gone.Events.Where(one => one.Server == id)];
        Assert.Equal(
            [AutopilotEventKind.Health, AutopilotEventKind.Action, AutopilotEventKind.Action], events.Select(one => one.Kind));
        AssertEach(events, one => Assert.Equal($"s{dead}.global", one.Name));
        Assert.Equal($"removed failed server s{dead}.global", events[^1].Text);
        Assert.Equal(gone.Events.OrderBy(one => one.Time), gone.Events);
        AssertEach(gone.Events, one => Assert.True(one.Time >= calm.FirstStateTime && one.Time <= gone.Time));
    }

    [Fact]
    public void A_leader_with_reconciliation_off_reports_that()
    {
        SimWorld world = new(seed: 22, servers: 5, new SimOptions
        {
            Configure = static (_, options) => options with { ReconciliationEnabled = false },
        });
        int leader = world.AwaitLeader();
        world.Crash(world.Next(leader));
        world.RunFor(Duration.Seconds(60));
        Assert.Equal(5, world.Members());
        AutopilotExplanation why = AwaitExplanation(world, leader, now => now.Servers.Any(server => !server.Health.Healthy));
        Assert.Equal("reconciliation is off", why.Problem);
    }

    [Fact]
    public void Events_are_forgotten_with_the_leadership()
    {
        SimWorld world = new(seed: 20);
        int first = world.AwaitLeader();
        AutopilotExplanation before = AwaitExplanation(world, first, now => now.Events.Count > 0);
        int second = world.Next(first);
        Lead(second);
        AutopilotExplanation after = AwaitExplanation(world, first, now => now.Events.Count > 0);
        Lead(first);
        AutopilotExplanation again = AwaitExplanation(world, second, now => now.Events.Count > 0);

        Assert.True(after.Events[0].Time > before.Time, $"{after.Events[0]} is not of the second run");
        Assert.True(again.Events[0].Time > after.Time, $"{again.Events[0]} is not of the third run");
        Assert.True(again.FirstStateTime > after.FirstStateTime);

        void Lead(int server)
        {
            world.Ask<TransferLeadershipReply>(first, new TransferLeadershipRequest(world.Status(server).Self.Value, null));
            world.Await(() => world.Leader == server, "leadership moves");
        }
    }

    [Fact]
    public void A_full_disk_is_named_as_the_cause()
    {
        SimWorld world = new(seed: 23);
        int leader = world.AwaitLeader();
        int full = world.Next(leader);
        world.FillDisk(full, isFull: true);
        for (int i = 0; i < 20; i++)
        {
            world.Commit(leader, new string('x', 10_000));
        }

        ServerId id = world.Status(full).Self;
        AutopilotExplanation explained = AwaitExplanation(world, leader, now => now.Servers.Any(IsFull));
        Assert.Equal(id, explained.Servers.Single(IsFull).Id);

        static bool IsFull(ServerExplanation server) =>
            server.HealthReason.EndsWith("; its disk is full", StringComparison.Ordinal);
    }

    [Fact]
    public void Without_a_leader_there_is_no_explanation()
    {
        SimWorld world = new(seed: 21);
        int left = world.AwaitLeader();
        AwaitExplanation(world, left, now => now.Events.Count > 0);
        int second = world.Next(left);
        int third = world.Next(second);
        world.Crash(second);
        world.Crash(third);
        world.Await(() => world.Leader is null, "the leader steps down");
        ErrorReply error = world.Ask<ErrorReply>(left, new GetAutopilotExplanationRequest());
        Assert.Equal(ServerErrorKind.NoLeader, error.Kind);
        Assert.StartsWith("No cluster leader: no response from the voters ", error.Text, StringComparison.Ordinal);
        Assert.Contains($"s{second} (", error.Text, StringComparison.Ordinal);
        Assert.Contains($"s{third} (", error.Text, StringComparison.Ordinal);
        Assert.DoesNotContain($"s{left} (", error.Text, StringComparison.Ordinal);
    }

    private static AutopilotExplanation AwaitExplanation(
        SimWorld world, int asked, Func<AutopilotExplanation, bool> condition)
    {
        Duration until = world.Now + Script.Patience;
        AutopilotExplanation now;
        do
        {
            world.RunFor(Duration.Milliseconds(500));
            now = world.Ask<AutopilotExplanationReply>(asked, new GetAutopilotExplanationRequest()).Explanation;
        }
        while (world.Now < until && !condition(now));

        Assert.True(condition(now), $"asked at {world.Now}: {now}");
        return now;
    }
}
