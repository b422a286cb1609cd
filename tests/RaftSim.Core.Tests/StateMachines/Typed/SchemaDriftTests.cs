using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests how a snapshot loads whose members are those of another version.</summary>
public sealed partial class SchemaDriftTests
{
    [Theory]
    [InlineData("""{"Balances":{"a":1},"Cards":[],"Sum":0}""", "Book.Balances", "Book.Accounts")]
    [InlineData("""{"accounts":{"a":1},"Cards":[],"Sum":0}""", "Book.accounts", "Book.Accounts")]
    [InlineData(
        """{"Accounts":{},"Cards":[{"$type":"debit","Id":1,"Max":0},{"$type":"debit","Id":2,"Max":5}],"Sum":0}""",
        "Debit.Max", "Debit.Limit")]
    [InlineData("""{"Accounts":{},"Cards":[],"Total":5}""", "Book.Total", "Book.Sum")]
    [InlineData("""{"alice":1,"bob":2}""", "Book.alice", "Book.Accounts")]
    [InlineData("""{"Accounts":{"a":1},"Legacy":"a list cannot hold this","Sum":0}""", "Book.Legacy", "Book.Cards")]
    [InlineData("""{"Accounts":{"a":1},"Cards":[],"Unused":0}""", "Book.Unused", "Book.Sum")]
    [InlineData("""{"Accounts":{},"Cards":[{"$type":"debit","Id":1,"Limit":1,"Sum":5}]}""", "Debit.Sum", "Book.Sum")]
    [InlineData("""{"Accounts":{},"Cards":[{"$type":"debit","Id":1}],"Sum":0,"Limit":0}""", "Book.Limit", "Debit.Limit")]
    [InlineData("""{"Accounts":{},"Cards":[{"$type":"debit","Id":1,"Max":5}]}""", "Debit.Max", "Debit.Limit")]
    public void A_removal_beside_an_addition_is_refused_and_changes_nothing(string snapshot, string stored, string successor)
    {
        StateHolder<Book> machine = new(new() { Accounts = { ["kept"] = 1 } }, DriftJson.Default);

        string error = Assert.Throws<JsonException>(() => machine.LoadSnapshot(snapshot)).Message;

        Assert.Matches($@"^the snapshot has data in {stored}, .* lacks {successor}\. .*JsonPropertyName.*JsonIgnore", error);
        Assert.Equal("kept", Assert.Single(machine.Value.Accounts).Key);
    }

    [Theory]
    [InlineData("""{"Accounts":{"a":1},"Cards":[],"Sum":0,"Legacy":{"b":2}}""", "Book.Legacy")]
    [InlineData(
        """
        {"Accounts":{"a":1},"Sum":0,
        "Cards":[{"$type":"debit","Id":1,"Limit":1,"Pin":"a"},{"$type":"debit","Id":2,"Limit":1,"Pin":"b"}]}
        """,
        "Debit.Pin")]
    public void A_removed_member_gets_one_warning(string snapshot, string member)
    {
        StateHolder<Book> machine = new(new(), DriftJson.Default);

        Assert.Contains(member, Assert.Single(WarningsOf(machine, snapshot)), StringComparison.Ordinal);
        Assert.Equal(1, machine.Value.Accounts["a"]);
    }

    [Theory]
    [InlineData("""{"Accounts":{"a":1}}""")]
    [InlineData("""{"Accounts":{"a":1},"Count":1}""")]
    [InlineData("""{"Accounts":{"a":1},"Dropped":5}""")]
    [InlineData("""{"Former":{"a":1}}""")]
    public void A_new_computed_ignored_or_migrated_member_loads_quietly(string snapshot)
    {
        StateHolder<Book> machine = new(new(), DriftJson.Default);

        Assert.Empty(WarningsOf(machine, snapshot));
        Assert.Equal(1, machine.Value.Accounts["a"]);
    }

    [Fact]
    public void An_omitted_default_or_extension_data_is_no_rename()
    {
        Assert.Single(WarningsOf(new StateHolder<Terse>(new(), DriftJson.Default), """{"Legacy":5}"""));
        Assert.Empty(WarningsOf(new StateHolder<Extensible>(new(), DriftJson.Default), """{"Legacy":5}"""));
    }

