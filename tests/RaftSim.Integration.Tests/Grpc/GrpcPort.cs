using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Grpc;
using RaftSim.Grpc.Protocol;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Grpc;

/// <summary>The real gRPC port of a server, on a socket.</summary>
internal sealed class GrpcPort : IAsyncDisposable
{
    public const string Reader = "a-reader-with-more-than-16-characters";
    public const string Writer = "a-writer-with-more-than-16-characters";

    private readonly WebApplication _app;
    private readonly GrpcChannel _channel;

    private GrpcPort(WebApplication app)
    {
        _app = app;
        Url = app.Urls.Single();
        _channel = GrpcChannel.ForAddress(Url);
        Remote = new RemoteServer(Url);
    }

    public string Url { get; }

    /// <summary>The client of this package.</summary>
    public RemoteServer Remote { get; }

    /// <summary>A client that was generated from the protocol, as other languages use it.</summary>
    public StateMachine.StateMachineClient Client => new(_channel);

    public static async Task<GrpcPort> StartAsync(
        IOperator server, Action<OperatorApiOptions>? configure = null, string listen = "127.0.0.1:0")
    {
        WebApplication app = StateMachineWebHost.Create(server, listen, builder =>
        {
            ApiServer.AdmitStub(builder, server);
            builder.Services.AddSingleton<TimeProvider>(RunningTime.Clock).Configure(configure ?? (static _ => { }));
        });
        await app.StartAsync();
        return new(app);
    }

    /// <summary>Enables access control, with the tokens <see cref="Reader"/> and <see cref="Writer"/>.</summary>
    public static void RequireTokens(OperatorApiOptions options)
    {
        options.Access.Enabled = true;
        options.Access.Policies.Add("read", "operator { policy = \"read\" }");
        options.Access.Policies.Add("write", "operator { policy = \"write\" }");
        options.Access.Tokens.Add(new() { Secret = Reader, Policies = { "read" } });
        options.Access.Tokens.Add(new() { Secret = Writer, Policies = { "write" } });
    }

    public static Metadata TokenOf(string secret) => new() { { "x-nomad-token", secret } };

    public async ValueTask DisposeAsync()
    {
        await Remote.DisposeAsync();
        _channel.Dispose();
        await _app.DisposeAsync();
    }
}
