using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>
/// Tests the checker with forged replies of a server that has lost its leader. The election timeout is one second.
/// </summary>
public sealed class CallersAnsweredTests
{
    private readonly CallersAnswered _checker;
    private readonly Forge _server = new(0);
    private MonoTime _now = new(5_000_000_000);
    private ulong _sequence;
    private bool _isApplying;

    public CallersAnsweredTests() => _checker = new CallersAnswered(_ => _now, _ => Duration.Seconds(1), _ => _isApplying);

    [Theory]
    [InlineData(999, false)]
    [InlineData(1_000, true)]
    public void A_caller_that_waits_for_longer_than_an_election_timeout_is_detected(long milliseconds, bool isSeen)
    {
        ProposeRequest write = Forward(term: 3);
        Follow(term: 4);
        Step(milliseconds);
        Step(1, () => AssertSeen(isSeen, write));
    }

    // A caller may wait longer if the state machine still has to apply its command, if the command was sent to
    // the current leader, or if the server has taken no step.
    [Fact]
    public void A_caller_that_has_to_wait_is_no_violation()
    {
        ProposeRequest slow = Forward(term: 3);
        ProposeRequest present = Forward(term: 4);
        Follow(term: 4);
        Step(5_000);
        _now += Duration.Seconds(1);
        AssertSeen(isSeen: false, present);
        _isApplying = true;
        AssertSeen(isSeen: false, slow);

        _isApplying = false;
        ProposeRequest paused = Forward(term: 4);
        Follow(term: 5);
        _now += Duration.Seconds(9);
        AssertSeen(isSeen: false, paused);
    }

    // A write that was lost with its leader counts as checked whatever reply its caller gets. One that the leader
    // answered does not.
    [Fact]
    public void Any_answer_after_a_lost_leader_counts_as_checked()
    {
        ProposeRequest answered = Forward(term: 3);
        ProposeRequest lost = Forward(term: 3);
        Follow(term: 3);
        _checker.Replied(new ReplyObservation(0, answered, new ErrorReply(ServerErrorKind.NoLeader, "")));
        Assert.False(_checker.HasJudged);
        Follow(term: 4);
        _checker.Replied(new ReplyObservation(0, lost, new ErrorReply(ServerErrorKind.NoLeader, "")));
        Assert.True(_checker.HasJudged);
    }

    private ProposeRequest Forward(ulong term)
    {
        ProposeRequest write = new(new byte[] { 1 });
        ForwardedRequest forwarded = new(new CommandId(new ServerId("id0"), 7, ++_sequence), write) { Term = new Term(term) };
        _checker.Sent(0, Carry(default, new DiskId(1, 0)) with { Message = ServerMessage.Of(forwarded) });
        return write;
    }

    private void Follow(ulong term) => _checker.Observe(WithStatus(
        _server.Say(term: term), SharedStatus.Unknown.Value with { Term = new Term(term), Leader = new ServerId("id1") }));

    private void Step(long milliseconds, Action? then = null)
    {
        _now += Duration.Milliseconds(milliseconds);
        then?.Invoke();
        _checker.Received(0, Carry(default, new DiskId(1, 1)));
    }

    private void AssertSeen(bool isSeen, ProposeRequest write)
    {
        void Answer() => _checker.Replied(new ReplyObservation(0, write, new ErrorReply(ServerErrorKind.OutcomeUnknown, "")));
        if (isSeen)
        {
            Assert.Contains("followed the leader of term 4 for", Caught(_checker, Answer), StringComparison.Ordinal);
        }
        else
        {
            Answer();
        }
    }
}
