using System.Text.Json;
using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// Clusters that have lost their majority for good continue after <c>raftsim storage recover</c>, which no online change
/// can achieve.
/// </summary>
public sealed class StorageRecoverClusterTests : IDisposable
{
    // Enough for a snapshot with entries after it.
    private const int Writes = 30;

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    // Two servers, one dead for good: the other is stuck, is recovered, leads, and has its settings with their
    // indexes. The dead one, with an empty directory, joins as a new server and is promoted.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_survivor_of_two_continues_and_a_new_server_joins_it(string engine)
    {
        await using LocalCluster cluster = await StartAsync(2, engine);
        LocalServer survivor = cluster.Servers[0];
        LocalServer dead = cluster.Servers[1];
        await WriteAsync(survivor, 4_711);
        await TestBed.AddAsync(survivor, Writes);
        await cluster.StabilizeAsync();
        AutopilotConfigReply before = await ConfigurationAsync(survivor);
        ServerId old = dead.Status.Id;

        await dead.KillAsync().DefaultTimeout();
        Directory.Delete(DirectoryOf(dead), recursive: true);
        await StuckAsync(cluster, survivor);
        await survivor.StopAsync().DefaultTimeout();
        await RecoverAsync(survivor);

        await survivor.StartAsync().DefaultTimeout();
        Assert.Equal(1, (await cluster.StabilizeAsync()).Leader.Status.Configuration.VoterCount);
        AutopilotConfigReply after = await ConfigurationAsync(survivor);
        Assert.Equal(before, after with { RestoreIndexOffset = 0 });

        await dead.StartAsync().DefaultTimeout();
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        Assert.False(leader.Status.Configuration.IsVoter(old));
        Assert.Equal(after, await ConfigurationAsync(dead));
        await WriteAsync(dead, 12);
        await RequireWritesAsync(cluster);
    }

    // Five servers, three dead for good: of the two others the one with the longer log is recovered. It leads, an entry that the
    // dead never acknowledged is committed, and all others join as new servers and are promoted.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_longest_log_of_five_continues_and_the_others_join_it(string engine)
    {
        await using LocalCluster cluster = await StartAsync(5, engine);
        await WriteAsync(cluster.Servers[0], 4_711);
        await TestBed.AddAsync(cluster.Servers[0], Writes);
        (LocalServer leader, LocalServer[] followers) = await cluster.StabilizeAsync();
        LocalServer other = followers[0];
        LocalServer[] dead = followers[1..];

        // The write must reach the leader before it steps down, and killing a server takes time.
        Array.ForEach(dead, static server => server.CutOff());
        AutopilotConfig late = AutopilotConfig.Default with { MaxTrailingLogs = 99 };
        Assert.IsType<ErrorReply>(await leader.RequestAsync(new SetAutopilotConfigRequest(late, null)).DefaultTimeout());
        await Task.WhenAll(dead.Select(server => server.KillAsync())).DefaultTimeout();
        Array.ForEach(dead, server => Directory.Delete(DirectoryOf(server), recursive: true));
        await StuckAsync(cluster, other);
        await Task.WhenAll(leader.StopAsync(), other.StopAsync()).DefaultTimeout();
        LocalServer longest = await EndOfLogAsync(leader) is var mine && mine.CompareTo(await EndOfLogAsync(other)) >= 0
            ? leader : other;

        // DotNext's leader may have changed at any time, so only the log shows whether the write has reached it.
        ulong trailing = engine == Engines.Builtin
            ? 99
            : (await InspectAsync(longest)).GetProperty("AutopilotIfAllApplied").GetProperty("MaxTrailingLogs").GetUInt64();
        await RecoverAsync(longest);

        await longest.StartAsync().DefaultTimeout();
        Assert.Equal(1, (await cluster.StabilizeAsync()).Leader.Status.Configuration.VoterCount);
        AutopilotConfigReply after = await ConfigurationAsync(longest);
        Assert.Equal(trailing, after.Config.MaxTrailingLogs);

        LocalServer shorter = longest == leader ? other : leader;
        Directory.Move(DirectoryOf(shorter), DirectoryOf(shorter) + ".old");
        await Task.WhenAll(dead.Append(shorter).Select(server => server.StartAsync())).DefaultTimeout();
        AutopilotState whole = await TestBed.HealthAsync(longest, state => state is { Healthy: true, Voters.Count: 5 });
        Assert.Equal(2, whole.FailureTolerance);
        Assert.Equal(after, await ConfigurationAsync(dead[0]));
        await RequireWritesAsync(cluster);
    }

