using System.Text.Json.Serialization;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests typed calls to a real server.</summary>
public sealed partial class TypedClientTests
{
    [Fact]
    public async Task Typed_calls_reach_a_typed_state_machine()
    {
        await using ServerHost host = TestBed.Single(new Names());
        await host.StartAsync();
        RaftClient raft = new(host);
        await using ClientSession session = await raft.OpenSessionAsync().WaitAsync(TestBed.Timeout);
        Assert.Equal(1, await session.ApplyAsync<Add, int>(new("a"), Json.Default));
        RaftRequestException refusal =
            await Assert.ThrowsAsync<RaftRequestException>(() => raft.ApplyAsync<Add, int>(new(null!), Json.Default));
        Assert.Equal(RaftRequestError.Refused, refusal.Error);
        Assert.EndsWith("Name must not be null or missing", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(2, await raft.ApplyAsync<Add, int>(new("b"), Json.Default));
        Assert.Equal("b", await raft.QueryAsync<int, string?>(1, Json.Default));
        Assert.Null(await raft.QueryStaleAsync<int, string?>(2, Json.Default));
    }

    internal sealed record Add(string Name);

    [JsonSerializable(typeof(Add))]
    [JsonSerializable(typeof(List<string>))]
    [JsonSerializable(typeof(int))]
    internal sealed partial class Json : JsonSerializerContext;

    private sealed class Names() : TypedStateMachine<List<string>, Add, int, int, string?>(Json.Default, [])
    {
        protected override int Apply(Add command, in AppliedEntry entry)
        {
            State.Add(command.Name);
            return State.Count;
        }

        protected override string? Query(int query) => State.ElementAtOrDefault(query);
    }
}
