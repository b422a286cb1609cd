using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>What every server reports about the others, compared with the simulated world.</summary>
public sealed class MemberViewTests
{
    // More than the failure timeout and a round of stats.
    private static readonly Duration _settleTime = Duration.Seconds(9);

    [Theory]
    [InlineData(1, 3, false)]
    [InlineData(2, 5, false)]
    [InlineData(3, 3, true)]
    [InlineData(4, 5, true)]
    public void Every_server_reports_the_truth(ulong seed, int servers, bool killsLeader)
    {
        SimWorld world = new(seed, servers);
        int leader = world.AwaitLeader();
        SettleAndAssertViews(world);
        int dead = killsLeader ? leader : world.Next(leader);
        world.Crash(dead);
        SettleAndAssertViews(world);
        world.Await(() => world.SuffrageOf(dead) is null, "the removal");
        SettleAndAssertViews(world);

        // A server that starts again has never heard of the removed one.
        int other = world.Next(world.AwaitLeader()) == dead ? world.Next(dead) : world.Next(world.AwaitLeader());
        world.Crash(other);
        world.Restart(other);
        SettleAndAssertViews(world);
        world.Restart(dead);
        SettleAndAssertViews(world);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_running_server_is_alive_at_every_moment(int failures)
    {
        SimWorld world = new(seed: 5, servers: 5);
        int dead = world.AwaitLeader();
        world.RunFor(_settleTime);
        for (int i = 0; i < failures; i++, dead = world.Next(dead))
        {
            world.Crash(dead);
        }

        for (int step = 0; step < 100; step++)
        {
            world.RunFor(Duration.Milliseconds(100));
            AssertEach(Running(world), asked => AssertEach(Running(world), other => Assert.Contains(
                Members(world, asked), member => member.Id == world.Node(other).Id && member.Status == NodeStatus.Alive)));
        }

        SettleAndAssertViews(world);
    }

    // A late announcement from before an upgrade does not hide the roster for good, although no newer one follows it.
    [Fact]
    public void A_late_announcement_is_corrected_by_the_roster()
    {
        SimWorld world = new(seed: 6);
        List<(int From, int To, Envelope Envelope)> announced = [];
        world.Network.Rule = (from, to, envelope) =>
        {
            announced.AddRange(envelope.Message.Body is Announcement ? [(from, to, envelope)] : []);
            return Verdict.Keep;
        };
        int leader = world.AwaitLeader();
        int follower = world.Next(leader);
        world.RunFor(_settleTime);
        Envelope late = announced.FindLast(one => (one.From, one.To) == (leader, follower)).Envelope;
        Announcement said = (Announcement)late.Message.Body!;

        world.Network.TryRedeliver(leader, follower, late with { Message = ServerMessage.Of(said with { Version = "0.0.1" }) });
        world.RunFor(Duration.Milliseconds(10));
        Assert.Equal("0.0.1", Members(world, follower).Single(member => member.Id == late.From).Version);
        world.RunFor(_settleTime);

        Assert.Equal(said.Version, Members(world, follower).Single(member => member.Id == late.From).Version);
    }

    [Fact]
    public void Servers_that_joined_know_each_other()
    {
        SimWorld world = new(seed: 6, servers: 6, new SimOptions { Newcomers = 3, NewcomersJoin = true });
        world.AwaitLeader();
        for (int i = 3; i < world.ServerCount; i++)
        {
            world.Admit();
            world.Await(() => world.SuffrageOf(i) is not null, "the admission");
        }

        SettleAndAssertViews(world);
    }

    [Fact]
    public void A_server_that_the_new_leader_does_not_know_is_not_alive()
    {
        SimWorld world = new(seed: 1, servers: 4);
        int leader = world.AwaitLeader();
        int successor = world.Next(leader);
        int gone = world.Next(world.Next(leader));
        world.RunFor(Duration.Seconds(5));
        ServerId id = world.Status(gone).Self;
        world.Kill(gone);
        world.Ask<DoneReply>(leader, new RemoveServerRequest(id.Value, null));
        world.Network.Rule = (from, _, sent) => from == leader && sent.Message.Body is StatsRequest ? Verdict.Drop : Verdict.Keep;
        world.RunFor(Duration.Milliseconds(200));
        world.Kill(successor);
        world.Restart(successor);
        world.RunFor(Duration.Milliseconds(500));
        world.Ask<TransferLeadershipReply>(leader, new TransferLeadershipRequest(world.Status(successor).Self.Value, null));
        world.RunFor(Duration.Seconds(10));
        Assert.Equal(
            NodeStatus.Left,
            world.Ask<AgentReply>(world.Next(gone), new GetAgentRequest()).Members.Single(member => member.Id == id).Status);
    }

    [Fact]
    public void A_server_that_is_cut_off_reports_the_others_as_failed()
    {
        SimWorld world = new(seed: 7);
        int alone = world.Next(world.AwaitLeader());
        world.RunFor(_settleTime);
        world.Isolate(alone);
        world.RunFor(_settleTime);
        Assert.Equal(2, Members(world, alone).Count(member => member.Status == NodeStatus.Failed));
    }

    private static void SettleAndAssertViews(SimWorld world)
    {
        world.RunFor(_settleTime);
        string[] truth = [.. Enumerable.Range(0, world.ServerCount)
            .Select(server => $"s{server}.global {world.AddressOf(server)} {StatusOf(world, server)} 3")
            .Order(StringComparer.Ordinal)];
        AssertEach(Running(world), asked => Assert.Equal(truth, Members(world, asked)
            .Select(member => $"{member.Node} {member.Address} {member.Status} {member.RaftProtocol}")
            .Order(StringComparer.Ordinal)));
    }

    private static NodeStatus StatusOf(SimWorld world, int server) => server switch
    {
        _ when world.IsUp(server) => NodeStatus.Alive,
        _ when world.Leader is not null && world.SuffrageOf(server) is null => NodeStatus.Left,
        _ => NodeStatus.Failed,
    };

    private static IEnumerable<int> Running(SimWorld world) => Enumerable.Range(0, world.ServerCount).Where(world.IsUp);

    private static IReadOnlyList<AgentMember> Members(SimWorld world, int server) =>
        world.Ask<AgentReply>(server, new GetAgentRequest()).Members;
}
