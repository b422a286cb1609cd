using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using RaftSim.Http;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Grpc;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that a caller can tell a command that must wait for an upgrade from an invalid one.</summary>
public sealed class AwaitedUpgradeTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_command_that_must_wait_is_transient_on_every_server(string engine)
    {
        await using LocalCluster cluster = await StartAsync(options => options.Engine = Engines.Of(engine));

        foreach (LocalServer server in cluster.Servers.Take(2))
        {
            await using GrpcPort port = await GrpcPort.StartAsync(server);
            await using ClientSession session = await TestBed.OpenSessionAsync(server);
            await RequireRefusalAsync(503, () => new RaftClient(server).ApplyAsync(VersionedMachine.Twice));
            await RequireRefusalAsync(503, () => session.ApplyAsync(VersionedMachine.Twice));
            await RequireRefusalAsync(503, () => new RaftClient(port.Remote).ApplyAsync(VersionedMachine.Twice));
            await RequireRefusalAsync(400, () => new RaftClient(server).ApplyAsync(Array.Empty<byte>()));
            RpcException failure = await Assert.ThrowsAsync<RpcException>(() =>
                port.Client.ApplyAsync(new() { Command = Google.Protobuf.ByteString.CopyFrom(2) }).ResponseAsync);
            Assert.Equal(StatusCode.Unavailable, failure.StatusCode);
        }
    }

    [Fact]
    public async Task A_variable_that_must_wait_gets_503_and_the_command_line_does_not_wait()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: name => name is "s3" ? new NoStateMachine() : new VariableStore());
        await cluster.StabilizeAsync();
        await using WebApplication api = OperatorWebHost.Create(cluster.Servers[0], "127.0.0.1:0");
        api.MapVariables(cluster.Servers[0]);
        await api.StartAsync();
        string url = api.Urls.Single();

        await Wait.UntilAsync(
            () => TestWeb.SendAsync("PUT", $"{url}/v1/var/a", """{"Items":{"k":"v"}}"""),
            static reply => (int)reply.Status == 503);
        string[][] commands = [["put", "-force", "a", "k=v"], ["lock", "a", "true"]];
        foreach (string[] words in commands)
        {
            (_, string error) = await InProcess.EndAsync(1, ".", null, ["var", words[0], $"-address={url}", .. words[1..]]);
            Assert.Contains("upgrade s3 first", error, StringComparison.Ordinal);
            Assert.DoesNotContain("outcome unknown", error, StringComparison.Ordinal);
        }
    }

    private static async Task<LocalCluster> StartAsync(Action<RaftServerOptions> configure)
    {
        LocalCluster cluster =
            await TestBed.StartAsync(stateMachine: name => new VersionedMachine(name is "s3" ? 1 : 2), configure: configure);
        await cluster.StabilizeAsync();
        return cluster;
    }

    private static async Task RequireRefusalAsync(int status, Func<Task> apply)
    {
        RaftRequestException refusal = await Assert.ThrowsAsync<RaftRequestException>(() => apply().DefaultTimeout());
        Assert.Equal((RaftRequestError.Refused, status, status == 503), (refusal.Error, refusal.HttpStatus, refusal.IsTransient));
    }
}
