using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests typed commands with unset members on real servers.</summary>
public sealed partial class ShortenedCommandTests
{
    // The two parts of this command exceed the limit together. Only s1 has the member.
    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task A_command_at_the_size_limit_stops_no_older_version(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: name => name is "s1" ? new Counter<Item>() : new Counter<OlderItem>(),
            configure: TestBed.KeepDeadServers,
            engine: engine);
        await cluster.StabilizeAsync();
        await TestBed.LeadAsync(cluster, cluster.Servers[1]);
        int count = (Limits.CommandBytesMax - 1) / """{"Discount":0},""".Length;

        string result = await ApplyAsync(cluster, $"[{string.Join(',', Enumerable.Repeat("""{"Discount":0}""", count))}]");

        Assert.Equal($"{count}", result);
        await cluster.StabilizeAsync();
        AssertEach(cluster.Servers, server => Assert.True(server.IsRunning));
    }

    [Fact]
    public async Task Another_spelling_of_a_default_stays_in_the_payload()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new(), stateMachine: _ => new Echo());
        await cluster.StabilizeAsync();

        string result = await ApplyAsync(cluster, """{"Discount":0.00}""");

        Assert.Equal("""{"Discount":0.00} has 0.00""", JsonElement.Parse(result).GetString());
    }

    private static async Task<string> ApplyAsync(LocalCluster cluster, string command)
    {
        await using ClientSession session = await TestBed.OpenSessionAsync(cluster.Servers[0]);
        return Encoding.UTF8.GetString((await session.ApplyAsync(Encoding.UTF8.GetBytes(command)).DefaultTimeout()).Span);
    }

    private sealed record OlderItem;

    private sealed record Item(decimal Discount = 0);

    private sealed class Counter<T>() : TypedStateMachine<int, T[], int, int, int>(ItemJson.Default, 0)
    {
        protected override int Apply(T[] command, in AppliedEntry entry) => State += command.Length;
    }

    private sealed class Echo() : TypedStateMachine<int, Item, string, int, int>(ItemJson.Default, 0)
    {
        protected override string Apply(Item command, in AppliedEntry entry) =>
            FormattableString.Invariant($"{Encoding.UTF8.GetString(entry.Payload.Span)} has {command.Discount}");
    }

    [JsonSerializable(typeof(Item[])), JsonSerializable(typeof(OlderItem[]))]
    [JsonSerializable(typeof(int)), JsonSerializable(typeof(string))]
    private sealed partial class ItemJson : JsonSerializerContext;
}
