using System.Buffers;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests what a state machine on disk is given to store.</summary>
public sealed class StateCheckpointTests
{
    private static readonly SnapshotManifest _manifest = new(new(1), new byte[] { 9 }, null, default, default, default);
    private static readonly StateCheckpoint _third = new(new(1, 2), new(3, 4), new(new(3), new(5)), _manifest);

    [Fact]
    public void Sessions_and_checksum_continue_from_a_checkpoint()
    {
        using Counter stored = new();
        (SessionMachine running, StateMachineRunner first) = Open(stored);
        first.Apply(Entry(2, SessionVerb.Open));
        first.Apply(Entry(3, SessionVerb.Propose));
        first.CarryOut(new SnapshotOp(2, SnapshotOpKind.Persist) { Checkpoint = _third });

        (SessionMachine restarted, StateMachineRunner second) = Open(stored);
        ApplyResult repeated = second.Apply(Entry(4, SessionVerb.Propose));
        first.Apply(Entry(4, SessionVerb.Propose));
        Assert.Equal((ApplyOutcome.Repeated, 1, 1), (repeated.Outcome, repeated.Result.Span[0], stored.Count));
        Assert.Equal(new LogIndex(2), restarted.Checksums.Running.Since);
        Assert.Equal(running.Checksums.Running, restarted.Checksums.Running);
    }

    [Fact]
    public void A_checkpoint_lists_the_skips_of_its_state()
    {
        using Counter stored = new();
        (_, StateMachineRunner runner) = Open(stored);
        AppliedEntry fatal = Entry(3, SessionVerb.Propose) with { Session = null };
        Skip[] skips = [Skip.Of(fatal, null)];
        runner.Apply(fatal with { Skips = skips });
        runner.CarryOut(new SnapshotOp(2, SnapshotOpKind.Persist) { Checkpoint = _third });
        Assert.Equal(skips, StateCheckpoint.TryDecode(stored.Checkpoint, out _, out _)!.Manifest.Skips);
    }

    [Fact]
    public void Corruption_is_found()
    {
        byte[] good = _third.Encode([], new());
        StateCheckpoint read = StateCheckpoint.TryDecode(good, out _, out _)!;
        Assert.Equal(_third, read with { Manifest = _manifest });
        for (int i = 0; i < good.Length; i++)
        {
            byte[] changed = [.. good];
            changed[i] ^= 1;
            Assert.Null(StateCheckpoint.TryDecode(changed, out _, out _));
            Assert.Null(StateCheckpoint.TryDecode(good.AsMemory(0, i), out _, out _));
        }
    }

    private static (SessionMachine, StateMachineRunner) Open(Counter counter)
    {
        SessionMachine machine = new(counter);
        StateMachineRunner runner = new(machine);
        Assert.Equal("", runner.CarryOut(new SnapshotOp(1, SnapshotOpKind.Open))!.Error);
        return (machine, runner);
    }

    private static AppliedEntry Entry(ulong index, SessionVerb verb) => new(
        new(index), new(5), default, default, new byte[1], new SessionUse(verb, new(new(2), 1, 1), Duration.Seconds(9), default))
    {
        ClusterTime = TimeSpan.FromSeconds(1),
    };

    private sealed class Counter : IDiskStateMachine
    {
        public byte Count { get; private set; }

        public byte[]? Checkpoint { get; private set; }

        public byte[]? Open(string folder) => Checkpoint;

        public void Persist(LogIndex index, byte[] checkpoint) => Checkpoint = checkpoint;

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => result.Write([++Count]);

        public ISnapshotSource Capture() => throw new NotSupportedException();

        public IDiskSnapshotSink BeginRestore() => throw new NotSupportedException();

        public void Dispose() { }
    }
}
