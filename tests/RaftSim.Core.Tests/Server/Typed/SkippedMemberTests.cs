using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests a state whose member has no public setter, and an unreadable type within it.</summary>
public sealed partial class SkippedMemberTests
{
    private const string WithRows = """{"Names":["a","b"],"Rows":{"a":{"Name":"a"},"b":{"Name":"b"}}}""";

    [Fact]
    public void The_error_names_the_member_the_type_and_the_remedy_and_leaves_the_state_alone()
    {
        StateHolder<Bank> machine = new(new() { Names = { "kept" } }, SkippedJson.Default);

        string error = Assert.Throws<JsonException>(() => Restore(machine, WithRows)).Message;

        Assert.Matches("Bank.Rows.*no public setter.*TimeZoneInfo.*JsonConverter.*JsonIgnore.*_MEMBERS=.*Bank.Rows$", error);
        Assert.Equal(["kept"], machine.Value.Names);
    }

    [Theory]
    [InlineData("""{"Names":["a"],"Rows":{}}""")]
    [InlineData("""{"Names":["a"],"Rows":null}""")]
    [InlineData("""{"Names":["a"]}""")]
    public void An_empty_member_loses_nothing(string snapshot) =>
        Assert.Equal(["a"], Restore(new StateHolder<Bank>(new(), SkippedJson.Default), snapshot).Names);

    [Theory]
    [InlineData("""[{"Accounts":[{"Name":"fees"},{"Name":"tax"}]}]""")]
    [InlineData("""[{"Accounts":[{"Name":"fees","Note":null},{"Name":"tax","Note":null}]},{"Accounts":[]}]""")]
    [InlineData("""[{"Accounts":[{"Name":"fees","Sum":0.00},{"Name":"tax","Sum":0}]}]""")]
    [InlineData("""[{"Accounts":[{"Name":"fees","Due":"2001-01-01"},{"Name":"tax","Due":"2002-01-01"}]}]""")]
    [InlineData("""[{"Accounts":[{"Name":"fees","Note":"removed"}]}]""")]
    [InlineData("""[{"Accounts":[{"Name":"tax"},{"Name":"fees"}]}]""")]
    public void A_constant_loads_with_other_members_additional_items_or_another_order(string snapshot) =>
        Assert.Equal(2, Restore(new StateHolder<List<Chart>>([], SkippedJson.Default), snapshot)[0].Accounts.Count);

    [Theory]
    [InlineData("""[{"Name":"fees","Sum":5}]""")]
    [InlineData("""[{"Name":"fees"},{"Name":"rent"}]""")]
    [InlineData("""[{"Name":"fees"},{"Name":"tax"},{"Name":"tax"}]""")]
    public void A_missing_item_or_value_in_any_object_stops_the_server(string accounts)
    {
        string snapshot = $$"""[{"Accounts":[{"Name":"fees"}]},{"Accounts":{{accounts}}}]""";

        Assert.Throws<JsonException>(() => Restore(new StateHolder<List<Chart>>([], SkippedJson.Default), snapshot));
    }

    [Fact]
    public void A_cache_loads_only_if_Restored_rebuilds_all_of_it()
    {
        Assert.Equal(2, Restore(new RebuiltAfterRestore(count: 2), WithRows).Rows.Count);
        Assert.Throws<JsonException>(() => Restore(new RebuiltAfterRestore(count: 1), WithRows));
    }

    [Theory]
    [InlineData(2, 0)]
    [InlineData(1, 1)]
    public void An_overridden_Load_gets_a_warning_if_it_does_not_rebuild_all(int count, int expectedWarnings)
    {
        List<string> warnings = [];

        Assert.Equal(count, Restore(new RebuiltInLoad(count) { OnTypeProblem = warnings.Add }, WithRows).Rows.Count);

        Assert.Equal(expectedWarnings, warnings.Count);
    }

    // The snapshot is from another day, culture and time zone database.
    [Fact]
    public void Computed_members_and_get_only_scalars_may_differ()
    {
        const string Snapshot = """
            {"Offers":[{"IsRunning":true,"Label":"1,5"}],"Zone":{"Id":"UTC","DisplayName":"Koordinierte Weltzeit"}}
            """;

        Assert.False(Assert.Single(Restore(new StateHolder<Shop>(new(), SkippedJson.Default), Snapshot).Offers).IsRunning);
    }

    [Fact]
    public void A_constant_may_now_be_saved_without_any_member() =>
        Assert.False(Restore(new StateHolder<Shop>(new(), SkippedJson.Default), """{"Sale":{"IsOpen":true}}""").Sale.IsOpen);

