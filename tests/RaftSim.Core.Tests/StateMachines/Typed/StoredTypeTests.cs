using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests what a version makes of a snapshot, and of commands, whose types another version has described.</summary>
public sealed partial class StoredTypeTests
{
    private const string Reordered = "Role.Reader is stored as 0, which this version reads as Admin";

    // The stored format of Shelf.
    private const string Format1 = """
        {"format":1,"types":[{"members":{"Items":{"type":1},"Rights":{"type":2},"Note":{"omitted":null}},"computed":["Count"]},
        {"items":3},{"values":{"None":0,"Read":1,"Write":2},"flags":true},{"members":{},"kinds":{"grant":4}},
        {"members":{"Role":{"type":5}}},{"values":{"Reader":0,"Admin":1}}]}
        """;

    [Fact]
    public void A_description_has_the_stored_format() =>
        Assert.Equal(Format1.ReplaceLineEndings(""), Holder(new Shelf([], default, null)).StateTypes);

    [Fact]
    public void A_renumbered_value_is_found_in_every_place()
    {
        RequireStop(Old.Role.Reader, New.Role.Reader, Reordered);
        RequireStop<Old.Role?, New.Role?>(Old.Role.Reader, null, Reordered);
        RequireStop<Old.Role[][], List<List<New.Role>>>([[], [Old.Role.Reader]], [], Reordered);
        RequireStop<Dictionary<string, Old.Role>, Dictionary<string, New.Role>>(new() { ["a"] = default }, [], Reordered);
        RequireStop<Old.Item, New.Item>(new Old.Grant(Old.Role.Reader), new New.Grant(default), Reordered);
        RequireStop(new Old.Grant(Old.Role.Reader), new New.Named(default), Reordered);
        RequireStop(new Old.Omitting(Old.Role.Reader), new New.Omitting(default), Reordered);
        RequireStop(Old.Rights.All, New.Rights.None, "Rights.Read is stored as 1, which this version reads as Write");
        RequireStop(Old.Role.Admin, Spaced.Reader, "Spaced.Admin is stored as 1, which this version reads as no value");
        RequireStop<Dictionary<Old.Coded, int>, Dictionary<New.Coded, int>>(new() { [default] = 1 }, [], "Coded.Reader");
    }

    [Fact]
    public void The_error_has_the_stored_numbers() => Assert.Equal(
        $"this version would misread the snapshot. {Reordered}: keep the stored values of Role (Reader = 0, Admin = 1), and give "
            + "any other value an unused one. The data is intact, and the version that has written it can still read it",
        Assert.Throws<JsonException>(() => Load(Old.Role.Reader, New.Role.Reader)).Message);

    [Fact]
    public void A_removed_value_whose_number_a_later_one_takes_is_found() =>
        RequireStop(Three.Guest, Old.Role.Reader, "Role.Guest is stored as 1, which this version reads as Admin");

    [Fact]
    public void An_omitted_value_that_is_stored_by_name_is_found() => RequireStop(
        new Old.OmittingName(Old.Role.Reader), new New.OmittingName(default), "is omitted if it is \"Reader\", but");

    [Fact]
    public void Each_safe_change_of_an_enum_deploys_and_rolls_back()
    {
        RequireSafe(Old.Role.Admin, Added.Admin);
        RequireSafe(Old.Role.Admin, Renamed.Owner);
        RequireSafe(Old.Role.Admin, Explicit.Admin);
        RequireSafe(Old.Rights.All, MoreRights.Read | MoreRights.Write);
        RequireSafe(Old.Api.V2, New.Api.V2);
        RequireSafe(new Old.Named(Old.Role.Reader), new New.Named(New.Role.Reader));
        RequireSafe<Dictionary<Old.Role, int>, Dictionary<New.Role, int>>(
            new() { [Old.Role.Reader] = 1 }, new() { [New.Role.Reader] = 1 });
    }

    [Fact]
    public void A_rollback_keeps_a_value_that_it_does_not_define()
    {
        Assert.Equal((Old.Role)2, Load(Added.Owner, Old.Role.Reader));
        Assert.Equal((Old.Api)2, Load(New.Api.Latest, Old.Api.V1));
    }

