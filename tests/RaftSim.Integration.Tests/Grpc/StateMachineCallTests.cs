using Google.Protobuf;
using Grpc.Core;
using RaftSim.Grpc.Protocol;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Grpc;

/// <summary>Tests the calls that clients in other languages make.</summary>
public sealed class StateMachineCallTests
{
    [Fact]
    public async Task Each_request_is_one_call()
    {
        await using ServerHost host = TestBed.Single(new SumMachine());
        await host.StartAsync();
        await using GrpcPort port = await GrpcPort.StartAsync(host);
        StateMachine.StateMachineClient client = port.Client;

        ulong session = (await client.OpenSessionAsync(new())).Session;
        ApplyRequest five = new()
        {
            Command = ByteString.CopyFrom(SumMachine.Add(5).Payload.Span),
            Number = new() { Session = session, Number = 1, OldestOpen = 1 },
        };
        ApplyReply first = await client.ApplyAsync(five);
        Assert.Equal(first, await client.ApplyAsync(five));
        Assert.Equal(5, BitConverter.ToInt64(first.Result.Span));
        RaftSim.Grpc.Protocol.QueryReply sum = await client.QueryAsync(new() { Query = ByteString.CopyFromUtf8("?") });
        Assert.Equal(5, BitConverter.ToInt64(sum.Result.Span));
        await client.KeepSessionAsync(new() { Session = session, OldestOpen = 2 });
        await client.CloseSessionAsync(new() { Session = session });
        Assert.Equal(StatusCode.Aborted, await StatusOfAsync(client.ApplyAsync(five)));
    }

    [Theory]
    [InlineData(ServerErrorKind.NoLeader, StatusCode.Unavailable)]
    [InlineData(ServerErrorKind.NotReady, StatusCode.Unavailable)]
    [InlineData(ServerErrorKind.Busy, StatusCode.ResourceExhausted)]
    [InlineData(ServerErrorKind.OutcomeUnknown, StatusCode.Unknown)]
    [InlineData(ServerErrorKind.Refused, StatusCode.FailedPrecondition)]
    public async Task A_failure_has_a_status(ServerErrorKind kind, StatusCode status)
    {
        await using GrpcPort port = await GrpcPort.StartAsync(new FakeOperator { Script = _ => new ErrorReply(kind, "why") });
        RpcException failure = await Assert.ThrowsAsync<RpcException>(() => port.Client.ApplyAsync(new()).ResponseAsync);
        Assert.Equal(new Status(status, "why"), new Status(failure.StatusCode, failure.Status.Detail));
    }

    [Theory]
    [InlineData("", false, false)]
    [InlineData(GrpcPort.Reader, true, false)]
    [InlineData(GrpcPort.Writer, true, true)]
    [Vetted]
    public async Task Each_call_needs_its_permission(string token, bool mayQuery, bool mayApply)
    {
        FakeOperator server = new()
        {
            Script = request => request switch
            {
                ProposeRequest => new CommandReply(new(1), default),
                RaftSim.Server.QueryRequest => new RaftSim.Server.QueryReply(new(1), default),
                _ => null,
            },
        };
        await using GrpcPort port = await GrpcPort.StartAsync(server, GrpcPort.RequireTokens);
        await using RaftSim.Grpc.RemoteServer remote = new(port.Url) { Token = token };
        Metadata headers = token.Length > 0 ? GrpcPort.TokenOf(token) : [];

        Assert.Equal(StatusOf(mayQuery), await StatusOfAsync(port.Client.QueryAsync(new(), headers)));
        Assert.Equal(StatusOf(mayApply), await StatusOfAsync(port.Client.ApplyAsync(new(), headers)));
        ErrorReply denied = new(ServerErrorKind.Refused, "Permission denied") { Reason = ReasonCode.NotPermitted };
        Assert.Equal(!mayQuery, denied.Equals(await remote.RequestAsync(new RaftSim.Server.QueryRequest(default))));
        Assert.Equal(!mayApply, denied.Equals(await remote.RequestAsync(new ProposeRequest(default))));

        static StatusCode StatusOf(bool mayCall) => mayCall ? StatusCode.OK : StatusCode.PermissionDenied;
    }

    private static async Task<StatusCode> StatusOfAsync<T>(AsyncUnaryCall<T> call)
    {
        try
        {
            await call.ResponseAsync.DefaultTimeout();
            return StatusCode.OK;
        }
        catch (RpcException e)
        {
            return e.StatusCode;
        }
    }
}
