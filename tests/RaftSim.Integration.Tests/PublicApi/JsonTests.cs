using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;
using RaftSim.Autopilot;
using RaftSim.Client;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.PublicApi;

/// <summary>Tests that values, statuses, replies and events work with System.Text.Json.</summary>
[Deterministic]
public sealed partial class JsonTests
{
    // Only a plan of a recovery has these, and they are meant for the log.
    private static readonly Type[] _logTypes = [typeof(LogBatch), typeof(LogEntry), typeof(EntryKind), typeof(HardState)];

    private static IEnumerable<Type> Values => PublicTypes.Reachable(
    [
        .. PublicTypes.All.Where(type => type is { IsValueType: true, Namespace: "RaftSim" }).Except(_logTypes),
        .. PublicTypes.All.Where(type => type.IsSubclassOf(typeof(ServerReply))),
        typeof(ServerStatus), typeof(RaftStatus), typeof(ServerEvent), typeof(EventBatch), typeof(AppliedEntry),
        typeof(ListedPeer), typeof(ClusterHealth), typeof(RaftConfiguration), typeof(AutopilotConfiguration), typeof(Variable),
    ]);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Each_value_round_trips(bool isGenerated) => AssertEach(Values, type =>
    {
        JsonSerializerOptions options = isGenerated ? ValueJson.Default.Options : JsonSerializerOptions.Web;
        object value = SampleValues.Ordinary(type);
        string json = JsonSerializer.Serialize(value, type, options);

        object copy = JsonSerializer.Deserialize(json, type, options)!;

        Assert.Equal(json, JsonSerializer.Serialize(copy, type, options));
        bool hasValueEquality = value.Equals(SampleValues.Ordinary(type)) && type is { Namespace: "RaftSim" };
        Assert.True(!hasValueEquality || value.Equals(copy), $"{value} is read as {copy}");
    });

    [Fact]
    public void The_default_of_each_struct_can_be_written() => AssertEach(
        Values.Where(type => type.IsValueType),
        type => Assert.NotEmpty(JsonSerializer.Serialize(Activator.CreateInstance(type), type, ValueJson.Default)));

    [Fact]
    public async Task An_endpoint_returns_a_status_with_its_members()
    {
        await using MemoryStream body = new();
        ServerStatus status = (ServerStatus)SampleValues.Ordinary(typeof(ServerStatus));

        await RequestDelegateFactory.Create(() => status).RequestDelegate(new DefaultHttpContext { Response = { Body = body } });

        Assert.Equal(1, JsonElement.Parse(body.ToArray()).GetProperty("configuration").GetProperty("members").GetArrayLength());
    }

    // Snapshots and checksums hold these bytes.
    [Theory]
    [InlineData(typeof(Duration), """{"Nanos":7}""")]
    [InlineData(typeof(WallTime), """{"UnixNanos":7,"IsNone":false}""")]
    [InlineData(typeof(ServerId), """{"Value":"a:1","IsNone":false}""")]
    [InlineData(typeof(ServerAddress), """{"Value":"a:1","IsNone":false}""")]
    [InlineData(typeof(LogIndex), """{"Value":7}""")]
    [InlineData(typeof(Term), """{"Value":7}""")]
    public void Stored_values_keep_their_JSON(Type type, string json) =>
        Assert.Equal(json, JsonSerializer.Serialize(SampleValues.Ordinary(type), type, ValueJson.Default));

    [Fact]
    public void A_typed_state_with_an_index_is_saved_without_a_warning()
    {
        List<string> warnings = [];
        Fence machine = new() { OnTypeProblem = warnings.Add };

        using ISnapshotSource snapshot = ((IStateMachine)machine).Capture()!;

        Assert.NotEqual(0, snapshot.Read(new byte[1_000]));
        Assert.Empty(warnings);
    }

    private sealed record Grant(LogIndex Index, Term Term, ServerId Server, WallTime Time, AutopilotConfig Config);

    private sealed class Fence()
        : TypedStateMachine<Grant, int, Grant, int, int>(ValueJson.Default, (Grant)SampleValues.Ordinary(typeof(Grant)))
    {
        protected override Grant Apply(int command, in AppliedEntry entry) => State;
    }

    [JsonSerializable(typeof(ServerStatus)), JsonSerializable(typeof(RaftStatus)), JsonSerializable(typeof(ServerEvent))]
    [JsonSerializable(typeof(EventBatch)), JsonSerializable(typeof(AppliedEntry)), JsonSerializable(typeof(ListedPeer))]
    [JsonSerializable(typeof(ClusterHealth)), JsonSerializable(typeof(RaftConfiguration)), JsonSerializable(typeof(Variable))]
    [JsonSerializable(typeof(AutopilotConfiguration)), JsonSerializable(typeof(Grant)), JsonSerializable(typeof(JoinReply))]
    [JsonSerializable(typeof(CommandReply)), JsonSerializable(typeof(QueryReply)), JsonSerializable(typeof(DoneReply))]
    [JsonSerializable(typeof(TransferLeadershipReply)), JsonSerializable(typeof(SavedPartReply))]
    [JsonSerializable(typeof(RaftConfigurationReply)), JsonSerializable(typeof(AutopilotConfigReply))]
    [JsonSerializable(typeof(SetAutopilotConfigReply)), JsonSerializable(typeof(AutopilotHealthReply))]
    [JsonSerializable(typeof(ErrorReply))]
    private sealed partial class ValueJson : JsonSerializerContext;
}
