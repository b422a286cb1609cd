using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests which typed states have equal checksums, and which members two builds can compare.</summary>
public sealed partial class StateChecksumTests
{
    internal enum Role
    {
        Reader,
        Admin,
    }

    [Fact]
    public void The_order_of_a_list_counts()
    {
        AssertOrderCounts<List<string>>(static items => [.. items]);
        AssertOrderCounts<string[]>(static items => items);
        AssertOrderCounts<IReadOnlyList<string>>(static items => items);
        AssertOrderCounts<ImmutableArray<string>>(static items => [.. items]);
        AssertOrderCounts<Queue<string>>(static items => new(items));
        AssertOrderCounts<Dictionary<string, List<string>>>(static items => new() { ["key"] = [.. items] });
        AssertOrderCounts<JsonNode>(static items => new JsonObject { ["list"] = new JsonArray(items[0], items[1]) });

        static void AssertOrderCounts<T>(Func<string[], T> create)
        {
            Assert.Equal(ChecksumOf(create(["a", "b"])), ChecksumOf(create(["a", "b"])));
            Assert.NotEqual(ChecksumOf(create(["a", "b"])), ChecksumOf(create(["b", "a"])));
        }
    }

    [Fact]
    public void The_order_of_a_set_or_dictionary_does_not_count()
    {
        AssertOnlyItemsCount<HashSet<string>>(static items => [.. items]);
        AssertOnlyItemsCount<IReadOnlyCollection<string>>(static items => items.ToHashSet());
        AssertOnlyItemsCount<Dictionary<string, int>>(static items => items.ToDictionary(static one => one, static _ => 1));
        AssertOnlyItemsCount<JsonNode>(static items => new JsonObject { [items[0]] = null, [items[1]] = null });

        static void AssertOnlyItemsCount<T>(Func<string[], T> create)
        {
            Assert.Equal(ChecksumOf(create(["a", "b"])), ChecksumOf(create(["b", "a"])));
            Assert.NotEqual(ChecksumOf(create(["a", "b"])), ChecksumOf(create(["a", "c"])));
        }
    }

    [Fact]
    public void Each_value_counts_in_its_place()
    {
        Assert.NotEqual(ChecksumOf<HashSet<Pair>>([new(1, 2), new(3, 4)]), ChecksumOf<HashSet<Pair>>([new(1, 4), new(3, 2)]));
        Assert.NotEqual(ChecksumOf(new Tree(1, new(2))), ChecksumOf(new Tree(1, Right: new(2))));
        Assert.NotEqual(ChecksumOf<Animal>(new Cat(1)), ChecksumOf<Animal>(new Dog(1)));
        Assert.NotEqual(ChecksumOf(new Box<decimal>(1.2m)), ChecksumOf(new Box<decimal>(1.20m)));
        Assert.NotEqual(ChecksumOf<List<string?>>([null]), ChecksumOf<List<string?>>([null, null]));
    }

    [Fact]
    public void A_computed_member_does_not_count()
    {
        StateHolder<Counting> machine = new(new(), DigestJson.Default);
        Assert.Equal(machine.GetStateChecksum(), machine.GetStateChecksum());
    }

    [Fact]
    public void A_member_that_looks_computed_counts_if_the_class_saves_its_state_itself() =>
        Assert.False(SampleOf(new SelfSaving(new(1))).AgreesWith(SampleOf(new SelfSaving(new(2)))));

    // Servers of different releases compare these numbers.
    [Fact]
    public void The_algorithms_stay_the_same()
    {
        Dictionary<string, List<string>> state = new() { ["key"] = ["a", "a longer text"] };
        StateHolder<Dictionary<string, List<string>>> machine = new(state, DigestJson.Default);

        Assert.Equal(Digest.OfState("""{"key":["a longer text","a"]}"""u8), UnorderedChecksum.Of(machine).Checksum);
        Assert.Equal(16254324669598767941UL, machine.GetStateChecksum());
    }

    [Fact]
    public void A_sample_has_the_checksum_of_release_0_14_also_through_an_override_or_a_wrapper()
    {
        Func<List<string>, IStateMachine>[] machines =
            [static list => Holder(list), static list => new Overriding(list), static list => new Wrapping(Holder(list))];
        AssertEach(machines, create =>
        {
            ChecksumSample one = SampleOf(create(["a", "b"]));
            ChecksumSample other = SampleOf(create(["b", "a"]));

            Assert.Equal(Digest.OfState("""["a","b"]"""u8), one.State);
            Assert.False(one.AgreesWith(other));
            Assert.True(one.AgreesWith(other with { Ordered = null }));
        });
    }

    [Fact]
    public void A_list_that_becomes_a_set_is_no_divergence() =>
        Assert.True(SampleOf(Holder<List<string>>(["a", "b"])).AgreesWith(SampleOf(Holder<HashSet<string>>(["b", "a"]))));

