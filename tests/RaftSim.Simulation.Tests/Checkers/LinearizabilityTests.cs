using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Wire;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the checker with forged histories of commands, queries and sessions. Source: dissertation §6.3, §6.4.</summary>
public sealed class LinearizabilityTests
{
    private static readonly SessionNumber First = new(new(9), 1, 1);

    private readonly CommitHistory _history = new();
    private readonly Linearizability _checker;

    public LinearizabilityTests() => _checker = new Linearizability(_history, new LastObservedIndex());

    [Fact]
    public void A_query_that_misses_an_answered_command_is_detected()
    {
        Answered("a", 5);
        QueryRequest query = Ask("q");
        Sees("q", 4, "nothing");
        Assert.Contains(
            "as of index 4, but 5 was already visible", Caught(() => Reply(query, 4, "nothing")), StringComparison.Ordinal);
        Assert.Contains("no state machine gave", Caught(() => Reply(query, 5, "nothing")), StringComparison.Ordinal);
        Sees("q", 5, "a");
        Reply(query, 5, "a");
    }

    [Fact]
    public void A_query_that_goes_back_in_time_is_detected()
    {
        Sees("first", 7, "");
        Reply(Ask("first"), 7, "");
        QueryRequest second = Ask("second");
        Sees("second", 6, "");
        Assert.Contains(
            "as of index 6, but 7 was already visible", Caught(() => Reply(second, 6, "")), StringComparison.Ordinal);
    }

    [Fact]
    public void Queries_are_checked_only_against_their_guarantees()
    {
        QueryRequest early = Ask("early");
        Answered("a", 5);
        Sees("early", 3, "");
        Reply(early, 3, "");
        QueryRequest stale = Ask("stale", stale: true);
        Sees("stale", 1, "");
        Reply(stale, 1, "");
    }

    [Fact]
    public void A_stale_query_with_an_invented_answer_is_detected()
    {
        QueryRequest stale = Ask("stale", stale: true);
        Sees("stale", 1, "yes");
        Caught(() => Reply(stale, 1, "no"));
    }

    // For the simulator's own state machine, the checker computes each result from the committed commands. It
    // detects a count that is equally wrong on all servers, and a query that does not show the state at its index.
    [Fact]
    public void A_tally_that_is_not_that_of_the_log_is_detected()
    {
        _checker.KnowsResults = true;
        Propose("a");
        Caught(() => _checker.Applied(Applied(0, 1, 1, "a", "wrong")));
        Caught(() => Sees("q", 0, "other"));
    }

