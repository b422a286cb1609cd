using System.Text;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;
using Durability = RaftSim.Simulation.Checkers.Durability;

namespace RaftSim.Simulation.Tests.Checkers;

public sealed class CommandCheckerTests
{
    private readonly CommitHistory _history = new();
    private readonly StateMachineSafety _machines;

    public CommandCheckerTests()
    {
        _machines = new StateMachineSafety(_history);
        _history.Record(new Forge(9).Say(
            append: [Entry(1, 1, "a"), Entry(2, 1, "b"), Entry(3, 1, "c")], commit: 3));
    }

    // State machines that apply different commands at the same index are detected (dissertation §3.2, State
    // Machine Safety).
    [Fact]
    public void State_machine_safety_detects_another_command_at_an_index()
    {
        _machines.Applied(Applied(0, 1, 1, "a"));
        Assert.Contains(
            "a different command",
            Caught(_machines, () => _machines.Applied(Applied(1, 1, 1, "z"))),
            StringComparison.Ordinal);
    }

    [Fact]
    public void State_machine_safety_detects_commands_left_out_or_out_of_order()
    {
        _machines.Applied(Applied(0, 1, 1, "a"));
        _machines.Applied(Applied(0, 2, 1, "b"));
        Caught(_machines, () => _machines.Applied(Applied(0, 2, 1, "b")));
        Caught(_machines, () => _machines.Applied(Applied(0, 1, 1, "a")));
        Assert.Contains(
            "different preceding commands",
            Caught(_machines, () => _machines.Applied(Applied(1, 2, 1, "b"))),
            StringComparison.Ordinal);
    }

    // State machines that return different results are detected, because they are not deterministic.
    [Fact]
    public void State_machine_safety_detects_different_answers()
    {
        _machines.Applied(Applied(0, 1, 1, "a", "yes"));
        Assert.Contains(
            "a different result",
            Caught(_machines, () => _machines.Applied(Applied(1, 1, 1, "a", "no"))),
            StringComparison.Ordinal);
    }

    [Fact]
    public void State_machine_safety_detects_commands_that_are_not_committed()
    {
        Caught(_machines, () => _machines.Applied(Applied(0, 4, 1, "d")));
        Caught(_machines, () => _machines.Applied(Applied(0, 2, 2, "b")));
    }

    [Fact]
    public void State_machine_safety_lets_a_restarted_server_apply_again()
    {
        _machines.Applied(Applied(0, 1, 1, "a"));
        _machines.Stopped(0);
        _machines.Applied(Applied(0, 1, 1, "a") with { Incarnation = 2 });
        _machines.Applied(Applied(0, 2, 1, "b") with { Incarnation = 2 });
    }

    [Fact]
    public void Exactly_once_detects_a_command_at_two_indexes()
    {
        ExactlyOnce checker = new();
        checker.Applied(Applied(0, 1, 1, "a", sequence: 5));
        checker.Applied(Applied(1, 1, 1, "a", sequence: 5));
        Caught(checker, () => checker.Applied(Applied(0, 2, 1, "a", sequence: 5)));
    }

    [Fact]
    public void Durability_detects_an_acknowledgement_without_a_commit()
    {
        Durability checker = new(_history);
        checker.Replied(Reply("c", new CommandReply(new LogIndex(3), default)));
        Caught(checker, () => checker.Replied(Reply("d", new CommandReply(new LogIndex(4), default))));
    }

    [Fact]
    public void Durability_detects_a_leader_that_lost_an_acknowledged_write()
    {
        Durability checker = new(_history);
        checker.Replied(Reply("b", new CommandReply(new LogIndex(2), default)));
        Forge complete = new(0);
        checker.Observe(complete.Say(term: 3, role: RaftRole.Leader, append: [Entry(1, 1, "a"), Entry(2, 1, "b")]));
        Forge lossy = new(1);
        Caught(checker, () => checker.Observe(lossy.Say(term: 4, role: RaftRole.Leader, append: [Entry(1, 1, "a")])));
        Caught(checker, () => checker.Ended(1, lossy.Say().Now, lossy.Log));
    }

    // No false alarm if an earlier leader is paused until the end, so that it cannot know the write.
    [Theory]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public void Durability_expects_writes_only_of_later_leaders(ulong term, bool isSeen)
    {
        CommitHistory history = new();
        history.Record(new Forge(0).Say(term: 6, role: RaftRole.Leader, append: [Entry(1, 6, "a")], commit: 1));
        Durability checker = new(history);
        checker.Replied(Reply("a", new CommandReply(new LogIndex(1), default)));
        Forge paused = new(1);
        RaftStatus status = paused.Say(term: term, role: RaftRole.Leader).Now;
        Exception? found = Record.Exception(() => checker.Ended(1, status, paused.Log));
        Assert.Equal(isSeen, found is ViolationException);
    }

    private static ProposeRequest Command(string text) => new(Encoding.UTF8.GetBytes($"1/{text}"));

    private static ReplyObservation Reply(string text, ServerReply reply) => new(0, Command(text), reply);
}
