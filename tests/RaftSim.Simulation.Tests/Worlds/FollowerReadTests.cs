using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests linearizable queries that a follower answers from its own state machine.</summary>
public sealed class FollowerReadTests
{
    [Fact]
    public void Queries_run_on_the_follower_and_share_a_read_index()
    {
        (SimWorld world, Traffic traffic, int leader, int follower) = Start();
        LogIndex written = world.Commit(leader, "a");
        SimRequest[] queries = [.. Enumerable.Range(0, 20).Select(_ => Ask(world, follower))];
        world.Await(() => queries.All(query => query.IsOver), "the answers");
        AssertEach(queries, query => Assert.True(Assert.IsType<QueryReply>(query.Reply).Index >= written));
        Assert.Equal(Enumerable.Repeat(follower, 20), traffic.Responders);
        Assert.InRange(traffic.Requests, 1, 2);
    }

    [Fact]
    public void A_later_query_gets_its_own_read_index()
    {
        (SimWorld world, Traffic traffic, _, int follower) = Start();
        Ask(world, follower);
        world.Await(() => traffic.Replies == 1, "a read index");
        SimRequest later = Ask(world, follower);
        world.Await(() => later.IsOver, "an answer");
        Assert.IsType<QueryReply>(later.Reply);
        Assert.Equal(2, traffic.Replies);
    }

    [Fact]
    public void A_follower_catches_up_before_it_answers()
    {
        (SimWorld world, Traffic traffic, int leader, int follower) = Start();
        world.Block(leader, follower);
        world.Commit(leader, "a");
        LogIndex written = world.Commit(leader, "b");
        world.Heal();
        Assert.True(world.Ask<QueryReply>(follower, new QueryRequest(default)).Index >= written);
        Assert.Equal([follower], traffic.Responders);
    }

    [Fact]
    public void A_follower_that_stays_behind_says_so()
    {
        (SimWorld world, Traffic traffic, int leader, int follower) = Start();
        world.Block(leader, follower);
        world.Commit(leader, "a");
        world.Heal();
        SimRequest query = Ask(world, follower);
        world.Await(() => traffic.Arrived == 1, "a read index");
        world.Isolate(follower);
        world.Await(() => query.IsOver, "an answer");
        ErrorReply error = Assert.IsType<ErrorReply>(query.Reply);
        Assert.EndsWith("has not caught up with the leader within 10s", error.Text, StringComparison.Ordinal);
        Assert.Empty(traffic.Responders);
    }

    [Fact]
    public void A_query_survives_the_loss_of_the_leader()
    {
        (SimWorld world, Traffic traffic, int leader, int follower) = Start();
        SimRequest query = Ask(world, follower);
        world.Await(() => traffic.Requests == 1, "a request");
        world.Kill(leader);
        world.Await(() => query.IsOver, "an answer");
        Assert.IsType<QueryReply>(query.Reply);
        Assert.Equal([follower], traffic.Responders);
    }

    // Among three voters the request itself confirms the leader, which answers at once. Among five, it must ask others.
    [Theory]
    [InlineData(3, 1)]
    [InlineData(5, 0)]
    public void The_leader_answers_at_once_if_it_is_a_majority_with_the_follower(int servers, int replies)
    {
        (SimWorld world, Traffic traffic, _, int follower) = Start(servers);
        world.RunFor(Duration.Seconds(20));
        SimRequest query = Ask(world, follower);
        world.Await(() => traffic.Heard == 1, "a request");
        Assert.Equal(replies, traffic.Replies);
        world.Await(() => query.IsOver, "an answer");
        Assert.IsType<QueryReply>(query.Reply);
    }

    private static SimRequest Ask(SimWorld world, int server) => world.Request(server, new QueryRequest(default));

    private static (SimWorld World, Traffic Traffic, int Leader, int Follower) Start(int servers = 3)
    {
        Traffic traffic = new();
        SimWorld world = new(31, servers, new SimOptions { Checkers = [traffic] });
        int leader = world.AwaitLeader();
        world.RunFor(Duration.Seconds(3));
        return (world, traffic, leader, world.Next(leader));
    }

    private sealed class Traffic : IChecker
    {
        public string Name => "traffic";

        public List<int> Responders { get; } = [];

        public int Requests { get; private set; }

        public int Heard { get; private set; }

        public int Replies { get; private set; }

        public int Arrived { get; private set; }

        public void Queried(in QueryObservation observation) => Responders.Add(observation.Server);

        public void Sent(int server, in Envelope envelope)
        {
            Requests += envelope.Message.Body is ForwardedRequest { Request: ReadIndexRequest } ? 1 : 0;
            Replies += envelope.Message.Body is ForwardedReply { Reply: ReadIndexReply } ? 1 : 0;
        }

        public void Received(int server, in Envelope envelope)
        {
            Heard += envelope.Message.Body is ForwardedRequest { Request: ReadIndexRequest } ? 1 : 0;
            Arrived += envelope.Message.Body is ForwardedReply { Reply: ReadIndexReply } ? 1 : 0;
        }
    }
}
