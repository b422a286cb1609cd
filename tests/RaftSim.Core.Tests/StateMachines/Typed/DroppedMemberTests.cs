using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the environment variable that allows a server to drop data. No other test has these types.</summary>
public sealed partial class DroppedMemberTests : IDisposable
{
    private const string Variable = "RAFTSIM_DROP_MEMBERS";
    private const string Snapshot = """{"Orders":3,"Depot":7,"Bins":[{"Id":1,"old size":2}]}""";

    private readonly StateHolder<Yard> _machine = new(new(0, 0, []), YardJson.Default);

    public void Dispose() => Environment.SetEnvironmentVariable(Variable, null);

    [Theory]
    [InlineData(null)]
    [InlineData("Yard.Depot")]
    [InlineData("Yard.Parcels, *")]
    [InlineData("commands:Yard")]
    public void The_error_has_a_value_with_which_the_snapshot_loads(string? incomplete)
    {
        Environment.SetEnvironmentVariable(Variable, incomplete);
        string error = Assert.Throws<JsonException>(() => _machine.LoadSnapshot(Snapshot)).Message;
        string value = error.Split($"{Variable}=")[1];
        Assert.EndsWith("Yard.Depot,Bin_Int32__Int64_.old_size", value, StringComparison.Ordinal);

        Environment.SetEnvironmentVariable(Variable, value);
        Yard loaded = _machine.LoadSnapshot(Snapshot);

        Assert.Equal((3, 0, new Bin<int, long>(1, 0)), (loaded.Orders, loaded.Parcels, Assert.Single(loaded.Bins)));
    }

    // Release 0.5.0 has accepted all of these.
    [Theory]
    [InlineData("""{"Id":1,"Bins":[null]}""", null)]
    [InlineData("""{"Id":1,"Bins":7}""", "Delivery.Bins,Delivery")]
    [InlineData("""{"Id":1,"Bins":[{"Id":1,"Size":2}]}""", "commands:Yard")]
    public void A_command_loses_a_get_only_member_only_with_the_value_in_its_error(string command, string? other)
    {
        List<string> warnings = [];
        StateHolder<Delivery> machine = new(new(0), YardJson.Default);
        StateMachineRunner runner = new(new SessionMachine(machine));
        AppliedEntry entry = new(new(7), new(1), default, default, Encoding.UTF8.GetBytes(command));
        machine.OnTypeProblem = warnings.Add;
        Environment.SetEnvironmentVariable(Variable, other);

        string error = Assert.Throws<InvariantException>(() => runner.Apply(entry)).Message;
        Assert.Matches(
            $"upgrade this server.*go back.*Delivery.Bins.*every server.*compacted.*={other},?commands:Delivery$", error);
        Assert.Equal(0, machine.Value.Id);

        Environment.SetEnvironmentVariable(Variable, error.Split($"{Variable}=")[1]);
        Assert.Equal(1, machine.ApplyEntry(entry).Id);
        Assert.Empty(machine.ApplyEntry(entry).Bins);
        Assert.Matches("index 7.*Delivery.Bins", Assert.Single(warnings));
        Assert.Single(machine.ApplyJson("""{"Id":2,"Bins":[{"Id":1,"Weight":2}]}""").Bins);
        Assert.Throws<JsonException>(() => machine.ValidateCommand(entry.Payload));
    }

    // The earlier version had a BigInteger, which it has never loaded.
    [Fact]
    public void A_member_whose_type_was_refused_is_replaced_with_the_value_in_the_error()
    {
        const string Stored = """{"Id":1,"Length":{"IsPowerOfTwo":false,"IsZero":true,"IsOne":false,"IsEven":true,"Sign":0}}""";
        StateHolder<Route> machine = new(new(0, 0), YardJson.Default);
        string error = Assert.Throws<JsonException>(() => machine.LoadSnapshot(Stored)).Message;

        Environment.SetEnvironmentVariable(Variable, error.Split($"{Variable}=")[1]);

        Assert.Equal(new Route(1, 0), machine.LoadSnapshot(Stored));
    }

    [Fact]
    public void An_omitted_value_gets_a_new_default_only_with_the_value_in_the_error()
    {
        string types = new StateHolder<OmittingGate>(new(), YardJson.Default).StateTypes;
        StateHolder<Gate> machine = new(new(1), YardJson.Default);
        string error = Assert.Throws<JsonException>(() => machine.LoadSnapshot("{}", types)).Message;

        Environment.SetEnvironmentVariable(Variable, error.Split($"{Variable}=")[1]);

        Assert.Equal(new Gate(2), machine.LoadSnapshot("{}", types));
    }

    [Fact]
    public void An_error_has_no_value_that_would_not_help()
    {
        StateHolder<Delivery> machine = new(new(0), YardJson.Default);

        string error = Assert.Throws<JsonException>(() => machine.ApplyJson("""{"Id":1,"Bins":7,"Later":2}""")).Message;

        Assert.DoesNotContain(Variable, error, StringComparison.Ordinal);
    }

    private sealed record Delivery(int Id)
    {
        public List<Bin<int, long>> Bins { get; } = [];
    }

    private sealed record OmittingGate([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] int Lanes = 0);

    private sealed record Gate(int Lanes = 2);

    private sealed record Route(int Id, long Metres);

    private sealed record Yard(int Orders, int Parcels, List<Bin<int, long>> Bins);

    private sealed record Bin<TId, TWeight>(TId Id, TWeight Weight);

    [JsonSerializable(typeof(Yard)), JsonSerializable(typeof(Delivery)), JsonSerializable(typeof(Route))]
    [JsonSerializable(typeof(OmittingGate)), JsonSerializable(typeof(Gate))]
    private sealed partial class YardJson : JsonSerializerContext;
}