    [Theory]
    [InlineData("""{"Offers":[{"IsRunning":false},{"IsRunning":false}]}""", "Shop.Offers")]
    [InlineData("""{"Till":{"Name":"till","Sum":7}}""", "Shop.Till")]
    [InlineData("""{"BranchZone":{"Id":"UTC"}}""", "Shop.BranchZone")]
    public void A_missing_item_a_missing_scalar_and_an_object_that_loads_as_null_stop_the_server(string snapshot, string member)
    {
        StateHolder<Shop> machine = new(new(), SkippedJson.Default);

        Assert.Contains(member, Assert.Throws<JsonException>(() => Restore(machine, snapshot)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Restored_may_remove_the_owner_of_a_constant() =>
        Assert.Single(Restore(new KeepsOneChart(), """[{"Accounts":[{"Name":"fees"},{"Name":"tax"}]},"""
            + """{"Accounts":[{"Name":"fees"},{"Name":"tax"}]}]"""));

    [Fact]
    public void An_overridden_Save_gets_one_warning()
    {
        List<string> warnings = [];

        Assert.Empty(Restore(new CustomSave { OnTypeProblem = warnings.Add }, WithRows).Rows);

        Assert.Contains("has data in Bank.Rows", Assert.Single(warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void A_command_is_still_read_without_the_member() =>
        Assert.Empty(new StateHolder<Bank>(new(), SkippedJson.Default).ApplyJson(WithRows).Rows);

    [Fact]
    public void An_argument_of_a_constructor_is_data_if_the_skipped_member_has_a_setter()
    {
        StateHolder<Wallet> machine = new(new(), SkippedJson.Default);

        JsonException error = Assert.Throws<JsonException>(() => Restore(machine, """{"Cash":{"Amount":5}}"""));

        Assert.Contains("Wallet.Cash", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"Cash":{"Amount":0}}""")]
    [InlineData("""{"Fee":{"Amount":5}}""")]
    [InlineData("""{"Prices":[{"Amount":5}]}""")]
    [InlineData("""{"Policy":{"Days":5}}""")]
    public void An_unchanged_argument_a_changed_constant_and_an_abstract_type_stop_no_server(string snapshot) =>
        Assert.Equal(2, Restore(new StateHolder<Wallet>(new(), SkippedJson.Default), snapshot).Fee.Amount);

    [Fact]
    public void A_Load_that_changes_nothing_stops_if_the_unreadable_member_is_new()
    {
        JsonException error = Assert.Throws<JsonException>(() => Restore(new RebuiltInLoad(count: 0), WithRows));

        Assert.Contains("Bank.Rows", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_Load_that_changes_nothing_gets_a_warning_if_the_member_has_always_been_skipped()
    {
        List<string> warnings = [];

        Restore(new RebuiltInLoad(count: 0) { OnTypeProblem = warnings.Add }, """{"Rows":{"a":{"Name":"a","Zone":null}}}""");

        Assert.Contains("has data in Bank.Rows", Assert.Single(warnings), StringComparison.Ordinal);
    }

    private static T Restore<T>(StateHolder<T> machine, string snapshot)
    {
        machine.LoadSnapshot(snapshot);
        ((IStateMachine)machine).Restored(new(1), RestoreReason.Start);
        return machine.Value;
    }

    private sealed class RebuiltAfterRestore(int count) : StateHolder<Bank>(new(), SkippedJson.Default)
    {
        public override void Restored(LogIndex index, RestoreReason reason) => State.Rebuild(count);
    }

    private sealed class RebuiltInLoad(int count) : StateHolder<Bank>(new(), SkippedJson.Default)
    {
        protected override void Load(ReadOnlyMemory<byte> state)
        {
            base.Load(state);
            State.Rebuild(count);
        }
    }

    private sealed class KeepsOneChart() : StateHolder<List<Chart>>([], SkippedJson.Default)
    {
        public override void Restored(LogIndex index, RestoreReason reason) => State = State[..1];
    }

    private sealed class CustomSave() : StateHolder<Bank>(new(), SkippedJson.Default)
    {
        protected override void Save(IBufferWriter<byte> state) => Serializer.Write(State, state);
    }

    private sealed class Bank
    {
        public List<string> Names { get; } = [];

        public Dictionary<string, Account> Rows { get; } = [];

        public void Rebuild(int count)
        {
            foreach (string name in Names.Take(count).Reverse())
            {
                Rows.Add(name, new(name));
            }
        }
    }

    private sealed class Chart
    {
        public List<Account> Accounts { get; } = [new("fees"), new("tax")];
    }

    private sealed class Shop
    {
        public List<Offer> Offers { get; } = [new(DateTime.UnixEpoch)];

        public Sale Sale { get; } = new(DateTime.UnixEpoch);

        public Account Till { get; } = new("till");

        public TimeZoneInfo Zone { get; private set; } = TimeZoneInfo.Utc;

        public TimeZoneInfo? BranchZone { get; private set; }

        public void MoveTo(TimeZoneInfo zone) => Zone = BranchZone = zone;
    }

    private sealed class Wallet
    {
        public Price Cash { get; private set; } = new(0);

        public Price Fee { get; } = new(2);

        public List<Price> Prices { get; } = [new(2)];

        public Policy Policy { get; private set; } = new Monthly();

        public void Reset() => (Cash, Policy) = (new(0), new Monthly());
    }

    // With two constructors, it cannot be read.
    private sealed class Price(decimal amount)
    {
        public Price(int euros, int cents)
            : this(euros + (cents / 100m))
        {
        }

        public decimal Amount { get; } = amount;
    }

    private abstract class Policy(int days)
    {
        public int Days { get; } = days;
    }

    private sealed class Monthly() : Policy(30);

    private sealed class Offer(DateTime ends)
    {
        public bool IsRunning => DateTime.UnixEpoch.AddDays(1) < ends;

        public string Label { get; } = "1.5";
    }

    private sealed class Sale(DateTime ends)
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsOpen => DateTime.UnixEpoch.AddDays(1) < ends;
    }

    private sealed record Account(string Name, TimeZoneInfo? Zone = null, decimal Sum = 0)
    {
        private readonly int _days = Name.Length;

        public DateTime Due => DateTime.UnixEpoch.AddDays(_days);
    }

    [JsonSerializable(typeof(Bank)), JsonSerializable(typeof(List<Chart>)), JsonSerializable(typeof(int))]
    [JsonSerializable(typeof(Shop)), JsonSerializable(typeof(Wallet))]
    private sealed partial class SkippedJson : JsonSerializerContext;
}
