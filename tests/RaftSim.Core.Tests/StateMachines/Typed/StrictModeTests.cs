using System.Buffers;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests which declarations a state machine refuses, with and without the strict mode.</summary>
public sealed partial class StrictModeTests
{
    [Fact]
    public void The_error_lists_every_member_with_its_remedy()
    {
        string[] lines = Assert.Throws<ArgumentException>(() => new Machine<List<Cart>, Note>([])).Message.Split('\n');

        Assert.Collection(
            lines[1..],
            line => Assert.Matches(@"Cart\.Version is saved but not loaded: give it a setter.*constant, write it with =>", line),
            line => Assert.Matches(@"Cart\._items is not public.*public auto-property", line),
            line => Assert.Matches(@"Note\.Text is not saved.*IncludeFields", line));
    }

    [Fact]
    public void Without_the_strict_mode_only_the_state_is_checked() => Assert.Equal(
        ["Cart.Version", "Cart._items"],
        Assert.Throws<ArgumentException>(() => new Machine<List<Cart>, Note>([], strict: false)).Message
            .Split("\n  ")[1..].Select(problem => problem.Split(' ')[0]));

    [Fact]
    public void Loaded_ignored_and_computed_members_are_accepted()
    {
        Assert.Null(Record.Exception(() => new Machine<Ledger, Doubled>(new())));
        Assert.Null(Record.Exception(() => new Machine<Doubled, Ledger>(new(1))));
    }

    [Fact]
    public void A_state_in_a_custom_format_is_not_checked() => Assert.Null(Record.Exception(() => new CustomFormat()));

    [Fact]
    public void One_override_does_not_turn_off_the_check_of_the_state()
    {
        Assert.Throws<ArgumentException>(() => new CustomSave());
        Assert.Throws<ArgumentException>(() => new CustomLoad());
    }

    [Fact]
    public void An_event_type_that_may_lose_data_only_warns()
    {
        List<string> warnings = [];
        SessionMachine machine = new(new Machine<Ledger, Doubled>(new()));
        machine.ReportTypeProblems(warnings.Add);

        ApplyResult result = machine.Apply(new(new(1), new(1), default, default, """{"Count":1}"""u8.ToArray()));

        Assert.Equal(ApplyOutcome.Applied, result.Outcome);
        Assert.StartsWith("Note.Text", Assert.Single(warnings), StringComparison.Ordinal);
    }

    private class Machine<TState, TCommand>(TState state, bool strict = true)
        : TypedStateMachine<TState, TCommand, int, int, int>(DeclaredJson.Default, state, strict)
    {
        protected override int Apply(TCommand command, in AppliedEntry entry)
        {
            entry.Publish(new Note { Text = "lost" }, Serializer);
            return 0;
        }
    }

    private sealed class CustomFormat() : Machine<List<Cart>, Doubled>([])
    {
        protected override void Save(IBufferWriter<byte> state) => state.Write([(byte)State.Count]);

        protected override void Load(ReadOnlyMemory<byte> state) => State = [];
    }

    private sealed class CustomSave() : Machine<List<Cart>, Doubled>([])
    {
        protected override void Save(IBufferWriter<byte> state) => Serializer.Write(State, state);
    }

    private sealed class CustomLoad() : Machine<List<Cart>, Doubled>([])
    {
        protected override void Load(ReadOnlyMemory<byte> state) => State = [];
    }

    private sealed class Cart
    {
        private readonly List<int> _items = [];

        public IReadOnlyList<int> Items => _items.AsReadOnly();

        public int Version { get; } = 2;
    }

    private sealed class Ledger
    {
        private readonly List<int> _entries = [];

        public IReadOnlyList<int> Entries => _entries;

        public Dictionary<string, KeyValuePair<int, DateTime>> Rows { get; } = [];

        public int Count { get; private set; }

        [JsonIgnore]
        public int Sum => _entries.Sum();

        public void Increment() => Count++;
    }

    private sealed record Doubled(int Count)
    {
        public int Twice => 2 * Count;
    }

    private sealed class Note
    {
        public string Text = "";
    }

    [JsonSerializable(typeof(List<Cart>)), JsonSerializable(typeof(Ledger))]
    [JsonSerializable(typeof(Doubled)), JsonSerializable(typeof(Note))]
    private sealed partial class DeclaredJson : JsonSerializerContext;
}