    [Fact]
    public void A_snapshot_without_the_renumbered_value_loads()
    {
        Assert.Equal(New.Step.Paid, Load(Old.Step.Paid, New.Step.Placed));
        Assert.Equal(Old.Step.Paid, Load(New.Step.Paid, Old.Step.Placed));
        Assert.Equal(New.Rights.None, Load(Old.Rights.None, New.Rights.Read));
    }

    [Fact]
    public void A_snapshot_without_a_description_loads_as_before() =>
        Assert.Equal(New.Role.Admin, Holder(New.Role.Reader).LoadSnapshot("0"));

    [Fact]
    public void A_changed_default_stops_only_if_the_value_was_omitted()
    {
        RequireStop(new Old.Quota(0), new New.Quota(), "Quota.Limit is omitted if it is 0, but this version reads it as 10");
        RequireStop(new Old.Quota(0), new New.InitQuota(), "InitQuota.Limit is omitted if it is 0", isInCommands: false);
        Assert.Equal(3, Load(new Old.Quota(3), new New.Quota()).Limit);
        RequireSafe(new New.Quota(3), new New.InitQuota { Limit = 3 });
    }

    [Theory]
    [InlineData("a@example.com")]
    [InlineData("")]
    public void A_renamed_member_stops_although_the_context_omits_null(string mail)
    {
        Assert.Matches("has data in User.Mail, .* lacks User.Email", ErrorOf(new Old.User(1, mail), new New.User(0, null)));
        Assert.Matches("has data in User.Email, .* lacks User.Mail", ErrorOf(new New.User(1, mail), new Old.User(0, null)));
    }

    [Fact]
    public void An_omitted_member_that_is_left_as_an_alias_stops() => Assert.Matches(
        "has data in Aliased.Mail, .* lacks Aliased.Email", ErrorOf(new Old.User(1, "a"), new New.Aliased(0, null)));

    [Fact]
    public void An_omitted_member_is_added_and_removed()
    {
        RequireSafe(new Old.User(1, "a"), new New.Phoned(1, "a", null));
        Assert.Equal(new(1, null), Load(new New.Phoned(1, null, "7"), new Old.User(0, null)));
        Assert.Equal(new(1, null), Load(new Old.User(1, null), new New.User(0, null)));
    }

    [Theory]
    [InlineData("""{"Next":{"Amount":0,"Note":null}}""", 0)]
    [InlineData("""{"Amount":3,"Note":null,"Next":{}}""", 3)]
    public void A_logged_command_gets_the_omitted_values_that_are_now_required(string command, int amount)
    {
        StateHolder<Old.Deposit> writer = Holder(new Old.Deposit(0));
        AppliedEntry entry = writer.Log(command) with { CommandTypes = writer.Contract.Command!.Description.Text };

        Assert.Equal(new(amount, Next: new(0)), Holder(new New.Deposit(1)).ApplyEntry(entry));
        Assert.Empty(MisreadCommands(writer.Value, new New.Deposit(1)));
    }

    [Fact]
    public void A_logged_command_gets_no_value_for_a_new_required_member()
    {
        StateHolder<Old.Deposit> writer = Holder(new Old.Deposit(0));
        AppliedEntry entry = writer.Log("{}") with { CommandTypes = writer.Contract.Command!.Description.Text };
        StateMachineRunner runner = new(new SessionMachine(Holder(new New.Charged(0, 0))));

        Assert.Matches(": 'Fee'; another version", Assert.Throws<InvariantException>(() => runner.Apply(entry)).Message);
    }

    [Fact]
    public void A_computed_member_is_removed_while_a_stored_one_is_added()
    {
        Assert.Equal(new(2, 0), Load(new Old.Line(2), new New.Line(0, 0)));
        Assert.Equal(new(2), Load(new New.Line(2, 5), new Old.Line(0)));
    }

    [Fact]
    public void A_member_that_one_of_two_merged_classes_has_stored_has_data()
    {
        New.Line line = new(0, 0);

        Assert.Matches("has data in Line.Total", ErrorOf(new Old.Cart(new(2), new(2, 7)), new New.Cart(line, line)));
    }

