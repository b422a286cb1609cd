using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.DotNext;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.DotNext;

/// <summary>Shows DotNext's checkers what no correct server would do, in a world that has had its second election.</summary>
public sealed class DotNextCheckerTests
{
    private readonly SimWorld _world = DotNextWorld.WithLeader(servers: 3);
    private readonly int _leader;
    private readonly int _follower;
    private readonly int _down;

    public DotNextCheckerTests()
    {
        _world.RunFor(Duration.Milliseconds(500));
        _down = _world.Leader!.Value;
        _world.Kill(_down);
        Assert.True(_world.RunUntil(() => _world.Leader is not null, Duration.Seconds(10)));
        _leader = _world.Leader!.Value;
        _follower = 3 - _leader - _down;
        _world.RunFor(Duration.Milliseconds(300));
    }

    private RaftStatus Status => _world.Status(_leader);

    [Fact]
    public void The_result_names_the_checkers_that_have_no_counterpart() =>
        Assert.StartsWith("refinement, ", Assert.Single(_world.Result.Unchecked), StringComparison.Ordinal);

    [Fact]
    public void A_second_vote_in_a_term_is_found() =>
        AssertSendFails<ElectedByMembers>(_follower, _down, Message(RaftMessageKind.VoteReply, Status.Term), "votes for two");

    [Fact]
    public void A_vote_for_a_shorter_log_is_found()
    {
        Receive<ElectedByMembers>(_down, _follower, Message(RaftMessageKind.Vote, Status.Term.Next) with { LogTerm = new(1) });

        AssertSendFails<ElectedByMembers>(_follower, _down, Message(RaftMessageKind.VoteReply, Status.Term.Next), "for one up");
    }

    [Fact]
    public void A_leader_without_votes_is_found() =>
        AssertSendFails<ElectedByMembers>(_follower, _leader, Message(RaftMessageKind.Append, Status.Term.Next), "1 votes of 3");

    [Fact]
    public void A_second_leader_of_a_term_is_found() =>
        AssertSendFails<ElectedByMembers>(_follower, _leader, Message(RaftMessageKind.Append, Status.Term), "another leader");

    [Fact]
    public void A_vote_without_a_sync_is_found()
    {
        Receive<DurableResponses>(_down, _follower, Message(RaftMessageKind.Vote, Status.Term.Next));

        AssertSendFails<DurableResponses>(_follower, _down, Message(RaftMessageKind.VoteReply, Status.Term.Next), "a sync");
    }

    [Fact]
    public void An_acknowledgement_before_the_sync_is_found() => AssertSendFails<DurableResponses>(
        _follower, _leader, Message(RaftMessageKind.AppendReply, Status.Term) with { Index = Status.LastIndex.Next }, "only");

    [Fact]
    public void A_follower_that_loses_acknowledged_entries_is_found()
    {
        ServerObservation shorter = Observe(_follower, status => status with { DurableIndex = status.DurableIndex.Previous });
        DurableResponses checker = Find<DurableResponses>();

        Assert.Contains("has acknowledged", Caught(checker, () => checker.Observe(shorter)), StringComparison.Ordinal);
    }

    [Fact]
    public void An_entry_from_a_message_that_is_cut_off_is_found()
    {
        ServerObservation longer = Observe(_follower, static status => status with { LastIndex = status.LastIndex.Next });
        WholeMessages checker = Find<WholeMessages>();

        Assert.Contains("not arrived whole", Caught(checker, () => checker.Observe(longer)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_list_that_removes_two_members_is_found()
    {
        _world.At(_follower).Log.Append(
            new(Status.LastIndex.Next, Status.Term, EntryKind.Noop, MemberList.Of([_world.AddressOf(_leader).Value]).Bytes));
        ServerObservation changed = Observe(_follower, static status => status);
        LoggedMembers checker = Find<LoggedMembers>();

        Assert.Contains("2 servers at once", Caught(checker, () => checker.Observe(changed)), StringComparison.Ordinal);
    }

    // This checker has seen only the leader's disk.
    [Fact]
    public void A_commit_without_a_majority_is_found()
    {
        CommittedOnMembers checker = new(_world.Parts, Find<LoggedMembers>(), Find<ElectedByMembers>());
        ServerObservation leads = Observe(_leader, static status => status);

        Assert.Contains("not durable on a majority", Caught(checker, () => checker.Observe(leads)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_query_that_no_member_has_confirmed_is_found()
    {
        SimRequest served = _world.Request(_leader, new QueryRequest("q"u8.ToArray()));
        Assert.True(_world.RunUntil(() => served.IsOver, Duration.Seconds(1)));
        ReplyObservation unconfirmed =
            new(_leader, served.Request, Assert.IsType<QueryReply>(served.Reply)) { AskedAt = _world.Now };
        ConfirmedReads checker = Find<ConfirmedReads>();

        Assert.Contains("no majority", Caught(checker, () => checker.Replied(unconfirmed)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_leader_that_ignores_a_higher_term_is_found()
    {
        Receive<LeadersStepDown>(_follower, _leader, Message(RaftMessageKind.AppendReply, Status.Term.Next));

        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() => _world.RunFor(Duration.Seconds(2)));

        Assert.Equal("leaders-resign", failure.Result!.Violation!.Checker);
    }

    [Fact]
    public void A_voter_that_does_not_adopt_a_much_higher_term_is_found()
    {
        _world.Isolate(_follower);
        _world.RunFor(Duration.Seconds(3));
        _world.Pause(_leader, Duration.Seconds(60));
        _world.At(_leader).LastStatus = new(Status with { Term = Status.Term.Next.Next });
        Envelope response = Carry(Message(RaftMessageKind.HeartbeatReply, default), _leader, _follower) with
        {
            From = Status.Self, FromAddress = _world.AddressOf(_leader),
        };
        TermsSpread checker = Find<TermsSpread>();

        string problem = Caught(checker, () =>
        {
            for (int i = 0; i < 10; i++)
            {
                checker.Received(_follower, response);
                _world.RunFor(Duration.Milliseconds(400));
            }
        });

        Assert.Contains("at least two higher", problem, StringComparison.Ordinal);
    }

    private static RaftMessage Message(RaftMessageKind kind, Term term) =>
        new() { Kind = kind, From = default, To = default, Term = term };

    private TChecker Find<TChecker>()
        where TChecker : class => _world.Checkers.Find<TChecker>()!;

    private Envelope Carry(in RaftMessage message, int from, int to) =>
        Checkers.Forge.Carry(message, _world.DiskOf(from), _world.DiskOf(to));

    private void Receive<TChecker>(int from, int to, RaftMessage message)
        where TChecker : class, IChecker => Find<TChecker>().Received(to, Carry(message, from, to));

    private void AssertSendFails<TChecker>(int from, int to, RaftMessage message, string problem)
        where TChecker : class, IChecker
    {
        TChecker checker = Find<TChecker>();
        Assert.Contains(problem, Caught(checker, () => checker.Sent(from, Carry(message, from, to))), StringComparison.Ordinal);
    }

    // The log has changed after its present end.
    private ServerObservation Observe(int server, Func<RaftStatus, RaftStatus> change)
    {
        RaftStatus before = _world.Status(server);
        SimServer seen = _world.At(server);
        return new(server, seen.Incarnation, seen.DiskId, before, change(before), default, seen.Log, before.LastIndex.Next);
    }
}
