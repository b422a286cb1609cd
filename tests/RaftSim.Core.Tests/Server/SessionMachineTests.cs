using System.Buffers;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>The state machine behind its sessions, and both in a snapshot. Source: dissertation §6.3.</summary>
public sealed class SessionMachineTests
{
    [Fact]
    public void The_state_machine_sees_each_command_once()
    {
        Appender appender = new();
        SessionMachine machine = new(appender);

        machine.Apply(Entry(1, new(SessionVerb.Open, default, Duration.Seconds(9), default)));
        ApplyResult first = machine.Apply(Entry(2, Propose(1, 1), 10));
        ApplyResult again = machine.Apply(Entry(3, Propose(1, 1), 10));
        ApplyResult plain = machine.Apply(Entry(4, null, 11));
        machine.Apply(Entry(5, new(SessionVerb.Keep, new(new(1), 0, 0), default, default)));

        Assert.Equal([10, 11], appender.Applied);
        Assert.Equal(first.Result.ToArray(), again.Result.ToArray());
        Assert.Equal((ApplyOutcome.Repeated, new LogIndex(2)), (again.Outcome, again.RepeatOf));
        Assert.Equal((ApplyOutcome.Applied, (byte)2), (plain.Outcome, plain.Result.Span[0]));
    }

    // A session in an operator's archive needs no memory, however large it is, and the state after it is restored.
    [Fact]
    public void A_huge_session_of_an_archive_is_passed_over()
    {
        byte[] piece = new byte[1 << 20], state = [];
        using SessionSink sink = new(null, new(), ByteSnapshot.Into(static bytes => bytes.ToArray(), bytes => state = bytes));
        long before = GC.GetAllocatedBytesForCurrentThread();

        sink.Write(BitConverter.GetBytes(100 * piece.Length));
        Enumerable.Range(0, 100).ToList().ForEach(_ => sink.Write(piece));
        sink.Write([0, 0, 0, 0, 7]);
        sink.Commit();

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, piece.Length);
        Assert.Equal([7], state);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 7)]
    [InlineData(4096, 5)]
    [InlineData(5, 4096)]
    public void A_snapshot_captures_sessions_and_state_at_the_same_moment(int readBytes, int writeBytes)
    {
        SessionMachine machine = new(new Appender());
        machine.Apply(Entry(1, new(SessionVerb.Open, default, Duration.Seconds(9), default)));
        machine.Apply(Entry(2, new(SessionVerb.Open, default, Duration.Seconds(9), default)));
        machine.Apply(Entry(3, Propose(1, 1), 10));
        machine.Apply(Entry(4, Propose(2, 1), 11));
        using ISnapshotSource source = machine.Capture()!;
        machine.Apply(Entry(5, Propose(1, 2), 12));
        byte[] content = source.ReadAll(readBytes);

        Appender copy = new();
        SessionMachine restored = new(copy);
        using (ISnapshotSink sink = restored.BeginRestore())
        {
            foreach (byte[] piece in content.Chunk(writeBytes))
            {
                sink.Write(piece);
            }

            sink.Commit();
        }

        Assert.Equal([10, 11], copy.Applied);
        Assert.Equal(2, restored.SessionCount);
        ApplyResult repeated = restored.Apply(Entry(6, Propose(1, 1), 10));
        Assert.Equal((ApplyOutcome.Repeated, new LogIndex(3), (byte)1),
            (repeated.Outcome, repeated.RepeatOf, repeated.Result.Span[0]));
        Assert.Equal(ApplyOutcome.Applied, restored.Apply(Entry(7, Propose(1, 2), 12)).Outcome);
    }

    [Fact]
    public void A_restore_that_is_abandoned_changes_nothing()
    {
        SessionMachine machine = new(new Appender());
        machine.Apply(Entry(1, new(SessionVerb.Open, default, Duration.Seconds(9), default)));
        byte[] content = new SessionMachine(new Appender()).Capture()!.ReadAll(100);

        using (ISnapshotSink sink = machine.BeginRestore())
        {
            sink.Write(content);
        }

        Assert.Equal(1, machine.SessionCount);
    }

    [Fact]
    public void Content_without_whole_sessions_is_refused()
    {
        using ISnapshotSink cut = new SessionMachine(new Appender()).BeginRestore();
        cut.Write([9, 0, 0]);
        Assert.Throws<InvariantException>(cut.Commit);

        using ISnapshotSink negative = new SessionMachine(new Appender()).BeginRestore();
        Assert.Throws<InvariantException>(() => negative.Write([0, 0, 0, 0x80]));

        using ISnapshotSink broken = new SessionMachine(new Appender()).BeginRestore();
        Assert.Contains(
            "a session in a snapshot cannot be read",
            Assert.Throws<InvariantException>(() => broken.Write([2, 0, 0, 0, 0xff, 0xff])).Message,
            StringComparison.Ordinal);
    }

    private static SessionUse Propose(ulong session, ulong number) =>
        new(SessionVerb.Propose, new(new(session), number, 1), default, default);

    private static AppliedEntry Entry(ulong index, SessionUse? use, byte payload = 0) =>
        new(new(index), new(1), default, default, new[] { payload }, use);

    // Remembers one byte of each command, and answers with the number of bytes.
    private sealed class Appender : IStateMachine
    {
        public List<byte> Applied { get; private set; } = [];

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            Applied.Add(entry.Payload.Span[0]);
            result.Write([(byte)Applied.Count]);
        }

        public ISnapshotSource Capture() => new Source([.. Applied]);

        public ISnapshotSink BeginRestore() => new Sink(this);

        private sealed class Source(byte[] state) : ISnapshotSource
        {
            private int _at;

            public int Read(Span<byte> buffer)
            {
                int length = Math.Min(buffer.Length, state.Length - _at);
                state.AsSpan(_at, length).CopyTo(buffer);
                _at += length;
                return length;
            }

            public void Dispose() { }
        }

        private sealed class Sink(Appender appender) : ISnapshotSink
        {
            private readonly List<byte> _state = [];

            public void Write(ReadOnlySpan<byte> bytes) => _state.AddRange(bytes);

            public void Commit() => appender.Applied = _state;

            public void Dispose() { }
        }
    }
}
