using System.Buffers;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Grpc;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Grpc;

/// <summary>Tests servers that are used from another process.</summary>
public sealed class RemoteServerTests
{
    [Fact]
    public async Task Every_command_is_applied_once_while_leaders_die()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            hub: new LoopbackHub(), stateMachine: _ => new SumMachine(), configure: TestBed.KeepDeadServers);
        await cluster.StabilizeAsync();
        GrpcPort[] ports = await Task.WhenAll(cluster.Servers.Select(server => GrpcPort.StartAsync(server)));
        await using ClientSession session =
            await ClientSession.OpenAsync([.. ports.Select(port => port.Remote)]).DefaultTimeout();
        List<Task<ServerReply>> replies = [];
        for (int round = 0; round < 2; round++)
        {
            replies.AddRange(Enumerable.Range(1, 50).Select(number => session.ProposeAsync(SumMachine.Add(number).Payload)));
            LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
            await leader.KillAsync().DefaultTimeout();
            await Task.WhenAll(replies).DefaultTimeout();
            await leader.StartAsync().DefaultTimeout();
        }

        AssertEach(replies, reply => Assert.IsType<CommandReply>(reply.Result));
        QueryReply sum = await TestBed.ReplyAsync<QueryReply>(ports[0].Remote, new QueryRequest(new byte[] { 1 }));
        Assert.Equal(2 * 1_275, SumMachine.SumOf(sum));
        await session.DisposeAsync();
        foreach (GrpcPort port in ports)
        {
            await port.DisposeAsync();
        }
    }

    [Fact]
    public async Task Every_caller_gets_its_own_reply()
    {
        await using ServerHost host = TestBed.Single(Echo(), TestBed.NoRequestTimeout);
        await host.StartAsync();
        await using GrpcPort port = await GrpcPort.StartAsync(host);

        // More requests than the server takes at a time, and more bytes than one message may have.
        Task<ServerReply>[] replies =
        [
            .. Enumerable.Range(0, 3_000).Select(number => port.Remote.RequestAsync(Echo(number, 100))),
            .. Enumerable.Range(3_000, 12).Select(number => port.Remote.RequestAsync(Echo(number, Limits.CommandBytesMax))),
        ];
        await Task.WhenAll(replies);

        AssertEach(replies.Index(), reply =>
            Assert.Equal(reply.Index, BitConverter.ToInt32(Assert.IsType<CommandReply>(reply.Item.Result).Result.Span)));
    }

    [Fact]
    public async Task A_refusal_names_the_value_and_the_rule()
    {
        await using ServerHost host = TestBed.Single(new SumMachine());
        await host.StartAsync();
        await using GrpcPort port = await GrpcPort.StartAsync(host);

        Assert.Equal(
            new ErrorReply(ServerErrorKind.Refused, "command of 1048577 bytes: at most 1048576 are allowed"),
            await port.Remote.RequestAsync(new ProposeRequest(new byte[Limits.CommandBytesMax + 1])));
        Assert.Equal(
            new ErrorReply(ServerErrorKind.Refused, "the state machine failed the query: the query is empty"),
            await port.Remote.RequestAsync(new QueryRequest(default)));
        Assert.Equal(
            ServerErrorKind.SessionGone,
            Assert.IsType<ErrorReply>(await port.Remote.RequestAsync(new KeepSessionRequest(new(99)))).Kind);
        Assert.Equal(
            "GetAutopilotHealthRequest cannot be sent over gRPC: use the operator HTTP API",
            Assert.IsType<ErrorReply>(await port.Remote.RequestAsync(new GetAutopilotHealthRequest())).Text);
        Assert.Throws<ArgumentException>(() => new RemoteServer("10.0.0.1:4650"));
    }

    // For a caller, a server that has stopped behind its open port is like a cluster without a leader: nothing was done,
    // and another attempt may succeed.
    [Fact]
    public async Task A_server_that_has_stopped_may_be_asked_again()
    {
        await using ServerHost host = TestBed.Single(new SumMachine());
        await using GrpcPort port = await GrpcPort.StartAsync(host);

        RaftRequestException failure = await Assert.ThrowsAsync<RaftRequestException>(
            () => new RaftClient(port.Remote).ApplyAsync(SumMachine.Add(1).Payload).DefaultTimeout());
        Assert.True(failure.IsTransient, failure.Message);
        RaftSim.Grpc.Protocol.ApplyRequest one = new() { Command = ByteString.CopyFrom(1) };
        RpcException call = await Assert.ThrowsAsync<RpcException>(async () => await port.Client.ApplyAsync(one));
        Assert.Equal(StatusCode.Unavailable, call.StatusCode);
    }

    [Fact]
    public async Task An_answer_that_is_too_large_fails_alone()
    {
        await using ServerHost host = TestBed.Single(Echo());
        await host.StartAsync();
        await using GrpcPort port = await GrpcPort.StartAsync(host);
        Task<ServerReply> large = port.Remote.RequestAsync(new QueryRequest(default));
        Task<ServerReply> small = port.Remote.RequestAsync(Echo(7, 100));

        Assert.StartsWith(
            "a response of ", Assert.IsType<ErrorReply>(await large.DefaultTimeout()).Text, StringComparison.Ordinal);
        Assert.IsType<CommandReply>(await small.DefaultTimeout());
    }

    [Fact]
    public async Task A_web_server_stops_while_a_client_is_connected()
    {
        await using ServerHost host = TestBed.Single(new SumMachine());
        await host.StartAsync();
        await using WebApplication app = StateMachineWebHost.Create(host, "127.0.0.1:0", builder =>
            builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromHours(1)));
        await app.StartAsync();
        await using RemoteServer remote = new(app.Urls.Single());
        Assert.IsType<CommandReply>(await remote.RequestAsync(SumMachine.Add(1)).DefaultTimeout());

        await app.StopAsync().DefaultTimeout();
    }

    [Fact]
    public async Task A_lost_connection_ends_requests_with_the_correct_outcome()
    {
        HoldingOperator silent = new();
        GrpcPort port = await GrpcPort.StartAsync(silent, listen: $"127.0.0.1:{ChildServer.FreePorts(1)[0]}");
        await using RemoteServer remote = new(port.Url);
        Task<ServerReply> write = remote.RequestAsync(SumMachine.Add(1));
        Task<ServerReply> read = remote.RequestAsync(new QueryRequest(default));
        await Wait.UntilAsync(() => silent.Unseen == 2);
        await port.DisposeAsync();

        Assert.Equal(ServerErrorKind.OutcomeUnknown, Assert.IsType<ErrorReply>(await write.DefaultTimeout()).Kind);
        Assert.Equal(ServerErrorKind.Refused, Assert.IsType<ErrorReply>(await read.DefaultTimeout()).Kind);
        ErrorReply refused = Assert.IsType<ErrorReply>(await remote.RequestAsync(SumMachine.Add(1)).DefaultTimeout());
        Assert.Equal(ServerErrorKind.Refused, refused.Kind);
        Assert.StartsWith($"{port.Url} cannot be reached: ", refused.Text, StringComparison.Ordinal);

        await using ServerHost host = TestBed.Single(new SumMachine());
        await host.StartAsync();
        await using GrpcPort next = await GrpcPort.StartAsync(host, listen: new Uri(port.Url).Authority);
        ServerReply reply = await remote.RequestAsync(SumMachine.Add(1)).DefaultTimeout();
        Assert.True(reply is CommandReply, reply.ToString());
    }

    private static ProposeRequest Echo(int number, int bytes)
    {
        byte[] command = new byte[bytes];
        BitConverter.TryWriteBytes(command, number);
        return new(command);
    }

    // Query results are too long for a message.
    private static StubStateMachine Echo() => new()
    {
        OnApply = static (entry, result) => result.Write(entry.Payload.Span),
        OnQuery = static (_, result) => result.Write(new byte[Limits.MessageBytesMax]),
    };
}
