using System.Buffers;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>State machines that save and load their whole state.</summary>
public sealed class SimpleStateMachineTests
{
    [Fact]
    public void A_saved_state_replaces_the_current_one_when_it_is_committed()
    {
        Words from = new("a b");
        Words to = new("c");
        StateMachineRunner runner = new(new SessionMachine(from));
        using ISnapshotSource source = ((IStateMachine)from).Capture()!;
        runner.Apply(Entry("late"));

        using ISnapshotSink sink = SinkWith(to, source);
        sink.Verify();
        Assert.Equal("c", to.Text);
        sink.Commit();

        Assert.Equal("a b", to.Text);
        Assert.Equal("a b late", from.Text);
    }

    [Fact]
    public void A_state_that_cannot_be_loaded_changes_nothing()
    {
        Words machine = new("a b");
        using ISnapshotSink sink = ((IStateMachine)machine).BeginRestore();
        sink.Write("x bad y"u8);

        Assert.Equal("bad", Assert.Throws<FormatException>(sink.Verify).Message);

        Assert.Equal("a b", machine.Text);
    }

    // A server stops if its state machine cannot even load the state that it had before a rejected one, because
    // its state is lost then.
    [Fact]
    public void A_lost_state_stops_the_server()
    {
        Words machine = new("a bad b");
        StateMachineRunner runner = new(new SessionMachine(machine));
        byte[] saved = new byte[100];
        int length = new SessionMachine(new Words("bad")).Capture()!.Read(saved);
        runner.Apply(Step(RestoreVerb.Begin, Encoding.UTF8.GetBytes(nameof(Words))));
        runner.Apply(Step(RestoreVerb.Write, saved.AsMemory(0, length)));

        InvariantException failure = Assert.Throws<InvariantException>(() => runner.Apply(Step(RestoreVerb.Verify, default)));

        Assert.Contains("Words cannot load its own saved state: bad", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Queries_are_optional() => Assert.Equal(
        "the state machine failed the query: Words does not support queries",
        new StateMachineRunner(new SessionMachine(new Words(""))).Query(default).Error);

    private static ISnapshotSink SinkWith(IStateMachine machine, ISnapshotSource source)
    {
        ISnapshotSink sink = machine.BeginRestore();
        byte[] piece = new byte[2];
        for (int length = source.Read(piece); length > 0; length = source.Read(piece))
        {
            sink.Write(piece.AsSpan(0, length));
        }

        return sink;
    }

    private static AppliedEntry Entry(string command) =>
        new(new(1), new(1), default, default, Encoding.UTF8.GetBytes(command));

    private static AppliedEntry Step(RestoreVerb verb, ReadOnlyMemory<byte> payload) =>
        new(new(1), new(1), default, default, payload) { Restore = new RestoreStep(verb) };

    // Holds words, and loads them one by one until one is bad.
    private sealed class Words(string text) : SimpleStateMachine
    {
        private readonly List<string> _words = [.. text.Split(' ')];

        public string Text => string.Join(' ', _words);

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) =>
            _words.Add(Encoding.UTF8.GetString(entry.Payload.Span));

        protected override void Save(IBufferWriter<byte> state) => state.Write(Encoding.UTF8.GetBytes(Text));

        protected override void Load(ReadOnlyMemory<byte> state)
        {
            _words.Clear();
            foreach (string word in Encoding.UTF8.GetString(state.Span).Split(' '))
            {
                _words.Add(word == "bad" ? throw new FormatException(word) : word);
            }
        }
    }
}