    [Fact]
    public void A_command_ordered_before_an_earlier_answer_is_detected()
    {
        Answered("a", 5);
        _checker.Queried(new(0, Bytes("q"), new(9), default));
        Reply(Ask("q"), 9, "");
        ProposeRequest late = Propose("b");
        Apply("b", 8);
        Assert.Contains("9 was already visible", Caught(() => Reply(late, 8)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_refused_command_that_is_applied_is_detected()
    {
        ProposeRequest first = Propose("a");
        ProposeRequest second = Propose("b");
        Refuse(first);
        Caught(() => Apply("a", 1));
        Apply("b", 2);
        Caught(() => Refuse(second));
    }

    // If several commands have the same bytes, at most as many may be applied as were not refused, and each
    // result goes to only one caller.
    [Fact]
    public void Commands_with_the_same_bytes_are_counted()
    {
        ProposeRequest[] same = [Propose("a"), Propose("a"), Propose("a")];
        Refuse(same[0]);
        Apply("a", 1);
        Apply("a", 2);
        Reply(same[1], 1);
        Assert.Contains("a second client", Caught(() => Reply(same[2], 1)), StringComparison.Ordinal);
        Assert.Contains("applied 3 times", Caught(() => Apply("a", 3)), StringComparison.Ordinal);
    }

    [Fact]
    public void An_unknown_outcome_is_applied_once_or_never()
    {
        Unknown(Propose("a"));
        Unknown(Propose("b"));
        Apply("a", 1);
        Assert.Contains("applied 2 times", Caught(() => Apply("a", 2)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_result_of_another_command_is_detected()
    {
        ProposeRequest a = Propose("a");
        ProposeRequest b = Propose("b");
        Apply("a", 1, "first");
        Apply("b", 2, "second");
        Reply(a, 1, "first");
        Caught(() => Reply(b, 1, "first"));
        Caught(() => Reply(b, 2, "first"));
        Caught(() => Reply(b, 3, "second"));
        Caught(() => _checker.Replied(new(0, b, new DoneReply())));
    }

    [Fact]
    public void A_command_that_no_client_sent_is_detected()
    {
        Caught(() => Apply("a", 1));
        Propose("a", First);
        Caught(() => Apply("b", 2, number: First));
        Caught(() => Apply("a", 3, number: First with { Number = 2 }));
    }

    // A command that its caller repeats is one operation. It is applied once, even if an attempt was refused.
    // Every attempt gets the result from the same index, and the time of the operation starts with the first attempt.
    [Fact]
    public void A_repeated_command_is_one_operation()
    {
        ProposeRequest first = Propose("a", First);
        ProposeRequest second = Propose("a", First);
        Refuse(first);
        Apply("a", 3, "yes", First);
        Reply(second, 3, "yes");
        ProposeRequest third = Propose("a", First);
        Reply(third, 3, "yes");
        Caught(() => Reply(third, 3, "no"));
        Caught(() => Reply(third, 4, "yes"));
        Caught(() => Apply("a", 4, "yes", First));
    }

    [Fact]
    public void A_repeated_command_refused_each_time_is_not_applied()
    {
        Refuse(Propose("a", First));
        Refuse(Propose("a", First));
        Caught(() => Apply("a", 3, number: First));
    }

    [Fact]
    public void A_session_that_was_not_opened_is_detected()
    {
        SessionUse open = new(SessionVerb.Open, default, Duration.Seconds(1), default);
        byte[] command = WireCodec.EncodeCommand(new SessionCommand(open, default) { Id = default, Time = default }).ToArray();
        LogEntry first = new(new(1), new(1), EntryKind.Command, command);
        _history.Record(new Forge(0).Say(append: [first, Entry(2, 1) with { Kind = EntryKind.Noop }], commit: 2));
        Open(1);
        Assert.Contains("had already reported that", Caught(() => Open(1)), StringComparison.Ordinal);
        Assert.Contains("no such entry", Caught(() => Open(2)), StringComparison.Ordinal);
        Caught(() => Open(3));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private string Caught(Action action) => Forge.Caught(_checker, action);

    private void Answered(string command, ulong index)
    {
        ProposeRequest request = Propose(command);
        Apply(command, index);
        Reply(request, index);
    }

    private ProposeRequest Propose(string command, SessionNumber? number = null)
    {
        ProposeRequest request = new(Bytes($"1/{command}")) { Session = number };
        _checker.Requested(0, request);
        return request;
    }

    private void Apply(string command, ulong index, string result = "", SessionNumber? number = null)
    {
        AppliedObservation applied = Applied(0, index, 1, command, result);
        SessionUse? use = number is { } target ? new(SessionVerb.Propose, target, default, default) : null;
        _checker.Applied(applied with { Entry = applied.Entry with { Session = use } });
    }

    private void Reply(ProposeRequest request, ulong index, string result = "") =>
        _checker.Replied(new(0, request, new CommandReply(new(index), Bytes(result))));

    private void Refuse(ProposeRequest request) =>
        _checker.Replied(new(0, request, new ErrorReply(ServerErrorKind.Busy, "busy")));

    private void Unknown(ProposeRequest request) =>
        _checker.Replied(new(0, request, new ErrorReply(ServerErrorKind.OutcomeUnknown, "?")));

    private void Sees(string query, ulong applied, string result) =>
        _checker.Queried(new(1, Bytes(query), new(applied), Bytes(result)));

    private QueryRequest Ask(string query, bool stale = false)
    {
        QueryRequest request = new(Bytes(query), stale);
        _checker.Requested(0, request);
        return request;
    }

    private void Reply(QueryRequest request, ulong index, string result) =>
        _checker.Replied(new(1, request, new QueryReply(new(index), Bytes(result))));

    private void Open(ulong session)
    {
        OpenSessionRequest request = new(Duration.Seconds(1));
        _checker.Requested(0, request);
        _checker.Replied(new(0, request, new SessionReply(new(session))));
    }
}
