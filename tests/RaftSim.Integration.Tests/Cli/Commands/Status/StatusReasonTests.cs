using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests what <c>raftsim status</c> says about a server that is outside its cluster, and follows its remedy.</summary>
public sealed class StatusReasonTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly LoopbackHub _hub = new() { EncodesMessages = true };

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_sole_voter_with_a_running_copy_is_degraded(string engine)
    {
        await RunAloneAsync(engine, "s1");
        string source = Path.Combine(_directory.Path, "s1");
        foreach (string file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
        {
            string target = Path.Combine(_directory.Path, "s2", Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }

        await using ServerHost original = await StartAsync(engine, "s1");
        await using (await StartAsync(engine, "s2", join: "s1:1"))
        {
            await WaitForStatusAsync(original, 2, "s1 has a running copy", "run at s1:1 and s2:1", "Keep one copy");
            await WaitForHealthAsync(original, HealthStatus.Degraded);
        }

        await WaitForHealthAsync(original, HealthStatus.Healthy);
        await using ServerHost repaired = await StartAsync(engine, "s2", join: "s1:1", directory: "empty");
        await WaitForStatusAsync(repaired, 0, "Healthy: 2 servers");
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Only_the_refused_server_changes_its_exit_code(string engine)
    {
        await RunAloneAsync(engine, "s2");
        await using ServerHost refused = await StartAsync(engine, "s2", join: "s1:1");
        await WaitForStatusAsync(refused, 0, "s1:1 did not respond");

        await using ServerHost contact = await StartAsync(engine, "s1");
        await WaitForStatusAsync(refused, 2, "s1 at s1:1 has a log of cluster", "start it with --join s1:1");
        await WaitForStatusAsync(contact, 0, "s2 at s2:1 has a log of another cluster", "start it with --join s1:1");
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_removed_server_is_neither_a_voter_nor_joining(string engine)
    {
        await using ServerHost leader = await StartAsync(engine, "s1");
        await using ServerHost removed = await StartAsync(engine, "s2", join: "s1:1");
        await WaitForStatusAsync(removed, 0, "Healthy: 2 servers, 2 voters");
        await TestBed.RemoveAsync(leader, new RemoveServerRequest(removed.Status.Id.Value, null));

        await WaitForStatusAsync(removed, 3, "s2 was removed from its cluster", "s2 none", "restart it with --join s1:1");
        await WaitForStatusAsync(leader, 0, "s2 none", " refused ");
    }

    private static async Task WaitForStatusAsync(ServerHost server, int exit, params string[] parts)
    {
        await using WebApplication api = await TestWeb.ServeAsync(server);
        await Wait.UntilAsync(
            () => InProcess.RunAsync(".", null, "status", "-address", api.Urls.Single()),
            run => run.Exit == exit && parts.All(part => Unwrap(run.Out).Contains(part, StringComparison.Ordinal)),
            $"exit code {exit} and: {string.Join(", ", parts)}");

        static string Unwrap(string text) => string.Join(' ', text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));
    }

    private static Task<HealthCheckResult> WaitForHealthAsync(ServerHost server, HealthStatus status) =>
        Wait.UntilAsync(() => TestBed.CheckHealthAsync(server, Wait.Timeout), result => result.Status == status, $"{status}");

    private async Task RunAloneAsync(string engine, string name)
    {
        await using ServerHost server = await StartAsync(engine, name);
        await WaitForStatusAsync(server, 0, "Healthy: 1 server");
    }

    private Task<ServerHost> StartAsync(string engine, string name, string? join = null, string? directory = null) =>
        TestBed.StartSingleAsync(configure: options =>
        {
            options.Name = name;
            options.Engine = Engines.Of(engine);
            options.DataFolder = Path.Combine(_directory.Path, directory ?? name);
            TestBed.Connect(options, _hub);
            if (join is not null)
            {
                options.Join.Add(new(join));
            }
        });
}
