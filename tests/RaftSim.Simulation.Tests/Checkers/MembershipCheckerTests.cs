using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Faults;
using RaftSim.Testing;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the checkers of init and of removed servers.</summary>
public sealed class MembershipCheckerTests
{
    private static readonly Envelope _heartbeat = Carry(
        new() { Kind = RaftMessageKind.Heartbeat, From = new("id1"), To = new("id0"), Term = new(1) }, new DiskId(1, 1));

    [Theory]
    [InlineData(1, "forms a cluster, but knows of no request")]
    [InlineData(3, "agrees to a new cluster, but knows of no request")]
    public void A_cluster_without_a_request_is_detected(int servers, string expected)
    {
        SimWorld world = new(seed: 1, servers, new()
        {
            Configure = static (_, options) => options with { FormationDelay = Duration.Seconds(1) },
            CheckersOf = static world => [new FormedOnRequest(world.Parts)],
        });

        Violation violation =
            Assert.Throws<SimulationFailedException>(() => world.RunFor(Duration.Seconds(5))).Result!.Violation!;
        Assert.Equal("formed-on-request", violation.Checker);
        Assert.Contains(expected, violation.Explanation, StringComparison.Ordinal);
    }

    [Fact]
    public void An_expired_request_must_not_be_announced()
    {
        World world = WithRequest(Duration.Seconds(1));
        FormedOnRequest checker = new(world);
        Envelope announced = Announced(static said => said with { HasInitRequest = true });
        checker.Sent(0, announced);
        world.Kill(0);
        world.RunFor(Duration.Seconds(2));

        Assert.EndsWith("but has none", Caught(checker, () => checker.Sent(0, announced)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_server_that_has_heard_of_data_must_not_agree_to_a_cluster()
    {
        FormedOnRequest checker = new(WithRequest(Duration.Seconds(60)));
        Envelope agreement = Announced(static said => said with { Met = [default] });
        checker.Sent(0, agreement);
        checker.Received(0, _heartbeat);

        Assert.EndsWith("that has data", Caught(checker, () => checker.Sent(0, agreement)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_request_must_not_survive_data_or_a_log()
    {
        InitWithdrawn checker = new(WithRequest(Duration.Seconds(60)));
        checker.Stopped(0);
        checker.Received(0, _heartbeat);

        Assert.Equal("init-withdrawn", checker.Name);
        Assert.Contains("has heard", Caught(checker, () => checker.Stopped(0)), StringComparison.Ordinal);
        ServerObservation member = new Forge(0).Say(append: [Entry(1, 1)]);
        Assert.Contains("has a log", Caught(checker, () => checker.Observe(member)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void A_leader_adds_only_a_server_that_is_empty_or_was_asked_to_join(bool isEmpty, bool isOperatorJoin)
    {
        RemovedStayOut checker = new(new SimWorld(seed: 1).Parts);
        Forge leader = new(0);
        checker.Observe(leader.Say(term: 1, role: RaftRole.Leader, configuration: Members([0]), append: [Entry(1, 1)]));
        checker.Received(0, Announced(said => said with { IsEmpty = isEmpty }));
        checker.Requested(0, isOperatorJoin ? new JoinRequest([]) : new GetAgentRequest());

        Exception? violation = Record.Exception(() => checker.Observe(leader.Commit(Members([0], 1))));
        Assert.Equal(!isEmpty && !isOperatorJoin, violation is ViolationException);
    }

    [Fact]
    public void The_join_of_an_operator_does_not_undo_a_later_removal()
    {
        RemovedStayOut checker = new(new SimWorld(seed: 1).Parts);
        Forge leader = new(0);
        checker.Observe(leader.Say(term: 1, role: RaftRole.Leader, configuration: Members([0]), append: [Entry(1, 1)]));
        checker.Requested(0, new JoinRequest([]));
        checker.Observe(leader.Commit(Members([0], 1)));
        checker.Observe(leader.Commit(Members([0])));

        string violation = Caught(checker, () => checker.Observe(leader.Commit(Members([0], 1))));
        Assert.EndsWith("no operator has asked", violation, StringComparison.Ordinal);
    }

    [Fact]
    public void A_server_must_be_admitted_before_it_has_a_log_and_stay_known_while_it_is_absent()
    {
        CommitHistory history = new();
        MembersRemembered checker = new(new SimWorld(seed: 1).Parts, history);
        Forge leader = new(0);
        Commit(new(Members([0]).Servers) { Absent = [new(new("id2"), new(1, 2)) { Address = new("s2:1") }] });

        string early = Caught(checker, () => checker.Observe(new Forge(1).Say(append: [Entry(1, 1)])));
        Assert.EndsWith("its admission is not committed", early, StringComparison.Ordinal);
        Assert.EndsWith("the absent server id2", Caught(checker, () => Commit(Members([0], 1))), StringComparison.Ordinal);

        void Commit(Configuration configuration)
        {
            ServerObservation seen = leader.Commit(configuration);
            history.Record(seen);
            checker.Observe(seen);
        }
    }

    private static Envelope Announced(Func<Announcement, Announcement> change)
    {
        Announcement sample = (Announcement)new EnvelopeSamples(1).Envelope(ServerMessageKind.Announcement).Message.Body!;
        Announcement plain = sample with { IsEmpty = true, Met = [], Intent = JoinIntent.None };
        return _heartbeat with { Message = ServerMessage.Of(change(plain)) };
    }

    // Its only server has read a request, and still listens for a former cluster.
    private static World WithRequest(Duration lifetime)
    {
        World world = new InstalledCluster(new Prng(1), servers: 1, SimEngine.Builtin).World;
        ((SimInitRequest)world.At(0).Options.InitRequest!).Create(lifetime);
        world.RunFor(Duration.Milliseconds(200));
        return world;
    }
}
