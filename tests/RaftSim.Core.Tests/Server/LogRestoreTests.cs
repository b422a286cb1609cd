using System.Text;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Restoring a saved state through the log, where the effect of each step depends on the log alone.</summary>
public sealed class LogRestoreTests
{
    private static readonly CommandId _id = new(new("s1"), 2, 3);

    private readonly ReplicatedState _state = new();
    private readonly ByteMachine _machine = new();
    private readonly SessionMachine _sessions;
    private readonly StateMachineRunner _runner;
    private ulong _index;

    public LogRestoreTests()
    {
        _sessions = new SessionMachine(_machine);
        _runner = new StateMachineRunner(_sessions);
    }

    // Only the commit replaces the settings and the machine's state with the saved ones, and the present sessions
    // stay. The settings count as written now, so a check-and-set with an old index fails.
    [Fact]
    public void A_restore_takes_effect_at_its_commit()
    {
        Apply(Settings(7));
        Apply(new UserCommand("old"u8.ToArray()) { Id = _id, Time = default });
        byte[] saved = Content();
        Apply(Settings(8));
        Apply(new UserCommand("new"u8.ToArray()) { Id = _id, Time = default });
        SessionUse open = new(SessionVerb.Open, default, Duration.Seconds(9), default);
        Apply(new SessionCommand(open, default) { Id = _id, Time = default });

        LogIndex restore = Begin();
        ulong parts = Write(restore, saved, 5);
        Apply(Step(RestoreVerb.Verify, restore, parts));
        Assert.Equal(("oldnew", 8UL, true), (Text, _state.Cluster.Autopilot!.MaxTrailingLogs, _state.IsRestoring));
        Apply(Step(RestoreVerb.Commit, restore, parts));

        Assert.Equal(("old", 7UL, false), (Text, _state.Cluster.Autopilot!.MaxTrailingLogs, _state.IsRestoring));
        Assert.Equal((1UL, _index), (_state.Cluster.CreateIndex.Value, _state.Cluster.ModifyIndex.Value));
        Assert.Equal(1, _sessions.SessionCount);
        Assert.Equal(0, _machine.InUse);
    }

    [Theory]
    [InlineData("another restore")]
    [InlineData("a later term")]
    [InlineData("a part is missing")]
    [InlineData("a part comes twice")]
    [InlineData("it was abandoned")]
    public void An_interrupted_restore_changes_nothing(string disturbance)
    {
        Apply(new UserCommand("old"u8.ToArray()) { Id = _id, Time = default });
        byte[] saved = Content();
        Apply(new UserCommand("new"u8.ToArray()) { Id = _id, Time = default });
        LogIndex restore = Begin();
        ulong parts = Write(restore, saved, 5);
        ulong term = 1;
        switch (disturbance)
        {
            case "another restore":
                Begin();
                break;
            case "a later term":
                term = 2;
                break;
            case "a part is missing":
                parts++;
                break;
            case "a part comes twice":
                Assert.Equal(CommandEffect.RestoreRefused, Apply(Step(RestoreVerb.Write, restore, parts - 1)));
                parts--;
                break;
            default:
                Apply(Step(RestoreVerb.Abandon, restore, 0));
                break;
        }

        Assert.Equal(CommandEffect.RestoreRefused, Apply(Step(RestoreVerb.Commit, restore, parts), term));
        Assert.Equal("oldnew", Text);
    }

    // A state machine that cannot load the state reports so before the commit and keeps its own state. If that
    // happens on one server only, it stops at the commit, because the others continue with another state.
    [Theory]
    [InlineData("begin")]
    [InlineData("write")]
    public void A_state_that_the_machine_rejects_is_refused(string step)
    {
        byte[] saved = Content([1, 2, 3]);
        _machine.FailsIn = step;
        LogIndex restore = Begin(isRefused: step == "begin");
        ulong parts = Write(restore, saved, 1_000, isRefused: true);
        Assert.Equal("out of ink", Refusal(Step(RestoreVerb.Verify, restore, parts)));
        InvariantException fault = Assert.Throws<InvariantException>(() => Apply(Step(RestoreVerb.Commit, restore, parts)));
        Assert.EndsWith("out of ink", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Content_that_is_not_a_state_is_refused()
    {
        LogIndex restore = Begin();
        Write(restore, [0xff, 0xff, 0xff, 0xff, 1], 5);
        Assert.Equal(CommandEffect.RestoreRefused, Apply(Step(RestoreVerb.Verify, restore, 1)));
        Assert.Equal("the snapshot's manifest cannot have -1 bytes", _state.Restoring!.Error);
    }

    private string Text => Encoding.ASCII.GetString(_machine.State);

    private static RestoreCommand Step(RestoreVerb verb, LogIndex restore, ulong number, byte[]? payload = null) =>
        new(new(verb, restore, number), payload) { Id = _id, Time = default };

    private static SetAutopilotCommand Settings(ulong trailing) =>
        new(AutopilotConfig.Default with { MaxTrailingLogs = trailing }, null) { Id = _id, Time = default };

    private LogIndex Begin(bool isRefused = false)
    {
        ApplyResult? result = null;
        Apply(Step(RestoreVerb.Begin, default, 0, Encoding.UTF8.GetBytes(nameof(ByteMachine))), 1, done => result = done);
        Assert.Equal(isRefused ? ApplyOutcome.RestoreRefused : ApplyOutcome.Applied, result!.Value.Outcome);
        return new(_index);
    }

    private ulong Write(LogIndex restore, byte[] content, int bytes, bool isRefused = false)
    {
        ulong parts = 0;
        foreach (byte[] part in content.Chunk(bytes))
        {
            ApplyResult? result = null;
            Apply(Step(RestoreVerb.Write, restore, parts++, part), 1, done => result = done);
            Assert.Equal(isRefused ? ApplyOutcome.RestoreRefused : ApplyOutcome.Applied, result!.Value.Outcome);
        }

        return parts;
    }

    private string Refusal(RestoreCommand command)
    {
        string refusal = "";
        Apply(command, 1, done => refusal = Encoding.UTF8.GetString(done.Result.Span));
        return refusal;
    }

    private CommandEffect Apply(ClusterCommand command, ulong term = 1, Action<ApplyResult>? done = null)
    {
        CommandEffect effect = _state.Apply(command, new(++_index), new(term), out AppliedEntry entry);
        if (effect == CommandEffect.ForStateMachine)
        {
            ApplyResult result = _runner.Apply(entry);
            done?.Invoke(result);
        }

        return effect;
    }

    private byte[] Content(byte[]? machine = null)
    {
        if (machine is not null)
        {
            Apply(new UserCommand(machine) { Id = _id, Time = default });
        }

        using ISnapshotSource source = _state.Capture(_sessions, new(12), default)!;
        return source.ReadAll(100);
    }
}
