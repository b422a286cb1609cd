using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>
/// Tests each kind of write while one of three servers is down, and the other two have restarted, so that they have never heard
/// from it. Each test has a new cluster, because the first use of a feature is checked most strictly.
/// </summary>
public sealed class DegradedClusterTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Variables_and_locks_are_written(string engine)
    {
        await using LocalCluster cluster = await DegradeAsync(engine, static _ => new VariableStore());
        await using ApiServer api = await ApiServer.StartAsync(cluster.Servers[0]);
        (string Path, string Body)[] writes =
        [
            ("a", """{"Items":{"k":"first"}}"""),
            ("a", """{"Items":{"k":"second"}}"""),
            ("job?lock-acquire", """{"Lock":{"TTL":"1h","LockDelay":"1h"}}"""),
        ];
        foreach ((string path, string body) in writes)
        {
            string text = await Wait.UntilAsync(
                async () => (await api.SendAsync("PUT", $"/v1/var/{path}", body)).Text, Cli.ChildServer.HasLeader);
            Assert.Contains("ModifyIndex", text, StringComparison.Ordinal);
        }
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Tokens_settings_and_membership_are_changed(string engine)
    {
        await using LocalCluster cluster = await DegradeAsync(engine, static _ => new NoStateMachine());
        foreach (string name in (string[])[ClusterRecord.FirstToken, "token", "policy"])
        {
            Assert.True((await AskAsync<WriteRecordsReply>(cluster, new WriteRecordsRequest([new(name, new byte[1])]))).Applied);
        }

        AutopilotConfig settings = (await AskAsync<AutopilotConfigReply>(cluster, new GetAutopilotConfigRequest(false))).Config;
        await AskAsync<SetAutopilotConfigReply>(cluster, new SetAutopilotConfigRequest(settings with { MinQuorum = 2 }, null));
        await TestBed.LeadAsync(cluster, cluster.Servers[0]);
        await TestBed.LeadAsync(cluster, cluster.Servers[1]);

        await cluster.AddServerAsync().DefaultTimeout();
        await TestBed.HealthAsync(cluster.Servers[0], static state => state.Voters.Count == 4);
        await AskAsync<DoneReply>(cluster, new RemoveServerRequest(null, cluster.Servers[2].Address.Value));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_session_uses_a_new_version_after_the_log_was_compacted(string engine)
    {
        await using LocalCluster cluster = await DegradeAsync(engine, static _ => new VersionedMachine(2), compacts: true);
        await using ClientSession session = await TestBed.OpenSessionAsync(cluster.Servers[0]);
        await session.ApplyAsync(VersionedMachine.Add).DefaultTimeout();
        Assert.Equal(2, BitConverter.ToInt64((await session.ApplyAsync(VersionedMachine.Twice).DefaultTimeout()).Span));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_version_that_the_failed_server_lacks_is_refused(string engine)
    {
        await using LocalCluster cluster = await DegradeAsync(engine, static name => new VersionedMachine(name is "s3" ? 1 : 2));
        await AskAsync<CommandReply>(cluster, new ProposeRequest(VersionedMachine.Add));
        ErrorReply refusal = await AskAsync<ErrorReply>(cluster, new ProposeRequest(VersionedMachine.Twice));
        Assert.EndsWith("the version of s3 is not known: start it or remove it first", refusal.Text, StringComparison.Ordinal);
    }

    // Leases would never expire without it.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_cluster_time_starts(string engine)
    {
        await using LocalCluster cluster = await DegradeAsync(engine, static _ => new AlarmMachine());
        await using ClientSession session = await TestBed.OpenSessionAsync(cluster.Servers[0]);
        Assert.NotEqual(0, AlarmMachine.Read(await session.ApplyAsync(AlarmMachine.Set(1)).DefaultTimeout()).Time);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task An_archive_is_restored(string engine)
    {
        await using LocalCluster cluster = await DegradeAsync(engine, static _ => new BlobMachine([1]));
        RaftClient client = new(cluster.Servers[0]);
        await using MemoryStream archive = new();
        await client.SaveAsync(archive).DefaultTimeout();
        QueryReply saved = await AskAsync<QueryReply>(cluster, new QueryRequest(default));
        await AskAsync<CommandReply>(cluster, new ProposeRequest(new byte[2]));

        await client.RestoreAsync(archive).DefaultTimeout();
        Assert.Equal(saved.Result.ToArray(), (await AskAsync<QueryReply>(cluster, new QueryRequest(default))).Result.ToArray());
    }

    // DotNext may hold an election at any time. A refusal is never retried.
    private static async Task<T> AskAsync<T>(LocalCluster cluster, ServerRequest request)
    {
        ServerReply reply = await Wait.UntilAsync(
            () => cluster.Servers[0].RequestAsync(request),
            static reply => reply is not ErrorReply { Kind: ServerErrorKind.NoLeader or ServerErrorKind.OutcomeUnknown });
        Assert.True(reply is T, reply.ToString());
        return Assert.IsType<T>(reply);
    }

    private async Task<LocalCluster> DegradeAsync(string engine, Func<string, IStateMachine> machine, bool compacts = false)
    {
        LocalCluster cluster = await TestBed.StartAsync(3, _directory.Path, new LoopbackHub(), machine, Configure, engine);
        await cluster.StabilizeAsync();
        if (compacts)
        {
            await CompactAsync(cluster);
        }

        await Task.WhenAll(cluster.Servers.Select(static server => server.KillAsync())).DefaultTimeout();
        await Task.WhenAll(cluster.Servers.Take(2).Select(static server => server.StartAsync())).DefaultTimeout();
        await cluster.WaitForLeaderAsync().DefaultTimeout();
        return cluster;

        void Configure(RaftServerOptions options)
        {
            TestBed.KeepDeadServers(options);
            if (compacts)
            {
                options.SnapshotEntries = 4;
            }
        }
    }

    // Appends entries that require no version, until every server has taken a snapshot.
    private static Task CompactAsync(LocalCluster cluster) => Wait.UntilAsync(async () =>
    {
        await AskAsync<SessionReply>(cluster, new OpenSessionRequest(OpenSessionRequest.LifetimeDefault));
        return cluster.Servers.All(static server => server.Status.Snapshot != default);
    });
}
