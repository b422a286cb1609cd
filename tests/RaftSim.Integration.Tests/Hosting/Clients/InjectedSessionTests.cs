using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the session that <c>AddRaftServer</c> registers, with typed commands and events.</summary>
public sealed partial class InjectedSessionTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_session_opens_and_opens_again(string engine)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<IStateMachine, Sum>()
            .AddRaftServer(
                TestBed.Defaults(engine) + (static options => (options.Name, options.Ephemeral) = ("s1", true)),
                exitOnUncaughtFailure: false);
        using IHost host = builder.Build();
        ClientSession session = host.Services.GetRequiredService<ClientSession>();
        RaftClient raft = host.Services.GetRequiredService<RaftClient>();
        await TestBed.StartHostAsync(host);

        int[] sums = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => session.ApplyAsync<int, int>(1, SumJson.Default)));
        (int sum, LogIndex read) = await raft.QueryWithIndexAsync<int, int>(0, SumJson.Default);
        await host.Services.GetRequiredService<IOperator>().RequestAsync(new CloseSessionRequest(session.Id));
        var expired = await Assert.ThrowsAsync<RaftRequestException>(() => session.ApplyAsync<int, int>(100, SumJson.Default));
        var written = await session.ApplyWithIndexAsync<int, int>(4, SumJson.Default);
        var refused = await Assert.ThrowsAsync<RaftRequestException>(() => session.ApplyAsync("x"u8.ToArray()));
        (IReadOnlyList<int> events, LogIndex index) = await raft.WatchAsync<int>(read, SumJson.Default).FirstAsync();

        Assert.Equal([1, 2, 3, 3, 7], [.. sums.Order(), sum, written.Answer]);
        Assert.Equal((RaftRequestError.SessionExpired, 400), (expired.Error, refused.HttpStatus));
        Assert.Equal(written, (Assert.Single(events), index));
        await host.StopAsync();
    }

    [JsonSerializable(typeof(int))]
    private sealed partial class SumJson : JsonSerializerContext;

    private sealed class Sum() : TypedStateMachine<int, int, int, int, int>(SumJson.Default, 0)
    {
        protected override int Apply(int command, in AppliedEntry entry)
        {
            entry.Publish(State += command, Serializer);
            return State;
        }

        protected override int Query(int query) => State;
    }
}
