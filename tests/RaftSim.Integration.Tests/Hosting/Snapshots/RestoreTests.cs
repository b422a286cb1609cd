using Microsoft.AspNetCore.Builder;
using RaftSim.Autopilot;
using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests saving and restoring the state of clusters over HTTP, with real threads and messages.</summary>
public sealed class RestoreTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_restore_reaches_every_server(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await StartAsync(engine, directory.Path);
        LocalServer asked = (await cluster.StabilizeAsync()).Others[0];
        await using WebApplication api = await ServeAsync(asked);
        await AddAsync(asked, 5);
        await SetAsync(asked, minQuorum: 2);
        byte[] archive = await SaveAsync(api);
        await AddAsync(asked, 100);
        await SetAsync(asked, minQuorum: 1);
        string members = await MembersAsync(asked);

        Assert.Equal("200 ", await RestoreAsync(api, archive));
        Assert.Equal(5, await TestBed.SumAsync(asked));
        Assert.Equal(members, await MembersAsync(asked));
        await AddAsync(asked, 1);
        await Task.WhenAll(cluster.Servers.Select(server => server.StopAsync())).DefaultTimeout();
        await Task.WhenAll(cluster.Servers.Select(server => server.StartAsync())).DefaultTimeout();
        await cluster.StabilizeAsync();
        long[] sums = await Task.WhenAll(cluster.Servers.Select(static server => TestBed.SumAsync(server, stale: true)));
        Assert.Equal([6, 6, 6], sums);
        AutopilotConfigReply settings =
            await TestBed.ReplyAsync<AutopilotConfigReply>(asked, new GetAutopilotConfigRequest(false));
        Assert.Equal(2UL, settings.Config.MinQuorum);
    }

    // A save releases the captured state as soon as it has read it. A store may keep old pages for as long as it is held.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_finished_save_holds_no_state(string engine)
    {
        SumMachine machine = new();
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1, stateMachine: _ => machine, engine: engine);
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await AddAsync(server, 1);
        SavedPartReply saved = Assert.IsType<SavedPartReply>(await server.RequestAsync(new SaveSnapshotRequest(Stale: false)));
        await AddAsync(server, 1);

        Assert.Equal(0, machine.Captures);
        Assert.Equal(saved, await server.RequestAsync(new SaveSnapshotRequest(Stale: false, saved.Save, saved.Part)));
    }

    [Theory]
    [InlineData(Engines.Builtin, Engines.DotNext)]
    [InlineData(Engines.DotNext, Engines.Builtin)]
    [Vetted]
    public async Task An_archive_restores_a_fresh_cluster(string from, string to)
    {
        byte[] archive;
        await using (LocalCluster old = await StartWithStableLeaderAsync(from))
        {
            LocalServer leader = await old.WaitForLeaderAsync().DefaultTimeout();
            await using WebApplication oldApi = await ServeAsync(leader);
            await AddAsync(leader, 7);
            archive = await SaveAsync(oldApi);
        }

        await using LocalCluster cluster = await StartWithStableLeaderAsync(to);
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await using WebApplication api = await ServeAsync(server);
        Assert.Equal("200 ", await RestoreAsync(api, archive));
        Assert.Equal(7, await TestBed.SumAsync(server));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_leader_that_dies_in_the_middle_leaves_the_old_state(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine);
        LocalServer asked = (await cluster.StabilizeAsync()).Others[0];
        await AddAsync(asked, 5);
        SavedPartReply saved = Assert.IsType<SavedPartReply>(
            await asked.RequestAsync(new SaveSnapshotRequest(Stale: false)).DefaultTimeout());
        Assert.True(saved.IsLast);
        await using MemoryStream archive = new();
        await new RaftClient(asked).SaveAsync(archive).DefaultTimeout();
        await AddAsync(asked, 100);

        (LogIndex restore, LocalServer leader) = await UntilVerifiedAsync(cluster, saved);
        await leader.KillAsync().DefaultTimeout();
        asked = cluster.Servers.First(server => server != leader);
        ErrorReply refused = Assert.IsType<ErrorReply>(await Wait.UntilAsync(
            () => StepAsync(asked, new(RestoreVerb.Commit, restore, 1)),
            static reply => reply is not ErrorReply { Kind: ServerErrorKind.NoLeader }));

        Assert.StartsWith("the restore was aborted", refused.Text, StringComparison.Ordinal);
        Assert.Equal(105, await TestBed.SumAsync(asked));
        await new RaftClient(asked).RestoreAsync(archive).DefaultTimeout();
        Assert.Equal(5, await TestBed.SumAsync(asked));
    }

    [Theory]
    [InlineData(Engines.Builtin, nameof(RestoreVerb.Write))]
    [InlineData(Engines.Builtin, nameof(RestoreVerb.Verify))]
    [InlineData(Engines.Builtin, nameof(RestoreVerb.Commit))]
    [InlineData(Engines.DotNext, nameof(RestoreVerb.Commit))]
    public async Task A_restore_outlasts_a_change_of_the_leader(string engine, string step)
    {
        await using LocalCluster cluster = await StartAsync(engine);
        (_, LocalServer[] others) = await cluster.StabilizeAsync();
        await using MemoryStream archive = new();
        await new RaftClient(others[0]).SaveAsync(archive).DefaultTimeout();
        await AddAsync(others[0], 100);

        bool hasDeposed = false;
        StubOperator server = new(async (request, token) =>
        {
            if (!hasDeposed && request is RestoreSnapshotRequest restore && restore.Step.Verb == Enum.Parse<RestoreVerb>(step))
            {
                hasDeposed = true;
                await TestBed.LeadAsync(cluster, cluster.Servers.First(one => one != cluster.Leader));
            }

            return await others[0].RequestAsync(request, token);
        });
        await new RaftClient(server).RestoreAsync(archive).DefaultTimeout();

        Assert.True(hasDeposed);
        Assert.Equal(0, await TestBed.SumAsync(others[0]));
    }

    [Fact]
    public async Task A_state_of_another_program_is_refused()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1, stateMachine: _ => new SumMachine());
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await AddAsync(server, 5);
        ErrorReply refused = Assert.IsType<ErrorReply>(await StepAsync(server, new(RestoreVerb.Begin), "Ledger"));
        Assert.Equal("the state belongs to Ledger, but this cluster runs SumMachine", refused.Text);
        Assert.Equal(5, await TestBed.SumAsync(server));
    }

    [Fact]
    public async Task A_server_saves_its_own_state_without_a_leader()
    {
        await using LocalCluster cluster = await StartAsync(Engines.Builtin);
        LocalServer last = cluster.Servers[0];
        await using WebApplication api = await ServeAsync(last);
        await AddAsync(last, 5);
        await Task.WhenAll(cluster.Servers.Skip(1).Select(static server => server.KillAsync())).DefaultTimeout();

        Assert.NotEmpty(await SaveAsync(api, "?stale"));
    }

    // Brings a restore to its last step, and returns it with its leader.
    private static async Task<(LogIndex Restore, LocalServer Leader)> UntilVerifiedAsync(
        LocalCluster cluster, SavedPartReply saved)
    {
        LocalServer leader = null!;
        CommandReply begun = await Wait.ForAsync(async () =>
            await StepAsync(leader = await cluster.WaitForLeaderAsync(), new(RestoreVerb.Begin), saved.StateMachine)
                is CommandReply reply
            && await leader.RequestAsync(new RestoreSnapshotRequest(new(RestoreVerb.Write, reply.Index), saved.Content))
                is CommandReply
            && await StepAsync(leader, new(RestoreVerb.Verify, reply.Index, 1)) is CommandReply
            && cluster.Leader == leader ? reply : null);
        return (begun.Index, leader);
    }

    private static Task<ServerReply> StepAsync(LocalServer asked, RestoreStep step, string payload = "") => asked.RequestAsync(
        new RestoreSnapshotRequest(step, System.Text.Encoding.UTF8.GetBytes(payload))).DefaultTimeout();

    private static Task<LocalCluster> StartAsync(string engine, string? directory = null) => TestBed.StartAsync(
        directory: directory,
        stateMachine: _ => new SumMachine(),
        configure: TestBed.KeepDeadServers,
        engine: engine);

    private static Task<LocalCluster> StartWithStableLeaderAsync(string engine) =>
        TestBed.StartAsync(stateMachine: _ => new SumMachine(), configure: TestBed.KeepLeader, engine: engine);

    private static async Task<WebApplication> ServeAsync(LocalServer server)
    {
        WebApplication api = OperatorWebHost.Create(server, "127.0.0.1:0");
        await api.StartAsync();
        return api;
    }

    private static async Task<byte[]> SaveAsync(WebApplication api, string query = "")
    {
        using HttpClient client = new();
        return await client.GetByteArrayAsync(new Uri(api.Urls.Single() + "/v1/operator/snapshot" + query))
            .DefaultTimeout();
    }

    private static async Task<string> RestoreAsync(WebApplication api, byte[] archive)
    {
        using HttpClient client = new();
        using HttpResponseMessage reply = await client.PutAsync(
            new Uri(api.Urls.Single() + "/v1/operator/snapshot"), new ByteArrayContent(archive)).DefaultTimeout();
        return $"{(int)reply.StatusCode} {await reply.Content.ReadAsStringAsync()}";
    }

    private static async Task AddAsync(LocalServer server, long number) =>
        await (await TestBed.OpenSessionAsync(server)).ApplyAsync(SumMachine.Add(number).Payload).DefaultTimeout();

    private static Task<SetAutopilotConfigReply> SetAsync(LocalServer server, ulong minQuorum) =>
        TestBed.ReplyAsync<SetAutopilotConfigReply>(server, new SetAutopilotConfigRequest(
            AutopilotConfig.Default with { MinQuorum = minQuorum, CleanupDeadServers = false }, null));

    private static async Task<string> MembersAsync(LocalServer server) => string.Join(
        ' ',
        (await TestBed.ReplyAsync<RaftConfigurationReply>(server, new GetRaftConfigurationRequest(Stale: false)))
            .Servers.Select(static member => member.Id));
}
