using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.DotNext;

/// <summary>Checkers and rules get the bytes of DotNext's connections as Raft messages.</summary>
public sealed class DotNextTrafficTests
{
    private readonly ReceivedMessages _received = new();
    private readonly SimWorld _world;

    public DotNextTrafficTests()
    {
        _world = DotNextWorld.WithLeader(servers: 3, DotNextWorld.Options with
        {
            Checkers = [_received],
            Configure = static (_, server) => server with { SnapshotEntries = 10, TrailingEntries = 1 },
        });
        _world.RunFor(Duration.Seconds(1));
    }

    private int Leader => _world.Leader!.Value;

    private int Follower => (Leader + 1) % 3;

    [Fact]
    public void A_vote_has_the_term_and_the_log_of_its_candidate()
    {
        RaftStatus old = _world.Status(Leader);
        _received.All.Clear();
        _world.Kill(Leader);
        Assert.True(_world.RunUntil(() => _world.Leader is not null, Duration.Seconds(10)));

        Term term = _world.Status(Leader).Term;
        RaftMessage vote = _received.All.Last(static one => one.Message.Kind == RaftMessageKind.Vote).Message;
        Assert.Equal((term, old.LastIndex, old.Term), (vote.Term, vote.Index, vote.LogTerm));
        AssertReceived(Leader, reply => reply is { Kind: RaftMessageKind.VoteReply, Reject: false } && reply.Term == term);
    }

    // The command needs several frames.
    [Fact]
    public void An_append_has_its_entries()
    {
        byte[] command = [.. Enumerable.Range(0, 100_000).Select(static i => (byte)(i % 251))];
        Commit(command);
        _world.RunFor(Duration.Milliseconds(100));

        AssertReceived(Follower, append => append.Kind == RaftMessageKind.Append && append.Entries.ToArray().Any(entry =>
            entry.Term == _world.Status(Leader).Term && entry.Payload.Span.IndexOf(command) >= 0));
        AssertReceived(Leader, reply => reply is { Kind: RaftMessageKind.AppendReply, Reject: false }
            && reply.Index == _world.Committed);
    }

    [Fact]
    public void A_follower_behind_the_log_receives_a_snapshot()
    {
        LogIndex last = _world.Status(Follower).LastIndex;
        _world.Kill(Follower);
        for (int i = 0; i < 30; i++)
        {
            Commit([1]);
        }

        _world.Restart(Follower);

        Assert.True(_world.RunUntil(() => _world.Status(Follower).Commit == _world.Committed, Duration.Seconds(10)));
        AssertReceived(Follower, snapshot => snapshot.Kind == RaftMessageKind.Snapshot && snapshot.Index > last);
    }

    [Fact]
    public void A_rule_holds_back_a_message_until_it_is_removed()
    {
        int follower = Follower;
        _world.Network.Rule = (_, to, envelope) =>
            to == follower && envelope.Message is { Kind: ServerMessageKind.Raft, Raft.Entries.Length: > 0 }
                ? Verdict.Drop
                : Verdict.Keep;
        Commit([1]);
        _world.RunFor(Duration.Milliseconds(500));
        Assert.True(_world.Status(follower).LastIndex < _world.Committed);

        _world.Network.Rule = null;
        Assert.True(_world.RunUntil(() => _world.Status(follower).LastIndex >= _world.Committed, Duration.Seconds(5)));
    }

    private void Commit(byte[] command)
    {
        LogIndex before = _world.Committed;
        SimRequest request = _world.Propose(Leader, command);
        Assert.True(_world.RunUntil(() => request.IsOver, Duration.Seconds(5)));
        Assert.True(_world.Committed > before);
    }

    private void AssertReceived(int server, Predicate<RaftMessage> matches) =>
        Assert.Contains(_received.All, one => one.Server == server && matches(one.Message));

    private sealed class ReceivedMessages : IChecker
    {
        public string Name => "received";

        public List<(int Server, RaftMessage Message)> All { get; } = [];

        public void Received(int server, in Envelope envelope)
        {
            if (envelope.Message.Kind == ServerMessageKind.Raft)
            {
                All.Add((server, envelope.Message.Raft));
            }
        }
    }
}
