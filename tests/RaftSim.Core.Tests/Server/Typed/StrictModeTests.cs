using System.Buffers;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests which declarations a strict state machine refuses.</summary>
public sealed partial class StrictModeTests
{
    [Fact]
    public void The_error_lists_every_member_with_its_remedy()
    {
        string[] lines = Assert.Throws<ArgumentException>(() => new Machine<List<Cart>, Note>([])).Message.Split('\n');

        Assert.Collection(
            lines[1..],
            line => Assert.Matches(@"Cart\.Items is saved but not loaded: give it a setter, .*must fill any field[^\[]*$", line),
            line => Assert.Matches(@"Cart\.Version is saved but not loaded: [^\[]*$", line),
            line => Assert.Matches(@"Cart\._items is not public.*public property", line),
            line => Assert.Matches(@"Note\.Text is not saved.*IncludeFields", line));
    }

    [Fact]
    public void Only_a_type_without_unsaved_fields_is_offered_to_ignore_a_property() => Assert.Matches(
        @"Doubled\.Twice .*\[JsonIgnore\] if it follows from other members, unless an earlier version stored data in it",
        Assert.Throws<ArgumentException>(() => new Machine<Doubled, Doubled>(new(1))).Message);

    [Fact]
    public void The_default_mode_starts_with_those_types_and_its_usual_warnings() => Assert.Equal(
        ["Cart._items", "Note.Text"],
        new Machine<List<Cart>, Note>([], strict: false).FindTypeProblems().Select(problem => problem.Split(' ')[0]));

    [Fact]
    public void Loaded_and_ignored_members_and_a_computed_member_of_a_command_are_accepted() =>
        Assert.Empty(new Machine<Ledger, Doubled>(new()).FindTypeProblems());

    [Fact]
    public void A_state_in_a_custom_format_is_not_checked() => Assert.Empty(new CustomFormat().FindTypeProblems());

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
