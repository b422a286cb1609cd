using System.Buffers;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>The calls of a <see cref="ProbedMachine"/> that concern snapshots and states on disk.</summary>
internal enum MachineCall : byte
{
    Capture,
    Read,
    BeginRestore,
    Write,
    Commit,
    Release,
    Open,
    Persist,
    Close,
}

/// <summary>A state machine that counts commands. It also counts its other calls, and throws at one of them on demand.</summary>
internal sealed class ProbedMachine : IStateMachine
{
    /// <summary>The message of its exceptions.</summary>
    public const string Failure = "the probe fails";

    /// <summary>The size of its state: more chunks of the smallest size than a server asks for at once.</summary>
    public const int StateBytes = 2_800;

    private readonly List<MachineCall> _calls = [];

    public long Commands { get; private set; }

    public MachineCall? FailsAt { get; set; }

    /// <summary>Whether it behaves like a state machine without snapshots.</summary>
    public bool TakesNone { get; set; }

    /// <summary>The sources and sinks that are not disposed yet.</summary>
    public int OpenParts { get; private set; }

    /// <summary>What the server has said about each restore.</summary>
    public List<(LogIndex Index, RestoreReason Reason)> Restores { get; } = [];

    /// <inheritdoc/>
    public int CodeVersion { get; set; }

    /// <summary>Its state, as in a snapshot.</summary>
    public byte[] State
    {
        get => [.. BitConverter.GetBytes(Commands), .. new byte[StateBytes - sizeof(long)]];
        set => Commands = value.Length == StateBytes ? BitConverter.ToInt64(value) : throw new FormatException("a wrong length");
    }

    public int Count(MachineCall call) => _calls.Count(made => made == call);

    /// <summary>Counts a call, and throws if it must fail.</summary>
    public void Note(MachineCall call)
    {
        _calls.Add(call);
        if (call == FailsAt)
        {
            throw new InvalidOperationException(Failure);
        }
    }

    /// <inheritdoc/>
    public int RequiredVersion(ReadOnlyMemory<byte> command) => CodeVersion;

    /// <inheritdoc/>
    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => Commands++;

    /// <inheritdoc/>
    public void Restored(LogIndex index, RestoreReason reason) => Restores.Add((index, reason));

    /// <inheritdoc/>
    public ISnapshotSource? Capture()
    {
        Note(MachineCall.Capture);
        return TakesNone ? null : new Part(this, ByteSnapshot.Of(State), null);
    }

    /// <inheritdoc/>
    public ISnapshotSink BeginRestore() => BeginRestore(static _ => { });

    /// <summary>Begins a restore, and passes on the checkpoint with which it is committed.</summary>
    public IDiskSnapshotSink BeginRestore(Action<byte[]> committed)
    {
        Note(MachineCall.BeginRestore);
        return new Part(this, null, ByteSnapshot.Into(static bytes => bytes.ToArray(), state => State = state))
        {
            Committed = committed,
        };
    }

    // A source or a sink.
    private sealed class Part : ISnapshotSource, IDiskSnapshotSink
    {
        private readonly ProbedMachine _machine;
        private readonly ISnapshotSource? _source;
        private readonly ISnapshotSink? _sink;

        public Part(ProbedMachine machine, ISnapshotSource? source, ISnapshotSink? sink)
        {
            _machine = machine;
            _source = source;
            _sink = sink;
            machine.OpenParts++;
        }

        public Action<byte[]>? Committed { get; init; }

        public int Read(Span<byte> buffer)
        {
            _machine.Note(MachineCall.Read);
            return _source!.Read(buffer);
        }

        public void Write(ReadOnlySpan<byte> bytes)
        {
            _machine.Note(MachineCall.Write);
            _sink!.Write(bytes);
        }

        public void Verify() => _sink!.Verify();

        public void Commit(byte[] checkpoint)
        {
            _machine.Note(MachineCall.Commit);
            _sink!.Commit();
            Committed!(checkpoint);
        }

        public void Dispose()
        {
            _machine.OpenParts--;
            _machine.Note(MachineCall.Release);
        }
    }
}