    // The recovered server needs only one more vote. The third survivor starts later, and learns the membership from the log.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Three_survivors_that_an_earlier_release_has_kept_continue(string engine)
    {
        await using LocalCluster cluster = await StartAsync(6, engine);
        await TestBed.AddAsync(cluster.Servers[0], Writes);
        await Task.WhenAll(cluster.Servers.Select(static server => server.KillAsync())).DefaultTimeout();
        (ulong, ulong)[] ends = await Task.WhenAll(cluster.Servers.Take(3).Select(EndOfLogAsync));
        LocalServer[] survivors =
            [.. cluster.Servers.Zip(ends).OrderByDescending(static one => one.Second).Select(static one => one.First)];
        SeveralSurvivors.Recover(DirectoryOf(survivors[0]), [.. survivors.Select(static one => one.Address.Value)]);

        await Task.WhenAll(survivors[0].StartAsync(), survivors[1].StartAsync()).DefaultTimeout();
        await cluster.WaitForLeaderAsync().DefaultTimeout();
        await survivors[2].StartAsync().DefaultTimeout();
        Assert.Equal(3, (await cluster.StabilizeAsync()).Leader.Status.Configuration.VoterCount);
        await survivors[0].KillAsync().DefaultTimeout();

        await WriteAsync(survivors[2], 12);
        await RequireWritesAsync(cluster, voters: 3);
    }

    private static async Task RequireWritesAsync(LocalCluster cluster, int? voters = null)
    {
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync(voters);
        foreach (LocalServer server in others.Append(leader))
        {
            ServerReply reply = await server.RequestAsync(new QueryRequest(new byte[1], Stale: true)).DefaultTimeout();
            Assert.Equal(Writes, SumMachine.SumOf(Assert.IsType<QueryReply>(reply)));
        }
    }

    private async Task<LocalCluster> StartAsync(int servers, string engine)
    {
        LocalCluster cluster = await TestBed.StartAsync(
            servers, _directory.Path, stateMachine: static _ => new SumMachine(), configure: Configure, engine: engine);
        await cluster.StabilizeAsync();
        return cluster;

        static void Configure(RaftServerOptions options)
        {
            options.SnapshotEntries = 20;
            options.RpcHoldTimeout = Duration.Milliseconds(300);
            options.RequestTimeout = Duration.Seconds(2);

            // A busy machine must not make servers look dead: if servers were pruned, the majority would not be lost.
            TestBed.KeepDeadServers(options);
        }
    }

    private string DirectoryOf(LocalServer server) => Path.Combine(_directory.Path, server.Name);

    private static async Task WriteAsync(LocalServer through, ulong trailing)
    {
        AutopilotConfig config = (await ConfigurationAsync(through)).Config with { MaxTrailingLogs = trailing };
        ServerReply written = await Wait.UntilAsync(
            () => through.RequestAsync(new SetAutopilotConfigRequest(config, null)), static reply => reply is not ErrorReply);
        Assert.True(Assert.IsType<SetAutopilotConfigReply>(written).Applied);
    }

    private static Task<AutopilotConfigReply> ConfigurationAsync(LocalServer through) =>
        TestBed.ReplyAsync<AutopilotConfigReply>(through, new GetAutopilotConfigRequest(Stale: false));

    private static async Task StuckAsync(LocalCluster cluster, LocalServer survivor)
    {
        await Wait.UntilAsync(() => cluster.Leader is null);
        Assert.IsType<ErrorReply>(await survivor.RequestAsync(new GetAutopilotConfigRequest(Stale: false)).DefaultTimeout());
    }

    // Highest last term first, then the highest last index: as `inspect` shows them.
    private async Task<(ulong Term, ulong Index)> EndOfLogAsync(LocalServer server)
    {
        JsonElement log = await InspectAsync(server);
        return (log.GetProperty("LastTerm").GetUInt64(), log.GetProperty("LastIndex").GetUInt64());
    }

    private async Task<JsonElement> InspectAsync(LocalServer server)
    {
        (string text, _) = await InProcess.EndAsync(
            0, _directory.Path, null, "storage", "inspect", "--json", "--data-dir", DirectoryOf(server));
        return JsonSerializer.Deserialize<JsonElement>(text);
    }

    private async Task RecoverAsync(LocalServer on)
    {
        await InProcess.EndAsync(
            0, _directory.Path, terminal => terminal with { In = new StringReader(on.Status.Id.Value + "\n") },
            "storage", "recover", "--data-dir", DirectoryOf(on), "--peers", $"{on.Name}={on.Address}");
        await InProcess.EndAsync(0, _directory.Path, null, "storage", "verify", "--data-dir", DirectoryOf(on));
    }
}
