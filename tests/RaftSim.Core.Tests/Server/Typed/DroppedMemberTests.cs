using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the environment variable that overrides the rename check. No other test has these members.</summary>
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

    private sealed record Yard(int Orders, int Parcels, List<Bin<int, long>> Bins);

    private sealed record Bin<TId, TWeight>(TId Id, TWeight Weight);

    [JsonSerializable(typeof(Yard))]
    private sealed partial class YardJson : JsonSerializerContext;
}
