using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the commands with which docs/guides/OPERATIONS.md moves a cluster to the other engine.</summary>
public sealed class BackupBetweenEnginesTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Engines.Builtin, Engines.DotNext, false)]
    [InlineData(Engines.DotNext, Engines.Builtin, false)]
    [InlineData(Engines.Builtin, Engines.DotNext, true)]
    [InlineData(Engines.DotNext, Engines.Builtin, true)]
    public async Task Variables_and_settings_move_to_the_other_engine(string from, string to, bool isLoneSurvivor)
    {
        await using (LocalCluster old = await StartAsync(from))
        {
            await using WebApplication api = await ServeAsync(old);
            await RunAsync(api, "operator autopilot set-config -max-trailing-logs=4711");
            await RunAsync(api, "var put app/db host=db1");
            if (isLoneSurvivor)
            {
                await old.StabilizeAsync();
                await Task.WhenAll(old.Servers.Skip(1).Select(static server => server.KillAsync())).DefaultTimeout();
                await Wait.UntilAsync(() => old.Servers[0].Status.Leader.IsNone);
            }

            await RunAsync(api, $"operator snapshot save {(isLoneSurvivor ? "-stale " : "")}move.snap");
        }

        await using LocalCluster cluster = await StartAsync(to);
        await using WebApplication next = await ServeAsync(cluster);
        await RunAsync(next, "operator snapshot restore move.snap");

        JsonNode variable = JsonNode.Parse(await RunAsync(next, "var get -out=json app/db"))!;
        Assert.Equal("db1", (string?)variable["Items"]!["host"]);
        string settings = await RunAsync(next, "operator autopilot get-config");
        Assert.Contains("MaxTrailingLogs = 4711\n", settings, StringComparison.Ordinal);
        await RunAsync(next, $"var put -check-index={variable["ModifyIndex"]} app/db host=db2");
        Assert.Equal("db2", (await RunAsync(next, "var get -item=host app/db")).TrimEnd('\n'));
    }

    private static async Task<LocalCluster> StartAsync(string engine)
    {
        LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: static _ => new VariableStore(), configure: TestBed.KeepDeadServers, engine: engine);
        await cluster.StabilizeAsync();
        return cluster;
    }

    private static async Task<WebApplication> ServeAsync(LocalCluster cluster)
    {
        WebApplication api = OperatorWebHost.Create(cluster.Servers[0], "127.0.0.1:0");
        api.MapVariables(cluster.Servers[0]);
        await api.StartAsync();
        return api;
    }

    private async Task<string> RunAsync(WebApplication api, string command)
    {
        Dictionary<string, string> variables = new(StringComparer.Ordinal) { ["NOMAD_ADDR"] = api.Urls.Single() };

        // On dotnext, the leader may change during a write. Each of these commands may be repeated then.
        (int exit, string output, string error) = await Wait.UntilAsync(
            () => InProcess.RunAsync(_directory.Path, terminal => terminal with { Environment = variables }, command.Split(' ')),
            static run => !run.Error.Contains("outcome unknown", StringComparison.Ordinal));
        Assert.True(exit == 0, error);
        return output;
    }
}
