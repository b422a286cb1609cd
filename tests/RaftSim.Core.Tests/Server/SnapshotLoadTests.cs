using System.Buffers;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Counts how often a snapshot is loaded, because loading a large state takes long.</summary>
public sealed class SnapshotLoadTests
{
    private readonly List<string> _calls = [];

    // A start and a snapshot from the leader take the same steps.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_simple_state_machine_loads_a_snapshot_once(bool isAddedLater)
    {
        Install(new Text("old", _calls, isAddedLater));

        Assert.Equal(["new"], _calls);
    }

    [Fact]
    public void A_byte_snapshot_is_read_once()
    {
        using SessionSink sink = new(null, new(), ByteSnapshot.Into(Read, static _ => { }));
        sink.Write(Snapshot());
        sink.Commit();

        Assert.Equal(["new"], _calls);

        int Read(ReadOnlyMemory<byte> state)
        {
            _calls.Add(Encoding.UTF8.GetString(state.Span));
            return 0;
        }
    }

    // The trial load lets every server reject the archive before any has replaced its state.
    [Fact]
    public void An_archive_is_tried_once_and_loaded_once()
    {
        StateMachineRunner runner = new(new SessionMachine(new Text("old", _calls)));
        Apply(RestoreVerb.Begin, Encoding.UTF8.GetBytes(nameof(Text)));
        Apply(RestoreVerb.Write, Snapshot());
        Apply(RestoreVerb.Verify, []);
        Apply(RestoreVerb.Commit, []);

        Assert.Equal(["new", "old", "new"], _calls);

        void Apply(RestoreVerb verb, byte[] payload) =>
            runner.Apply(new(new(1), new(1), default, default, payload) { Restore = new RestoreStep(verb) });
    }

    private static void Install(IStateMachine machine)
    {
        using ISnapshotSink sink = new SessionMachine(machine).BeginRestore();
        sink.Write(Snapshot());
        sink.Commit();
    }

    private static byte[] Snapshot()
    {
        using ISnapshotSource source = new SessionMachine(new Text("new", [])).Capture()!;
        ArrayBufferWriter<byte> snapshot = new();
        while (source.Read(snapshot.GetSpan(100)) is > 0 and int length)
        {
            snapshot.Advance(length);
        }

        return snapshot.WrittenSpan.ToArray();
    }

    private sealed class Text(string text, List<string> loads, bool isAddedLater = false) : SimpleStateMachine
    {
        public override bool IsAddedLater => isAddedLater;

        public override int CodeVersion => 1;

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) { }

        protected override void Save(IBufferWriter<byte> state) => state.Write(Encoding.UTF8.GetBytes(text));

        protected override void Load(ReadOnlyMemory<byte> state) => loads.Add(Encoding.UTF8.GetString(state.Span));
    }
}
