using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the values of SkipCommands, and what a state machine sees of a skipped entry.</summary>
public sealed class SkipTests
{
    private static readonly AppliedEntry _entry = new(new(57), new(3), default, new(new("s1"), 11, 4), new byte[] { 1 });

    private static ServerOptions Options => new()
    {
        Name = "s1",
        Address = new("s1:1"),
        Peers = [new("s1", new("s1:1"))],
        WallClockOrigin = default,
    };

    [Fact]
    public void A_value_names_one_entry()
    {
        Skip skip = Skip.Of(_entry, null);
        Assert.True(skip.Matches(_entry));
        Assert.False(skip.Matches(_entry with { Term = new(4) }));
        Assert.False(skip.Matches(_entry with { Command = new(new("s1"), 12, 4) }));
        Assert.False(skip.Matches(_entry with { Command = new(new("s1"), 11, 5) }));
        Assert.False((skip with { WakeAt = TimeSpan.Zero }).Matches(_entry));
    }

    // The check is stored in logs, so it never changes.
    [Fact]
    public void The_check_is_stable() =>
        Assert.Equal(new Skip(new(57), Crc32C.Compute("57 3 11 4 "u8), null), Skip.Of(_entry, null));

    [Fact]
    public void Values_survive_text_and_wire()
    {
        Skip[] skips = [Skip.Of(_entry, null), Skip.Of(_entry, TimeSpan.Zero), Skip.Of(_entry, TimeSpan.MinValue)];
        Assert.Equal(skips, Skip.Split(Skip.Join(skips)));
        SkipCommand command = new(skips[1]) { Id = _entry.Command, Time = default };
        Assert.Equal(command, WireCodec.DecodeCommand(WireCodec.EncodeCommand(command)));
        SnapshotManifest manifest = new(default, default, null, default, default, default) { Skips = skips };
        Assert.Equal(skips, SnapshotMap.Decode(SnapshotMap.Encode(manifest)).Skips);
    }

    [Theory]
    [InlineData("57")]
    [InlineData("true")]
    [InlineData("57-9f3a12c")]
    [InlineData("57-9f3a12c4-")]
    [InlineData("57-9f3a12c4,58")]
    public void A_malformed_value_is_refused(string value)
    {
        ServerOptions options = Options with { SkipCommands = value };
        Assert.Equal(
            [$"SkipCommands \"{value}\": must be the value that the error of the state machine names, such as 57-9f3a12c4"],
            options.Problems());
    }

    [Fact]
    public void A_session_remembers_a_skipped_command()
    {
        SessionMachine machine = new(Throwing());
        machine.Apply(_entry with { Index = new(1), Session = new(SessionVerb.Open, default, Duration.Seconds(1), default) });
        AppliedEntry first = _entry with { Session = new(SessionVerb.Propose, new(new(1), 1, 1), default, default) };
        Assert.Equal(ApplyOutcome.Skipped, machine.Apply(first with { Skips = [Skip.Of(first, null)] }).Outcome);

        SessionMachine restored = new(Throwing());
        using ISnapshotSource source = machine.Capture()!;
        using ISnapshotSink sink = restored.BeginRestore();
        byte[] buffer = new byte[4_096];
        for (int length = source.Read(buffer); length > 0; length = source.Read(buffer))
        {
            sink.Write(buffer.AsSpan(0, length));
        }

        sink.Commit();
        Assert.Equal(ApplyOutcome.Skipped, restored.Apply(first with { Index = new(58) }).Outcome);
    }

    // A server whose state includes a skipped command stops, whether it first gets that state or the skip.
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void A_state_that_has_not_obeyed_a_skip_is_fatal(bool isObeyed, bool isSkipFirst)
    {
        Skip skip = Skip.Of(_entry, null);
        ThisServer self = new(Options, null, default);
        SkipTracker skips = new(self, new SkipState(Options.SkipCommands), new Reporter(self, new NoEvents()));
        if (isSkipFirst)
        {
            skips.Agree(skip);
        }

        skips.Restore(isObeyed ? [skip] : [], skip.Index);
        skips.Agree(skip);
        string line = "s1 has not skipped the command at index 57, but the cluster has: start it with the setting "
            + $"SkipCommands={skip}, and if it stops again, {DataRemedies.ForUnusableData}";
        Assert.Equal(isObeyed ? null : line, skips.Failure);
    }

    private sealed class NoEvents : IServerEvents
    {
        public void Replied(ulong requestId, ServerReply reply) { }

        public void Raised(in ServerEvent serverEvent) { }
    }

    private static StubStateMachine Throwing() =>
        new() { OnApply = static (_, _) => throw new InvalidOperationException(), SnapshotBytes = 0 };
}
