using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftSim.Grpc;
using RaftSim.Integration.Tests.Http;
using RaftSim.Integration.Tests.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;
using ReplyBatch = RaftSim.Grpc.Protocol.ReplyBatch;
using RequestBatch = RaftSim.Grpc.Protocol.RequestBatch;

namespace RaftSim.Integration.Tests.Grpc;

/// <summary>Tests what a <see cref="RemoteServer"/> reports if the application denies its call.</summary>
public sealed class RemoteDenialTests
{
    private static readonly ProposeRequest _command = new("a command"u8.ToArray());

    [Theory]
    [InlineData("a-stranger", "401")]
    [InlineData(SecretAuthentication.OperatorSecret, "403")]
    public async Task A_call_that_a_policy_denies_fails_at_once_without_an_effect(string secret, string status)
    {
        HoldingOperator server = new();
        await using WebApplication app = Build(server);
        app.MapStateMachine().RequireAuthorization(static policy => policy.RequireRole("admin"));
        await app.StartAsync();
        await using RemoteServer remote = new(app.Urls.Single()) { Token = secret };

        // Each command opens a call, and races with its denial.
        ServerRequest[] requests = [new WatchRequest(default), .. Enumerable.Repeat(_command, 50)];
        foreach (ServerRequest request in requests)
        {
            ErrorReply error = Assert.IsType<ErrorReply>(await remote.RequestAsync(request).DefaultTimeout());
            Assert.Matches($"^Permission denied: .*{status}$", error.Text);
            Assert.Equal((ServerErrorKind.Refused, ReasonCode.NotPermitted), (error.Kind, error.Reason));
        }

        ServerFailedException refusal =
            await Assert.ThrowsAsync<ServerFailedException>(() => ClientSession.OpenAsync([remote]).DefaultTimeout());
        Assert.Contains("Permission denied", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(0, server.Unseen);
    }

    [Theory]
    [InlineData(typeof(IOException))]
    [InlineData(typeof(OperationCanceledException))]
    public async Task A_write_that_fails_before_the_denial_is_read_does_not_hide_it(Type failure)
    {
        ResetStream stream = new((Exception)Activator.CreateInstance(failure)!);
        await using PipelineClient client = new(
            new(stream, stream, Task.FromResult(Metadata.Empty), static () => default, static () => [], static () => { }), "s1");

        Task<ServerReply> reply = client.SendAsync(_command);
        stream.End.SetException(new RpcException(new(StatusCode.PermissionDenied, "HTTP status code: 403")));

        ErrorReply error = Assert.IsType<ErrorReply>(await reply.DefaultTimeout());
        Assert.Equal((1, ServerErrorKind.Refused, ReasonCode.NotPermitted), (stream.Writes, error.Kind, error.Reason));
    }

    [Fact]
    public async Task A_denial_after_the_call_was_accepted_leaves_the_outcome_unknown()
    {
        HoldingOperator server = new();
        await using WebApplication app = Build(server, static services =>
            services.AddGrpc(static grpc => grpc.Interceptors.Add<LateDenial>()));
        app.MapStateMachine().AllowAnonymous();
        await app.StartAsync();
        await using RemoteServer remote = new(app.Urls.Single());

        ErrorReply error = Assert.IsType<ErrorReply>(await remote.RequestAsync(_command).DefaultTimeout());

        Assert.Equal(ServerErrorKind.OutcomeUnknown, error.Kind);
    }

    private static WebApplication Build(HoldingOperator server, Action<IServiceCollection>? add = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0").ConfigureKestrel(static kestrel =>
            kestrel.ConfigureEndpointDefaults(static port => port.Protocols = HttpProtocols.Http2));
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton<IOperator>(server).AddSingleton(server).AddAuthorization().AddStateMachineEndpoints();
        SecretAuthentication.AddTo(builder.Services);
        add?.Invoke(builder.Services);
        return builder.Build();
    }

    // A call whose request stream the server has reset. Its status arrives when the test says so.
    private sealed class ResetStream(Exception failure) : IClientStreamWriter<RequestBatch>, IAsyncStreamReader<ReplyBatch>
    {
        public TaskCompletionSource<bool> End { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int Writes { get; private set; }

        public WriteOptions? WriteOptions { get; set; }

        public ReplyBatch Current => new();

        public Task WriteAsync(RequestBatch message)
        {
            Writes++;
            return Task.FromException(failure);
        }

        public Task CompleteAsync() => Task.CompletedTask;

        public Task<bool> MoveNext(CancellationToken cancellationToken) => End.Task;
    }

    // Ends a call once the server has received a request from it.
    private sealed class LateDenial(HoldingOperator server) : Interceptor
    {
        public override async Task DuplexStreamingServerHandler<TRequest, TResponse>(
            IAsyncStreamReader<TRequest> requestStream,
            IServerStreamWriter<TResponse> responseStream,
            ServerCallContext context,
            DuplexStreamingServerMethod<TRequest, TResponse> continuation)
        {
            _ = continuation(requestStream, responseStream, context);
            await server.NextAsync();
            throw new RpcException(new(StatusCode.PermissionDenied, "the user has signed out"));
        }
    }
}