    [Fact]
    public void A_verdict_counts_although_a_leader_of_release_0_14_returns_only_a_part_of_the_sample()
    {
        SessionMachine machine = new(Holder<List<string>>([]));
        ChecksumSample sample = SampleOf(machine, """["a"]""");
        ChecksumVerdict verdict = new(new(sample.Results, sample.State, sample.Format), new(new(1), IsTie: false));

        Assert.True(machine.Checksums.Poll(new(verdict, default, Duration.Zero)).Divergence.IsDetected);
    }

    [Fact]
    public void A_changed_value_is_named_by_its_path()
    {
        Assert.Equal(["State.Value"], Changed(new Box<decimal>(1.20m), new Box<double>(1.3)));
        Assert.Equal(["State.Value"], Changed(new Box<bool>(true), new Box<bool>(false)));
        Assert.Equal(["State.Value"], Changed(new Box<double>(1.2), new OmittingZero(1.3)));
        Assert.Equal(["State.Value"], Changed(new Box<int?>(null), new Box<int?>(0)));
        Assert.Equal(["State.Value"], Changed(new Sparse(null), new Sparse("text")));
        Assert.Equal(["State[]"], Changed<List<string>, string[]>(["a", "b"], ["b", "a"]));
        Assert.Equal(["State"], Changed<List<string>, HashSet<string>>(["a", "a"], ["a"]));
        Assert.Equal(["State(cat).Age"], Changed<Animal, Animal>(new Cat(1), new Cat(2)));
        Assert.Equal(["State.Value"], Changed(new Tree(1, new(2, new(3))), new Tree(1, new(2, new(4)))));
        Assert.Equal(["State.Value"], Changed(new Converting<Pair>(new(1, 2)), new Converting<Pair>(new(1, 3))));
        Assert.Equal(["State.Left"], Changed(new Pair(1, 2), new Triple(9, 2, 3)));
    }

    [Fact]
    public void Another_type_or_another_way_of_writing_changes_no_value()
    {
        Assert.Empty(Changed(new Pair(1, 2), new Triple(1, 2, 3)));
        Assert.Empty(Changed(new Triple(1, 2, 3), new Pair(1, 2)));
        Assert.Empty(Changed(new Converting<Pair>(new(1, 2)), new Converting<Triple>(new(1, 2, 0))));
        Assert.Empty(Changed(new Tree(1, new(2), new(3)), new Chain(1, new(2))));
        Assert.Empty(Changed(new Box<double>(3), new Box<decimal>(3.00m)));
        Assert.Empty(Changed(new Box<string?>(null), new Sparse(null)));
        Assert.Empty(Changed(new Box<Role>(Role.Admin), new Named(Role.Admin)));
        Assert.Empty(Changed(new Box<double>(0), new OmittingZero(0)));
        Assert.Empty(Changed(new Box<byte[]?>(null), new Box<byte[]?>([])));
        Assert.Empty(Changed<List<string>, HashSet<string>>(["a", "b"], ["b", "a"]));
        Assert.Empty(Changed(new Box<DateTime>(DateTime.UnixEpoch), new Box<DateTimeOffset>(DateTimeOffset.UnixEpoch)));
    }

    [Fact]
    public void A_state_that_is_written_in_many_pieces_has_the_checksums_of_its_snapshot()
    {
        Prng random = new(7);
        List<Animal> animals = [.. Enumerable.Range(0, 20_000).Select(_ => random.Chance(1, 2)
            ? (Animal)new Cat((int)random.Below(1_000_000))
            : new Dog((int)random.Below(10)))];
        StateHolder<List<Animal>> machine = Holder(animals);

        Assert.Empty(machine.CheckedState!.FindChanged(Encoding.UTF8.GetBytes(machine.TakeSnapshot())));
        string snapshot = machine.TakeSnapshot();
        animals[^1] = animals[^1] is Cat ? new Cat(-1) : new Dog(-1);
        Assert.Single(machine.CheckedState.FindChanged(Encoding.UTF8.GetBytes(snapshot)));
    }

    private static StateHolder<T> Holder<T>(T state) => new(state, DigestJson.Default);

    private static ulong ChecksumOf<T>(T state) => Holder(state).GetStateChecksum()!.Value;

    private static IEnumerable<string> Changed<TOld, TNew>(TOld before, TNew after) =>
        MemberChecksum.FindChanged(MembersOf(before), MembersOf(after));

    private static IReadOnlyList<MemberChecksum> MembersOf<T>(T state) =>
        Holder(state).CheckedState!.TryGetChecksums()!.Members;

    private static ChecksumSample SampleOf(IStateMachine machine) => SampleOf(new SessionMachine(machine), command: null);