    [Fact]
    public void A_Load_that_converts_the_values_is_not_checked() =>
        Assert.Equal(New.Role.Reader, new Loading(converts: true).LoadSnapshot("0", Holder(Old.Role.Reader).StateTypes));

    // Such a class has to load the archive, and then its own state again.
    [Fact]
    public void A_Load_that_does_not_convert_them_rejects_an_archive_and_keeps_its_state()
    {
        Loading machine = new(converts: false);

        Assert.Throws<JsonException>(() => machine.LoadSnapshot("0", Holder(Old.Role.Reader).StateTypes));

        Assert.Equal(New.Role.Reader, machine.Value);
    }

    [Fact]
    public void The_initial_state_of_a_state_machine_that_was_added_later_is_its_own()
    {
        AddedLater machine = new();
        using ISnapshotSink sink = AddedMachineAdapter.Of(machine)!.BeginRestore();
        machine.TypesOfSnapshot = Holder(Old.Role.Reader).StateTypes;

        sink.Commit();

        Assert.Equal(New.Role.Reader, machine.Value);
    }

    [Theory]
    [InlineData("""{"format":2,"types":[{"values":{"Reader":0}}]}""", "has format 2")]
    [InlineData("""{"format":1,"types":[{"items":1}]}""", "is malformed")]
    [InlineData("""{"format":1,"types":[]}""", "is malformed")]
    [InlineData("Reader=0", "is malformed")]
    public void An_unreadable_description_gets_a_warning_and_counts_as_none(string description, string warning)
    {
        List<string> warnings = [];
        StateHolder<New.Role> machine = Holder(New.Role.Reader);
        machine.OnTypeProblem = warnings.Add;

        Assert.Equal(New.Role.Admin, machine.LoadSnapshot("0", description));
        Assert.Contains(warning, Assert.Single(warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void No_description_breaks_the_comparison()
    {
        const string Snapshot = """{"Items":[{"$type":"grant","Role":0}],"Rights":3}""";
        TypeShape shape = RaftSerializer.Json(StoredTypeJson.Default).ShapeOf(typeof(Shelf))!;
        string renumbered = Format1.Replace("\"Reader\":0,\"Admin\":1", "\"Admin\":0,\"Reader\":1", StringComparison.Ordinal);

        new Fuzz(BytesPerByte: 400, FixedBytes: 64 << 10).Json([Format1, renumbered], description =>
        {
            string? warning = null;
            TypeComparison? types = TypeComparison.Of(description, shape, mayEdit: true, problem => warning = problem);
            MisreadValues.FindError(JsonElement.Parse(Snapshot), shape, types, "the snapshot");
            return warning;
        });
    }

    private static StateHolder<T> Holder<T>(T state) => new(state, StoredTypeJson.Default);

    private static TReader Load<TWriter, TReader>(TWriter saved, TReader initial)
    {
        StateHolder<TWriter> writer = Holder(saved);
        return Holder(initial).LoadSnapshot(writer.TakeSnapshot(), writer.StateTypes);
    }

    private static string ErrorOf<TWriter, TReader>(TWriter saved, TReader initial) =>
        Assert.Throws<JsonException>(() => Load(saved, initial)).Message;

    private static List<Misreading> MisreadCommands<TWriter, TReader>(TWriter sent, TReader initial) => TypeComparison.Of(
        Holder(sent).Contract.Command!.Description.Text, Holder(initial).Contract.Command, mayEdit: false, Assert.Fail)
        ?.Misreadings ?? [];

    private static void RequireStop<TWriter, TReader>(TWriter saved, TReader initial, string problem, bool isInCommands = true)
    {
        Assert.Contains(problem, ErrorOf(saved, initial), StringComparison.Ordinal);
        Assert.Equal(
            isInCommands, MisreadCommands(saved, initial).Exists(one => one.Problem.Contains(problem, StringComparison.Ordinal)));
    }

    private static void RequireSafe<TOld, TNew>(TOld older, TNew newer)
    {
        Assert.Equal(newer, Load(older, newer));
        Assert.Equal(older, Load(newer, older));
        Assert.Empty(MisreadCommands(older, newer));
        Assert.Empty(MisreadCommands(newer, older));
    }

    private enum Added { Reader, Admin, Owner }

    private enum Renamed { Reader, Owner }

    private enum Explicit { Admin = 1, Guest = 2, Reader = 0 }

    private enum Spaced { Reader = 0, Admin = 10 }

    private enum Three { Reader, Guest, Admin }

    [Flags]
    private enum MoreRights { None = 0, Read = 1, Write = 2, Delete = 4, All = Read | Write | Delete }

    private static class Old
    {
        public enum Role { Reader, Admin }

        public enum Api { V1, V2, Latest = V2 }

        public enum Step { Placed, Paid, Count }

        [Flags]
        public enum Rights { None = 0, Read = 1, Write = 2, All = Read | Write }

        [JsonConverter(typeof(NumberConverter<Coded>))]
        public enum Coded { Reader, Admin }

        [JsonDerivedType(typeof(Grant), "grant")]
        public abstract record Item;

        public sealed record Grant(Role Role) : Item;

        public sealed record Named([property: JsonConverter(typeof(JsonStringEnumConverter<Role>))] Role? Role);

        public sealed record Omitting([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] Role Role);

        public sealed record OmittingName(
            [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
            [property: JsonConverter(typeof(JsonStringEnumConverter<Role>))]
            Role Role);

        public sealed record Quota([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] int Limit = 0);

        public sealed record User(int Id, string? Mail);

        public sealed record Line(int Count)
        {
            public int Total => Count * 3;
        }

        public sealed record PricedLine(int Count, int Total);

        public sealed record Cart(Line First, PricedLine Second);

        public sealed record Deposit(
            [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] int Amount,
            string? Note = null, Deposit? Next = null);
    }

    private static class New
    {
        public enum Role { Admin, Reader }

        public enum Api { V1, V2, V3, Latest = V3 }

        public enum Step { Placed, Paid, Sent, Count }

        [Flags]
        public enum Rights { None = 0, Write = 1, Read = 2 }

        [JsonConverter(typeof(NumberConverter<Coded>))]
        public enum Coded { Admin, Reader }

        [JsonDerivedType(typeof(Grant), "grant")]
        public abstract record Item;

        public sealed record Grant(Role Role) : Item;

        public sealed record Named([property: JsonConverter(typeof(JsonStringEnumConverter<Role>))] Role? Role);

        public sealed record Omitting([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] Role Role);

        public sealed record OmittingName(
            [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
            [property: JsonConverter(typeof(JsonStringEnumConverter<Role>))]
            Role Role);

        public sealed record Quota(int Limit = 10);

        public sealed record InitQuota
        {
            public int Limit { get; init; } = 20;
        }

        public sealed record User(int Id, string? Email);

        public sealed record Aliased(int Id, string? Email)
        {
            public string? Mail => Email;
        }

        public sealed record Phoned(int Id, string? Mail, string? Phone);

        public sealed record Line(int Count, int Discount);

        public sealed record Cart(Line First, Line Second);

        public sealed record Deposit(int Amount, string? Note = null, Deposit? Next = null);

        public sealed record Charged(int Amount, int Fee);
    }

    private sealed record Shelf(Old.Item[] Items, Old.Rights Rights, string? Note)
    {
        public int Count => Items.Length;
    }

    private sealed class NumberConverter<T> : JsonConverter<T>
        where T : struct, Enum
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            Enum.Parse<T>(reader.GetString()!);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString("D"));

        public override T ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            Read(ref reader, typeToConvert, options);

        public override void WriteAsPropertyName(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WritePropertyName(value.ToString("D"));
    }

    private sealed class Loading(bool converts) : StateHolder<New.Role>(New.Role.Reader, StoredTypeJson.Default)
    {
        protected override void Load(ReadOnlyMemory<byte> state) =>
            base.Load(converts ? Encoding.UTF8.GetBytes(state.Span is [(byte)'0'] ? "1" : "0") : state);
    }

    private sealed class AddedLater() : StateHolder<New.Role>(New.Role.Reader, StoredTypeJson.Default)
    {
        public override bool IsAddedLater => true;

        public override int CodeVersion => 1;
    }

    [JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonSerializable(typeof(Old.Role), TypeInfoPropertyName = "OldRole"), JsonSerializable(typeof(New.Role))]
    [JsonSerializable(typeof(Old.Role?), TypeInfoPropertyName = "OldRoleOrNull"), JsonSerializable(typeof(New.Role?))]
    [JsonSerializable(typeof(Old.Api), TypeInfoPropertyName = "OldApi"), JsonSerializable(typeof(New.Api))]
    [JsonSerializable(typeof(Old.Step), TypeInfoPropertyName = "OldStep"), JsonSerializable(typeof(New.Step))]
    [JsonSerializable(typeof(Old.Rights), TypeInfoPropertyName = "OldRights"), JsonSerializable(typeof(New.Rights))]
    [JsonSerializable(typeof(Old.Coded), TypeInfoPropertyName = "OldCoded"), JsonSerializable(typeof(New.Coded))]
    [JsonSerializable(typeof(Old.Item), TypeInfoPropertyName = "OldItem"), JsonSerializable(typeof(New.Item))]
    [JsonSerializable(typeof(Old.Grant), TypeInfoPropertyName = "OldGrant"), JsonSerializable(typeof(New.Grant))]
    [JsonSerializable(typeof(Old.Named), TypeInfoPropertyName = "OldNamed"), JsonSerializable(typeof(New.Named))]
    [JsonSerializable(typeof(Old.Omitting), TypeInfoPropertyName = "OldOmitting"), JsonSerializable(typeof(New.Omitting))]
    [JsonSerializable(typeof(Old.OmittingName), TypeInfoPropertyName = "OldOmittingName")]
    [JsonSerializable(typeof(New.OmittingName))]
    [JsonSerializable(typeof(Old.Quota), TypeInfoPropertyName = "OldQuota"), JsonSerializable(typeof(New.Quota))]
    [JsonSerializable(typeof(Old.User), TypeInfoPropertyName = "OldUser"), JsonSerializable(typeof(New.User))]
    [JsonSerializable(typeof(Old.Line), TypeInfoPropertyName = "OldLine"), JsonSerializable(typeof(New.Line))]
    [JsonSerializable(typeof(Old.Cart), TypeInfoPropertyName = "OldCart"), JsonSerializable(typeof(New.Cart))]
    [JsonSerializable(typeof(Old.Deposit), TypeInfoPropertyName = "OldDeposit"), JsonSerializable(typeof(New.Deposit))]
    [JsonSerializable(typeof(New.Charged))]
    [JsonSerializable(typeof(Dictionary<Old.Role, int>), TypeInfoPropertyName = "OldByRole")]
    [JsonSerializable(typeof(Dictionary<New.Role, int>))]
    [JsonSerializable(typeof(Dictionary<Old.Coded, int>), TypeInfoPropertyName = "OldByCoded")]
    [JsonSerializable(typeof(Dictionary<New.Coded, int>))]
    [JsonSerializable(typeof(Dictionary<string, Old.Role>), TypeInfoPropertyName = "OldRoles")]
    [JsonSerializable(typeof(Dictionary<string, New.Role>))]
    [JsonSerializable(typeof(Old.Role[][])), JsonSerializable(typeof(List<List<New.Role>>))]
    [JsonSerializable(typeof(New.InitQuota)), JsonSerializable(typeof(New.Aliased))]
    [JsonSerializable(typeof(New.Phoned)), JsonSerializable(typeof(Shelf))]
    [JsonSerializable(typeof(Added)), JsonSerializable(typeof(Renamed))]
    [JsonSerializable(typeof(Explicit)), JsonSerializable(typeof(Spaced))]
    [JsonSerializable(typeof(Three)), JsonSerializable(typeof(MoreRights))]
    private sealed partial class StoredTypeJson : JsonSerializerContext;
}
