using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Wire;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>
/// Tests the checker with forged replies to operators. A reported result must have happened, and after the request.
/// </summary>
public sealed class OperatorReplyCheckerTests
{
    private readonly CommitHistory _history = new();
    private readonly LastObservedIndex _shown = new();
    private readonly OperatorReplyChecker _checker;
    private readonly Forge _server = new(0);

    public OperatorReplyCheckerTests() => _checker = new OperatorReplyChecker(_history, _shown);

    [Fact]
    public void A_removal_that_was_not_committed_is_detected()
    {
        Configure(Members([0, 1, 2]));
        RemoveServerRequest byId = Asked(new RemoveServerRequest("id2", null));
        RemoveServerRequest byAddress = Asked(new RemoveServerRequest(null, "s2:1"));
        Caught(_checker, () => Answer(byId, new DoneReply()));
        Configure(Members([0, 1]));
        Answer(byId, new DoneReply());
        Answer(byAddress, new DoneReply());
        Caught(_checker, () => Answer(Asked(new RemoveServerRequest("id1", null)), new DoneReply()));
        Caught(_checker, () => Answer(Asked(new RemoveServerRequest("id2", null)), new DoneReply()));
    }

    [Fact]
    public void A_reported_transfer_that_never_happened_is_detected()
    {
        Forge other = new(1);
        TransferLeadershipRequest early = Asked(new TransferLeadershipRequest("id1", null));
        Caught(_checker, () => Answer(early, Moved(1)));
        Observe(other.Say(term: 1, role: RaftRole.Leader));
        Answer(early, Moved(1));
        Observe(other.Say(role: RaftRole.Follower));
        Answer(early, Moved(1));
        TransferLeadershipRequest late = Asked(new TransferLeadershipRequest("id1", null));
        Observe(_server.Say(term: 2, role: RaftRole.Leader));
        Caught(_checker, () => Answer(late, Moved(1)));
        Answer(late, Moved(0));
        _checker.Stopped(0);
        _server.Restart();
        Caught(_checker, () => Answer(Asked(new TransferLeadershipRequest("id1", null)), Moved(1)));

        // A server may report that it already leads, even in a term that starts and ends within one step, which the
        // checker cannot observe.
        Answer(Asked(new TransferLeadershipRequest("id0", null)), Moved(0));
    }

    // No false alarm if a leader learns only after the request of a successor, which has stopped meanwhile.
    [Fact]
    public void A_successor_may_be_gone_when_it_is_named()
    {
        Observe(_server.Say(term: 1, role: RaftRole.Leader));
        Observe(new Forge(1).Say(term: 2, role: RaftRole.Leader));
        _checker.Stopped(1);
        Assert.Null(Record.Exception(() => Answer(Asked(new TransferLeadershipRequest("id1", null)), Moved(1))));
    }

    // No false alarm if a server that was removed before is asked to leave, and a late announcement adds it again
    // before it answers. A server that is still there cannot have left.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_removed_server_has_left(bool isRemoved)
    {
        Configure(Members([0, 1, 2]));
        Configure(Members([1, 2]));
        if (!isRemoved)
        {
            Configure(Members([0, 1, 2]));
        }

        _shown.Record(_server.Log.LastIndex);
        LeaveRequest leave = Asked(new LeaveRequest());
        Configure(Members([0, 1, 2]));
        if (isRemoved)
        {
            Answer(leave, new DoneReply());
        }
        else
        {
            Caught(_checker, () => Answer(leave, new DoneReply()));
        }
    }

    private static TransferLeadershipReply Moved(int to) => new(new("id0"), new("s0:1"), new($"id{to}"), new($"s{to}:1"));

    private T Asked<T>(T request)
        where T : ServerRequest
    {
        Observe(_server.Say());
        _checker.Requested(0, request);
        return request;
    }

    private void Answer(ServerRequest request, ServerReply reply)
    {
        _checker.Replied(new(0, request, reply));
        Observe(_server.Say());
    }

    private void Configure(Configuration configuration)
    {
        LogIndex index = _server.Log.LastIndex.Next;
        LogEntry entry = new(index, new(1), EntryKind.Configuration, WireCodec.Configurations.Encode(configuration));
        Observe(_server.Say(configuration: configuration, append: [entry], commit: index.Value));
    }

    private void Observe(in ServerObservation observation)
    {
        _history.Record(observation);
        _checker.Observe(observation);
    }
}
