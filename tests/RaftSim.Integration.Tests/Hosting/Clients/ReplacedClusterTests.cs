using Google.Protobuf;
using Grpc.Core;
using RaftSim.Integration.Tests.Grpc;
using RaftSim.Runtime;
using RaftSim.Server;
using Protocol = RaftSim.Grpc.Protocol;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests a client that keeps its session while another cluster takes the place of its own.</summary>
public sealed class ReplacedClusterTests
{
    [Theory]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, false)]
    [InlineData(Engines.DotNext, true)]
    public async Task A_session_is_not_taken_for_one_with_the_same_id(string engine, bool usesGrpc)
    {
        await using LocalCluster old = await StartAsync(engine);
        await using LocalCluster replacement = await StartAsync(engine);
        LocalServer server = (await old.StabilizeAsync()).Others[0];
        LocalServer successor = (await replacement.StabilizeAsync()).Others[0];
        StubOperator address = new((request, token) => server.RequestAsync(request, token));
        await using GrpcPort port = await GrpcPort.StartAsync(address);
        IOperator through = usesGrpc ? port.Remote : address;
        ClientSession kept = await TestBed.OpenSessionAsync(through);
        ClientSession other = await TestBed.OpenSessionAsync(successor);
        while (kept.Id != other.Id)
        {
            kept = kept.Id < other.Id ? await TestBed.OpenSessionAsync(through) : kept;
            other = other.Id < kept.Id ? await TestBed.OpenSessionAsync(successor) : other;
        }

        Assert.IsType<DoneReply>(await kept.KeepAsync().DefaultTimeout());
        server = successor;
        await other.ApplyAsync(SumMachine.Add(1).Payload).DefaultTimeout();
        ServerReply[] replies =
            [await kept.ProposeAsync(SumMachine.Add(100).Payload).DefaultTimeout(), await kept.KeepAsync().DefaultTimeout()];
        await kept.DisposeAsync();

        AssertEach(replies, static reply => Assert.Equal(ServerErrorKind.SessionGone, Assert.IsType<ErrorReply>(reply).Kind));
        await other.ApplyAsync(SumMachine.Add(1).Payload).DefaultTimeout();
        Assert.Equal(2, await TestBed.SumAsync(successor));
    }

    [Fact]
    public async Task A_generated_client_may_omit_the_cluster_but_not_name_another()
    {
        await using ServerHost host = await TestBed.StartSingleAsync(new SumMachine());
        await using GrpcPort port = await GrpcPort.StartAsync(host);
        Protocol.OpenSessionReply opened = await port.Client.OpenSessionAsync(new());

        await ApplyAsync(1, opened.Cluster);
        await ApplyAsync(2, "");

        Assert.Equal(host.Status.Cluster.ToString(), opened.Cluster);
        Assert.Equal(StatusCode.Aborted, (await Assert.ThrowsAsync<RpcException>(() => ApplyAsync(3, "other"))).StatusCode);
        Assert.Equal(2, await TestBed.SumAsync(host));

        Task ApplyAsync(ulong number, string cluster) => port.Client.ApplyAsync(new()
        {
            Command = ByteString.CopyFrom(SumMachine.Add(1).Payload.Span),
            Number = new() { Session = opened.Session, Number = number, OldestOpen = number, Cluster = cluster },
        }).ResponseAsync;
    }

    private static Task<LocalCluster> StartAsync(string engine) =>
        TestBed.StartAsync(servers: 2, hub: new LoopbackHub(), stateMachine: _ => new SumMachine(), engine: engine);
}
