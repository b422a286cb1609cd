using System.Buffers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Integration.Tests.Grpc;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the client that returns results and throws errors.</summary>
public sealed class RaftClientTests
{
    private static readonly byte[] _question = [1];

    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task A_program_applies_commands_and_asks_queries(string engine)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddSingleton<IStateMachine>(new SumMachine());
        builder.Services.AddRaftServer(options =>
        {
            options.Name = "s1";
            options.Ephemeral = true;
            options.Engine = Engines.Of(engine);
            TestBed.Configure(options);
        });
        using IHost host = builder.Build();
        await TestBed.StartHostAsync(host);
        RaftClient raft = host.Services.GetRequiredService<RaftClient>();

        Assert.Equal(20, SumOf(await raft.ApplyAsync(SumMachine.Add(20).Payload).DefaultTimeout()));
        Assert.Equal(20, SumOf(await raft.QueryAsync(_question).DefaultTimeout()));
        await using (ClientSession session = await raft.OpenSessionAsync().DefaultTimeout())
        {
            Assert.Equal(23, SumOf(await session.ApplyAsync(SumMachine.Add(3).Payload).DefaultTimeout()));
        }

        Assert.Equal(23, SumOf(await raft.QueryStaleAsync(_question).DefaultTimeout()));
        await host.StopAsync().DefaultTimeout();
        Assert.Equal(RaftRequestError.Unavailable, (await FailureOfAsync(raft.ApplyAsync(_question))).Error);
    }

    [Fact]
    [Vetted]
    public async Task The_client_works_over_gRPC()
    {
        await using ServerHost host = await TestBed.StartSingleAsync(new SumMachine());
        GrpcPort port = await GrpcPort.StartAsync(host);
        await using (port)
        {
            RaftClient raft = new(port.Remote);
            Assert.Equal(5, SumOf(await raft.ApplyAsync(SumMachine.Add(5).Payload).DefaultTimeout()));
            RaftRequestException refused = await FailureOfAsync(raft.QueryAsync(default));
            Assert.Equal(RaftRequestError.Refused, refused.Error);
            Assert.Equal("the state machine failed the query: the query is empty", refused.Message);
        }

        await using RaftSim.Grpc.RemoteServer gone = new(port.Url);
        Assert.Equal(RaftRequestError.Unavailable, (await FailureOfAsync(new RaftClient(gone).QueryAsync(_question))).Error);
    }

    [Fact]
    public async Task Without_a_majority_only_stale_queries_are_answered()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new SumMachine(), configure: options => options.RpcHoldTimeout = Duration.Milliseconds(100));
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        RaftClient raft = new(leader);
        await raft.ApplyAsync(SumMachine.Add(7).Payload).DefaultTimeout();
        await Task.WhenAll(others.Select(server => server.KillAsync()));
        await Wait.UntilAsync(() => leader.Status.Leader.IsNone);

        RaftRequestException failure = await FailureOfAsync(raft.ApplyAsync(SumMachine.Add(1).Payload));

        Assert.Equal((RaftRequestError.NoLeader, true), (failure.Error, failure.IsTransient));
        failure = await FailureOfAsync(raft.OpenSessionAsync(new() { RepeatFor = default }));
        Assert.Equal(RaftRequestError.NoLeader, failure.Error);
        Assert.Equal(7, SumOf(await raft.QueryStaleAsync(_question).DefaultTimeout()));
    }

    [Fact]
    public async Task A_command_that_is_too_large_is_not_sent()
    {
        await using ServerHost host = await TestBed.StartSingleAsync(new SumMachine());
        RaftClient raft = new(host);
        await using ClientSession session = await raft.OpenSessionAsync().DefaultTimeout();
        byte[] large = new byte[Limits.CommandBytesMax + 1];

        RaftRequestException[] failures =
        [
            await FailureOfAsync(raft.ApplyAsync(large)),
            await FailureOfAsync(raft.QueryAsync(large)),
            await FailureOfAsync(session.ApplyAsync(large)),
        ];

        AssertEach(failures, failure => Assert.Equal(RaftRequestError.TooLarge, failure.Error));
        Assert.Equal("command of 1048577 bytes: at most 1048576 are allowed", failures[0].Message);
    }

    [Theory]
    [InlineData(ServerErrorKind.Refused, RaftRequestError.Refused, false)]
    [InlineData(ServerErrorKind.NotFound, RaftRequestError.Refused, false)]
    [InlineData(ServerErrorKind.NoLeader, RaftRequestError.NoLeader, true)]
    [InlineData(ServerErrorKind.NotLeader, RaftRequestError.NoLeader, true)]
    [InlineData(ServerErrorKind.NotReady, RaftRequestError.NoLeader, true)]
    [InlineData(ServerErrorKind.Busy, RaftRequestError.Busy, true)]
    [InlineData(ServerErrorKind.OutcomeUnknown, RaftRequestError.OutcomeUnknown, false)]
    [InlineData(ServerErrorKind.SessionGone, RaftRequestError.SessionExpired, false)]
    public async Task Errors_have_a_reason(ServerErrorKind kind, RaftRequestError error, bool isTransient)
    {
        RaftClient raft = new(new StubOperator((_, _) => Task.FromResult<ServerReply>(new ErrorReply(kind, "why"))));

        RaftRequestException failure = await FailureOfAsync(raft.ApplyAsync(default));

        Assert.Equal((error, "why", isTransient), (failure.Error, failure.Message, failure.IsTransient));
    }

    private static Task<RaftRequestException> FailureOfAsync(Task request) =>
        Assert.ThrowsAsync<RaftRequestException>(() => request.DefaultTimeout());

    private static long SumOf(ReadOnlyMemory<byte> result) => BitConverter.ToInt64(result.Span);

    [Fact]
    public async Task A_follower_gives_a_result_that_is_too_large_for_a_message()
    {
        await using LocalCluster cluster =
            await TestBed.StartAsync(hub: new() { EncodesMessages = true }, stateMachine: _ => OversizedResults());
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        RaftClient follower = new(cluster.Servers.First(server => server != leader));
        Assert.Equal(Limits.MessageBytesMax, (await follower.QueryAsync(_question).DefaultTimeout()).Length);
    }

    private static StubStateMachine OversizedResults() =>
        new() { OnQuery = static (_, result) => result.Write(new byte[Limits.MessageBytesMax]) };
}