    private static ChecksumSample SampleOf(SessionMachine machine, string? command)
    {
        machine.Apply(new(new(1), new(1), default, default, Encoding.UTF8.GetBytes(command ?? "")) { IsTick = command is null });
        ChecksumPoll poll = new(null, default, Duration.Zero);
        machine.Checksums.Poll(poll);
        return machine.Checksums.Poll(poll).Samples[0];
    }

    internal sealed record Box<T>(T Value);

    internal sealed record Sparse([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Value);

    internal sealed record OmittingZero([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] double Value);

    internal sealed record Named([property: JsonConverter(typeof(JsonStringEnumConverter<Role>))] Role Value);

    internal sealed record Pair(int Left, int Right);

    internal sealed record Triple(long Left, int Right, int Added);

    internal sealed record Tree(int Value, Tree? Left = null, Tree? Right = null);

    internal sealed record Chain(int Value, Chain? Left = null);

    internal sealed record Converting<T>([property: JsonConverter(typeof(DelegatingFactory))] T Value);

    internal sealed class Hidden(int balance)
    {
        public int Balance => balance;
    }

    internal sealed class DelegatingFactory : JsonConverterFactory
    {
        public override bool CanConvert(Type typeToConvert) => true;

        public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
            typeToConvert == typeof(Pair) ? new Delegating<Pair>() : new Delegating<Triple>();
    }

    internal sealed class Delegating<T> : JsonConverter<T>
    {
        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            (T?)JsonSerializer.Deserialize(ref reader, typeof(T), DigestJson.Default);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, typeof(T), DigestJson.Default);
    }

    [JsonDerivedType(typeof(Cat), "cat"), JsonDerivedType(typeof(Dog), 2)]
    internal abstract record Animal;

    internal sealed record Cat(int Age) : Animal;

    internal sealed record Dog(int Age) : Animal;

    internal sealed class Counting
    {
        [JsonIgnore]
        private int _reads;

        public Pair Reads => new(_reads++, 0);
    }

    [JsonSerializable(typeof(List<string>)), JsonSerializable(typeof(string[])), JsonSerializable(typeof(IReadOnlyList<string>))]
    [JsonSerializable(typeof(ImmutableArray<string>)), JsonSerializable(typeof(Queue<string>)), JsonSerializable(typeof(Tree))]
    [JsonSerializable(typeof(Dictionary<string, List<string>>)), JsonSerializable(typeof(Dictionary<string, int>))]
    [JsonSerializable(typeof(HashSet<string>)), JsonSerializable(typeof(IReadOnlyCollection<string>))]
    [JsonSerializable(typeof(JsonNode)), JsonSerializable(typeof(HashSet<Pair>)), JsonSerializable(typeof(List<Animal>))]
    [JsonSerializable(typeof(Box<decimal>)), JsonSerializable(typeof(Box<double>)), JsonSerializable(typeof(Box<bool>))]
    [JsonSerializable(typeof(Box<string>)), JsonSerializable(typeof(Box<Role>)), JsonSerializable(typeof(Box<byte[]>))]
    [JsonSerializable(typeof(Box<DateTime>)), JsonSerializable(typeof(Box<DateTimeOffset>)), JsonSerializable(typeof(Triple))]
    [JsonSerializable(typeof(Sparse)), JsonSerializable(typeof(OmittingZero)), JsonSerializable(typeof(Named))]
    [JsonSerializable(typeof(Counting)), JsonSerializable(typeof(Chain)), JsonSerializable(typeof(Hidden))]
    [JsonSerializable(typeof(Converting<Pair>)), JsonSerializable(typeof(Converting<Triple>))]
    [JsonSerializable(typeof(Box<int?>))]
    internal sealed partial class DigestJson : JsonSerializerContext;

    private sealed class Overriding(List<string> state) : StateHolder<List<string>>(state, DigestJson.Default)
    {
        public override ulong? GetStateChecksum() => GetSavedChecksum();
    }

    private sealed class SelfSaving(Hidden state) : TypedStateMachine<Hidden, int, int, int, int>(DigestJson.Default, state)
    {
        protected override int Apply(int command, in AppliedEntry entry) => command;

        protected override void Save(IBufferWriter<byte> state) => state.Write(BitConverter.GetBytes(State.Balance));

        protected override void Load(ReadOnlyMemory<byte> state) => State = new(BitConverter.ToInt32(state.Span));
    }

    private sealed class Wrapping(IStateMachine inner) : SimpleStateMachine
    {
        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => inner.Apply(entry, result);

        public override ulong? GetStateChecksum() => inner.GetStateChecksum();

        protected override void Save(IBufferWriter<byte> state) => throw new NotSupportedException();

        protected override void Load(ReadOnlyMemory<byte> state) => throw new NotSupportedException();
    }
}
