using System.Net;
using Microsoft.Extensions.Logging;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that a server forms a cluster alone only if it is told to, and then stays alone.</summary>
public sealed class SingleServerTests : IDisposable
{
    private const string NoData = "and knows no other server. If it had a cluster, bring its data back";
    private const string RestartWithout = "s1 is a single server: first restart it without SingleServer";

    private readonly TempDirectory _directory = new();

    private string Data => Path.Combine(_directory.Path, "s1");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_without_data_that_knows_no_other_is_refused_and_writes_nothing(string engine)
    {
        await using ManualCluster servers = Create(engine);
        await RequireRefusedAsync(NoData, () => servers.StartAsync("s1", address: null));
        await RequireRefusedAsync(
            NoData, () => servers.StartAsync("s1", "s1:1", static options => options.Peers.Add(new("s1", options.Address))));

        Directory.CreateDirectory(Data);
        await RequireRefusedAsync(NoData, () => servers.StartAsync("s1", "s1:1"));

        Directory.CreateDirectory(Path.Combine(Data, "lost+found"));
        await RequireRefusedAsync(NoData, () => servers.StartAsync("s1", "s1:1"));

        // A first start that has stored only the server's identity.
        await (await servers.StartAsync("s1", "s1:1", static options => options.WaitToJoin = true)).DisposeAsync();
        await RequireRefusedAsync(NoData, () => servers.StartAsync("s1", "s1:1"));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_directory_that_is_released_during_the_start_forms_no_cluster(string engine)
    {
        await using ManualCluster servers = Create(engine);
        ServerHost waiting = await servers.StartAsync("s1", "old:1", static options => options.WaitToJoin = true);

        Assert.Contains(NoData, await FailAfterReleaseAsync(servers, waiting, isSingle: false), StringComparison.Ordinal);
        Assert.True(UnusedDirectory.HasNoCluster(Data));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_member_that_is_released_during_the_start_refuses_the_setting(string engine)
    {
        await using ManualCluster servers = Create(engine);
        ServerHost[] all = await GrowAsync(servers);

        string failure = await FailAfterReleaseAsync(servers, all[0], isSingle: true);

        Assert.Contains("start it without SingleServer", failure, StringComparison.Ordinal);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_single_server_admits_others_only_after_a_restart_without_the_setting(string engine)
    {
        await using ManualCluster servers = Create(engine);
        ServerHost single = await servers.StartAsync("s1", "s1:1", AsSingle);
        await TestBed.AddAsync(single, 3);
        ServerHost asking = await servers.StartAsync("s2", "s2:1", JoinFirst);
        ServerHost waiting = await servers.StartAsync("s3", "s3:1", static options => options.WaitToJoin = true);

        await Wait.ForEventAsync(static one =>
            one.Server is "s2" && one.Event.Text.Contains(RestartWithout, StringComparison.Ordinal));
        JoinReply invited = await TestBed.ReplyAsync<JoinReply>(single, new JoinRequest([waiting.Address]));
        Assert.StartsWith(RestartWithout, invited.Error, StringComparison.Ordinal);
        Assert.Single(single.Status.Configuration.Members);

        await single.DisposeAsync();
        ServerHost first = await servers.StartAsync("s1", "s1:1");

        await new[] { first, asking }.StabilizeAsync(voters: 2);
        Assert.Equal(3, await TestBed.SumAsync(asking));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_member_of_a_larger_cluster_refuses_the_setting(string engine)
    {
        await using ManualCluster servers = Create(engine);
        await GrowAsync(servers);
        await servers.StopAllAsync();

        await RequireRefusedAsync("start it without SingleServer", () => servers.StartAsync("s1", "s1:1", AsSingle));
        await RequireRefusedAsync("start it without SingleServer", () => servers.StartAsync("s2", "s2:1", AsSingle));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_cluster_that_has_shrunk_to_one_server_accepts_the_setting(string engine)
    {
        await using ManualCluster servers = Create(engine);
        ServerHost[] all = await GrowAsync(servers);
        foreach (ServerHost other in all[1..])
        {
            await TestBed.RemoveAsync(all[0], new(null, other.Address.Value));
            await other.DisposeAsync();
        }

        await all[0].DisposeAsync();

        Assert.Equal(3, await TestBed.SumAsync(await servers.StartAsync("s1", "s1:1", AsSingle)));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_first_server_that_has_lost_its_disk_and_was_removed_can_only_join(string engine)
    {
        await using ManualCluster servers = Create(engine);
        ServerHost[] all = await GrowAsync(servers);
        await all[0].DisposeAsync();
        Directory.Delete(Data, recursive: true);
        await TestBed.RemoveAsync(all[1], new(null, "s1:1"));

        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(() => servers.StartAsync("s1", "s1:1"));
        Assert.Contains(NoData, failure.Message, StringComparison.Ordinal);

        all[0] = await servers.StartAsync("s1", "s1:1", static options => options.Join.Add(new("s2:1")));
        await all.StabilizeAsync(voters: 3);
        Assert.Equal(3, await TestBed.SumAsync(all[0], stale: true));
    }

    [Theory]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, false)]
    [InlineData(Engines.DotNext, true)]
    public async Task An_empty_single_server_stops_when_a_cluster_expects_it(string engine, bool isInvited)
    {
        await using ManualCluster servers = Create(engine);
        ServerHost[] all = await GrowAsync(servers);
        if (!isInvited)
        {
            await all[0].DisposeAsync();
        }

        ServerHost single = await servers.StartAsync("s4", isInvited ? "s4:1" : "s1:1", static options =>
        {
            options.SingleServer = true;
            options.FormationDelay = Duration.Seconds(600);
        });
        Task invitation = isInvited ? all[1].RequestAsync(new JoinRequest([single.Address])) : Task.CompletedTask;

        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(() => single.Completion.DefaultTimeout());
        Assert.StartsWith("s4 has no data, and a cluster with other servers expects", failure.Message, StringComparison.Ordinal);
        await servers.StopAllAsync();
        await invitation.DefaultTimeout();
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public async Task An_ephemeral_server_warns_that_it_starts_alone_unless_it_is_told_to(bool isSingle, int warnings)
    {
        ListeningLogger log = new();
        using LoggerFactory loggers = new([log.AsProvider()]);
        await using ManualCluster servers = new() { Loggers = loggers };

        await servers.StartAsync("s1", "s1:1", options => options.SingleServer = isSingle);
        await servers.StartAsync("s2", "s2:1", JoinFirst);
        await using LocalCluster local = await TestBed.StartAsync(servers: 1, loggers: loggers);

        Assert.Equal(warnings, log.Lines.Count(static line => line is ['W', ..] && line.Contains("cluster alone")));
    }

    [Theory]
    [InlineData("s2:1", "", false)]
    [InlineData("", "s2:1", false)]
    [InlineData("", "", true)]
    public void The_setting_is_invalid_beside_other_servers(string peer, string join, bool waits)
    {
        RaftServerOptions options = new() { Name = "s1", SingleServer = true, Peers = { new("s1", new("s1:1")) } };
        Assert.Empty(options.Problems());

        options.WaitToJoin = waits;
        if (peer.Length > 0)
        {
            options.Peers.Add(new("s2", new(peer)));
        }

        if (join.Length > 0)
        {
            options.Join.Add(new(join));
        }

        Assert.StartsWith("SingleServer true: must not be set", Assert.Single(options.Problems()), StringComparison.Ordinal);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_over_WebSockets_follows_the_same_rules(string engine)
    {
        await using WebHosts hosts = new(servers: 1, engine, usesDisk: true);

        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(() => hosts.StartAsync(0));
        Assert.Contains(NoData, failure.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(hosts.DirectoryOf(0)));

        await hosts.StartAllAsync(new() { Server = AsSingle });
        await hosts.StartAsync(1, new()
        {
            Server = options =>
            {
                options.Peers.Clear();
                options.Address = hosts.AddressOf(1);
                options.Join.Add(hosts.AddressOf(0));
            },
        });
        await hosts.Log.LineWithAsync("s0 is a single server");

        await hosts.StartAsync(0);
        await new[] { hosts.ServerOf(0), hosts.ServerOf(1) }.StabilizeAsync(voters: 2);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_needs_a_data_directory_unless_it_is_ephemeral(string engine)
    {
        await using ServerHost server = new(new() { Name = "s1", SingleServer = true, Engine = Engines.Of(engine) });

        await RequireRefusedAsync("DataFolder: must be set", () => server.StartAsync());
    }

    [Theory]
    [InlineData(Engines.Builtin, "", false)]
    [InlineData(Engines.Builtin, "s2.example:4647", false)]
    [InlineData(Engines.DotNext, "", true)]
    public async Task A_server_that_joins_with_a_data_directory_needs_Bind(string engine, string address, bool waits)
    {
        await using ManualCluster servers = Create(engine);

        await RequireRefusedAsync("set Bind (--rpc)", () => servers.StartAsync("s1", address: null, options =>
        {
            options.Address = new(address);
            options.WaitToJoin = waits;
            if (!waits)
            {
                options.Join.Add(new($"127.0.0.1:{ChildServer.FreePorts(1)[0]}"));
            }
        }));

        await servers.StartAsync("s1", address: null, static options =>
        {
            options.WaitToJoin = true;
            options.Bind = new(IPAddress.Loopback, 0);
        });
    }

    private static void AsSingle(RaftServerOptions options)
    {
        TestBed.KeepDeadServers(options);
        options.SingleServer = true;
    }

    private static void JoinFirst(RaftServerOptions options)
    {
        TestBed.KeepDeadServers(options);
        options.Join.Add(new("s1:1"));
    }

    // Grows a cluster from one server to three, with the sum 3.
    private static async Task<ServerHost[]> GrowAsync(ManualCluster servers)
    {
        await using (ServerHost single = await servers.StartAsync("s1", "s1:1", AsSingle))
        {
            await TestBed.AddAsync(single, 3);
        }

        ServerHost[] all =
        [
            await servers.StartAsync("s1", "s1:1", TestBed.KeepDeadServers),
            await servers.StartAsync("s2", "s2:1", JoinFirst),
            await servers.StartAsync("s3", "s3:1", JoinFirst),
        ];
        await all.StabilizeAsync(voters: 3);
        return all;
    }

    // Starts s1 while another process has its directory. The transport opens after the host has tried to read the directory, and
    // before it opens it.
    private static async Task<string> FailAfterReleaseAsync(ManualCluster servers, ServerHost previous, bool isSingle)
    {
        Task<ServerHost> start = await TestBed.OnThreadAsync(() => servers.StartAsync("s1", "s1:1", options =>
        {
            options.SingleServer = isSingle;
            options.Transport = received =>
            {
                previous.StopAsync().GetAwaiter().GetResult();
                return servers.Hub.Connect(options.Address, received);
            };
        }));
        return (await Assert.ThrowsAsync<ServerFailedException>(() => start)).Message;
    }

    private ManualCluster Create(string engine) => new(_directory.Path, static () => new SumMachine()) { Engine = engine };

    private async Task RequireRefusedAsync(string reason, Func<Task> start)
    {
        string before = Contents();

        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(start);

        Assert.Contains(reason, failure.Message, StringComparison.Ordinal);
        Assert.Equal(before, Contents());

        string Contents() => StoredDirectory.Fingerprint(_directory.Path)
            + string.Join('\n', Directory.GetDirectories(_directory.Path, "*", SearchOption.AllDirectories).Order());
    }
}