    [Theory]
    [InlineData("""[{"Id":1,"IsActive":true,"IsPaid":true},{"Id":2,"IsActive":false,"IsPaid":true}]""", "Invoice.IsActive")]
    [InlineData("""[{"Id":1,"Paid":true}]""", "Invoice.Paid")]
    [InlineData("""[{"Id":1,"IsPaid":true,"Remind":true,"Size":"big"},{"Id":2,"IsPaid":true,"Size":false}]""", "Invoice.Size")]
    [InlineData("""[{"Id":1,"IsPaid":true,"Notify":true},{"Id":2,"IsPaid":true,"Notify":false}]""", "Invoice.Notify")]
    public void A_removed_or_aliased_member_of_any_item_is_refused(string snapshot, string member)
    {
        StateHolder<List<Invoice>> machine = new([], DriftJson.Default);

        string error = Assert.Throws<JsonException>(() => machine.LoadSnapshot(snapshot)).Message;

        Assert.Contains(member, error, StringComparison.Ordinal);
    }

    [Fact]
    public void An_overridden_Load_is_trusted_only_if_it_migrates()
    {
        const string Snapshot = """{"Balances":{"a":1},"Cards":[],"Sum":0}""";
        Assert.Throws<JsonException>(() => new Migrating(migrates: false).LoadSnapshot(Snapshot));
        Migrating machine = new(migrates: true);
        Assert.Empty(WarningsOf(machine, Snapshot));
        Assert.Equal(1, machine.Value.Accounts["a"]);
    }

    [Fact]
    public void A_new_init_only_member_loads_with_its_initial_value()
    {
        StateHolder<List<Branch>> machine = new([], DriftJson.Default);

        Assert.Empty(WarningsOf(machine, """[{"Name":"a"},{"Name":"b","Limit":0},{}]"""));
        Assert.Equal([5, 0, 5], machine.Value.Select(branch => branch.Limit));
        AssertEach(machine.Value, branch => Assert.Contains("CASE", branch.Frozen));
    }

    [Fact]
    public void A_new_member_that_cannot_get_its_initial_value_is_named()
    {
        StateHolder<Bank> positional = new(new([]), DriftJson.Default);
        Assert.Contains("Bank.Frozen", Assert.Single(WarningsOf(positional, "{}")), StringComparison.Ordinal);
        StateHolder<Book> seeded = new(new() { Sum = 100 }, DriftJson.Default);
        Assert.Contains("Book.Sum", Assert.Single(WarningsOf(seeded, """{"Accounts":{}}""")), StringComparison.Ordinal);
    }

    private static List<string> WarningsOf<T>(StateHolder<T> machine, string snapshot)
    {
        List<string> warnings = [];
        machine.OnTypeProblem = warnings.Add;
        machine.LoadSnapshot(snapshot);
        return warnings;
    }

    private sealed class Migrating(bool migrates) : StateHolder<Book>(new(), DriftJson.Default)
    {
        protected override void Load(ReadOnlyMemory<byte> state)
        {
            base.Load(state);
            if (migrates && JsonElement.Parse(state.Span).TryGetProperty("Balances", out JsonElement balances))
            {
                State.Accounts = balances.Deserialize(DriftJson.Default.DictionaryStringInt64)!;
            }
        }
    }

    private sealed class Book
    {
        public Dictionary<string, long> Accounts { get; set; } = [];

        public List<Card> Cards { get; } = [];

        public long Sum { get; set; }

        public long Total => Sum;

        public int Count => Accounts.Count;

        [JsonIgnore]
        public long Dropped { get; set; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public Dictionary<string, long>? Former
        {
            get => null;
            set => Accounts = value ?? Accounts;
        }
    }

    [JsonDerivedType(typeof(Debit), "debit")]
    private abstract record Card(int Id);

    private sealed record Debit(int Id, int Limit) : Card(Id);

    private sealed record Bank(HashSet<string> Frozen);

    private sealed record Branch(string? Name)
    {
        public HashSet<string> Frozen { get; init; } = new(StringComparer.OrdinalIgnoreCase) { "case" };

        public int Limit { get; init; } = 5;
    }

    private sealed record Invoice(int Id, bool IsPaid)
    {
        public bool Remind { get; set; } = true;

        public bool Notify => Remind;
    }

    private sealed class Terse
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public int Fee { get; set; }
    }

    private sealed class Extensible
    {
        public int Fee { get; set; }

        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    [JsonSerializable(typeof(Book)), JsonSerializable(typeof(Bank)), JsonSerializable(typeof(List<Branch>))]
    [JsonSerializable(typeof(Terse)), JsonSerializable(typeof(Extensible))]
    [JsonSerializable(typeof(List<Invoice>))]
    private sealed partial class DriftJson : JsonSerializerContext;
}
