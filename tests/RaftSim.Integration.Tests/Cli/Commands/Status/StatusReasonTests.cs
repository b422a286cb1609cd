using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests what <c>raftsim status</c> says about a server that is outside its cluster, and follows each remedy.</summary>
public sealed class StatusReasonTests : IDisposable
{
    private const int Writes = 5;
    private const string TwoClusters = "raftsim help two-clusters";

    private static readonly string[] _three = ["s1", "s2", "s3"];

    private readonly TempDirectory _directory = new();
    private readonly LoopbackHub _hub = new() { EncodesMessages = true };

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task A_sole_voter_with_a_running_copy_is_degraded(string engine)
    {
        await RunAloneAsync(engine, "s1");
        Copy("s1", "s2");
        await using ServerHost original = await StartAsync(engine, "s1");
        await TestBed.AddAsync(original, Writes);
        await using (ServerHost copy = await StartAsync(engine, "s2", join: "s1:1"))
        {
            await WaitForStatusAsync(original, 2, "s1 has a running copy", "run at s1:1 and s2:1", "help copied-directory");
            await WaitForHealthAsync(original, HealthStatus.Degraded);
            await RequireSameRemedyAsync(original, copy, "s1:1 and s2:1 run copies of one data directory");
            Assert.Equal(1 + Writes, await SavedSumAsync(original));
        }

        await WaitForHealthAsync(original, HealthStatus.Healthy);
        MoveAway("s2");
        await using ServerHost repaired = await StartAsync(engine, "s2", join: "s1:1");
        await WaitForStatusAsync(repaired, 0, "Healthy: 2 servers");
        Assert.Equal((1 + Writes, 1), (await TestBed.SumAsync(repaired), await MovedSumAsync(engine, "s2")));
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task Only_the_refused_server_changes_its_exit_code_and_health(string engine)
    {
        await RunAloneAsync(engine, "s2");
        await using ServerHost refused = await StartAsync(engine, "s2", join: "s1:1");
        await WaitForStatusAsync(refused, 0, "s1:1 did not respond");

        await using ServerHost contact = await StartAsync(engine, "s1");
        await WaitForStatusAsync(refused, 2, "s1 at s1:1 has a log of cluster", TwoClusters);
        await WaitForStatusAsync(contact, 0, "s2 at s2:1 has a log of another cluster", TwoClusters);
        await WaitForHealthAsync(refused, HealthStatus.Degraded);
        await WaitForHealthAsync(contact, HealthStatus.Healthy);
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task A_removed_server_is_neither_a_voter_nor_joining(string engine)
    {
        await using ServerHost leader = await StartAsync(engine, "s1");
        await using ServerHost removed = await StartAsync(engine, "s2", join: "s1:1");
        await WaitForStatusAsync(removed, 0, "Healthy: 2 servers, 2 voters");
        await TestBed.RemoveAsync(leader, new RemoveServerRequest(removed.Status.Id.Value, null));

        await WaitForStatusAsync(
            removed, 3, "s2 was removed from its cluster", "s2 none", "stop it for good", "'raftsim server join s2:1'");
        await WaitForStatusAsync(leader, 2, "Degraded: 1 removed server still running", "s2 none", " refused ");
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task A_newcomer_with_the_id_of_its_contact_is_told_the_id(string engine)
    {
        const string Remedy = "The server at s2:1 has no log. Stop it, move its data directory away, and start it with an Id";
        await using ServerHost contact = await StartAsync(engine, "s1", configure: static options => options.Id = new("one"));
        await using (ServerHost newcomer = await StartAsync(engine, "s2", "s1:1", static options => options.Id = new("one")))
        {
            await WaitForStatusAsync(newcomer, 3, "s1 at s1:1 has the same id as s2: one", Remedy);
            await WaitForStatusAsync(contact, 0, "Healthy: 1 server", "s2 at s2:1 has the same id as s1: one", Remedy);
            await using WebApplication api = await TestWeb.ServeAsync(newcomer);
            (string status, _) = await InProcess.EndAsync(3, ".", null, "status", "-json", "-address", api.Urls.Single());
            Assert.DoesNotContain("did not respond", status, StringComparison.Ordinal);
        }

        MoveAway("s2");
        await using ServerHost repaired = await StartAsync(engine, "s2", "s1:1", static options => options.Id = new("two"));
        await WaitForStatusAsync(repaired, 0, "Healthy: 2 servers");
    }

    // The side that has a leader, and that the other asks to join, is the empty one.
    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task The_remedy_for_two_clusters_keeps_the_one_without_a_leader(string engine)
    {
        await GrowToThreeAndStopAsync(engine);
        Directory.Delete(PathOf("s1"), recursive: true);
        ServerHost empty = await StartAsync(engine, "s1");
        await TestBed.AddAsync(empty, 1);
        await using ServerHost second = await StartAsync(engine, "s2", join: "s1:1");
        await WaitForStatusAsync(second, 3, "delete nothing. First start the stopped voters", TwoClusters);
        await RequireSameRemedyAsync(empty, second, "s1:1 and s2:1 are in two clusters");

        await using ServerHost third = await StartAsync(engine, "s3", join: "s1:1");
        Assert.Equal((1, Writes), (await TestBed.SumAsync(empty), await TestBed.SumAsync(second)));
        Assert.Equal((1, Writes), (await SavedSumAsync(empty), await SavedSumAsync(second)));
        await empty.DisposeAsync();
        MoveAway("s1");
        await using ServerHost first = await StartAsync(engine, "s1", join: "s2:1");

        await new[] { first, second, third }.StabilizeAsync(voters: 3);
        Assert.Equal((Writes, 1), (await TestBed.SumAsync(first), await MovedSumAsync(engine, "s1")));
    }

    [Theory]
    [InlineData(Engines.Builtin, Engines.DotNext)]
    [InlineData(Engines.DotNext, Engines.Builtin)]
    public async Task The_remedy_for_another_engine_names_the_server_without_a_log(string engine, string wrongEngine)
    {
        await using ServerHost member = await StartAsync(engine, "s1");
        await TestBed.AddAsync(member, Writes);
        await using (ServerHost wrong = await StartAsync(wrongEngine, "s2", join: "s1:1"))
        {
            await RequireSameRemedyAsync(member, wrong, "The server at s2:1 has no log. Stop it, move its data directory away");
        }

        MoveAway("s2");
        await using ServerHost repaired = await StartAsync(engine, "s2", join: "s1:1");
        await new[] { member, repaired }.StabilizeAsync(voters: 2);
        Assert.Equal(Writes, await TestBed.SumAsync(repaired));
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task A_read_replica_is_told_to_join(string engine)
    {
        await using ServerHost member = await StartAsync(engine, "s1");
        await TestBed.AddAsync(member, Writes);
        ServerHost.InitCluster(PathOf("s2"));
        await using (ServerHost alone = await StartAsync(engine, "s2", configure: AsReplica))
        {
            await WaitForStatusAsync(alone, 3, "Next Restart each read replica with a member's address in Join (--join). Only");
        }

        await using ServerHost replica = await StartAsync(engine, "s2", join: "s1:1", configure: AsReplica);
        Assert.Equal(Writes, await TestBed.SumAsync(replica));

        static void AsReplica(RaftServerOptions options) => options.NonVotingServer = true;
    }

    // s1 is corrupt, s2 is lost, and s3 is intact.
    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task The_remedy_for_corruption_recovers_the_intact_server(string engine)
    {
        await GrowToThreeAndStopAsync(engine);
        string log = engine is Engines.DotNext ? Path.Combine(PathOf("s1"), EngineMarker.ServerDirectory) : PathOf("s1");
        StoredDirectory.Flip(log, StoredDirectory.First, offset: 40);
        string corrupt = StoredDirectory.Fingerprint(log);
        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(() => StartAsync(engine, "s1"));
        Assert.Matches("Keep it, and start the stopped voters.*raftsim help unusable-data", failure.Message);
        Assert.Equal(corrupt, StoredDirectory.Fingerprint(log));
        await using (ServerHost stuck = await StartAsync(engine, "s3", join: "s1:1"))
        {
            await WaitForStatusAsync(stuck, 3, "its log says why", "permanently lost: raftsim help lost-quorum");
        }

        await RecoverAsync("s3");
        await using ServerHost recovered = await StartAsync(engine, "s3", join: "s1:1");
        await WaitForStatusAsync(recovered, 0, "add servers until three vote: start each with an empty data directory");
        MoveAway("s1");
        await using ServerHost repaired = await StartAsync(engine, "s1", join: "s3:1");

        await new[] { recovered, repaired }.StabilizeAsync(voters: 2);
        Assert.Equal(Writes, await TestBed.SumAsync(repaired));
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task A_cluster_on_new_addresses_is_told_to_list_them(string engine)
    {
        await GrowToThreeAndStopAsync(engine);
        ServerHost[] moved = await Task.WhenAll(_three.Select(name => StartAsync(engine, name, configure: Move)));
        await WaitForStatusAsync(moved[0], 3, "restart all servers with their data and all new addresses in Peers");
        await Task.WhenAll(moved.Select(static server => server.DisposeAsync().AsTask()));

        moved = await Task.WhenAll(_three.Select(name => StartAsync(engine, name, configure: MoveAndList)));
        Assert.Equal(Writes, await TestBed.SumAsync(moved[0]));
        await Task.WhenAll(moved.Select(static server => server.DisposeAsync().AsTask()));

        void Move(RaftServerOptions options)
        {
            options.Address = new($"{options.Name}:2");
            options.Transport = received => _hub.Connect(options.Address, received);
        }

        void MoveAndList(RaftServerOptions options)
        {
            Move(options);
            Array.ForEach(_three, name => options.Peers.Add(new(name, new($"{name}:2"))));
        }
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task A_voter_that_runs_without_its_data_is_told_to_restart_with_it(string engine)
    {
        await GrowToThreeAndStopAsync(engine);
        MoveAway("s2");
        await using ServerHost first = await StartAsync(engine, "s1");
        await using (ServerHost empty = await StartAsync(engine, "s2", join: "s1:1"))
        {
            await WaitForStatusAsync(
                first, 3, "s2 at s2:1 runs with an empty data directory", "has removed it: s3. ", "restart it with that",
                "s2 voter");
        }

        await using ServerHost second =
            await StartAsync(engine, "s2", join: "s1:1", configure: options => options.DataFolder = PathOf("s2-moved"));
        Assert.Equal(Writes, await TestBed.SumAsync(second));
    }

    // On dotnext, the old majority learns the recovered server's term, and so loses its leader.
    [Theory]
    [InlineData(Engines.Builtin, 2, "s3 at s3:1 has the log of a recovery")]
    [InlineData(Engines.DotNext, 3, "was removed by a recovery, and its data directory may have writes")]
    [Slow]
    public async Task An_old_majority_keeps_running_and_names_the_recovery(string engine, int exit, string reason)
    {
        await GrowToThreeAndStopAsync(engine);
        await RecoverAsync("s3");
        await using ServerHost first = await StartAsync(engine, "s1");
        await using ServerHost second = await StartAsync(engine, "s2");
        await TestBed.AddAsync(first, 1);

        await using ServerHost recovered = await StartAsync(engine, "s3", join: "s1:1");

        await WaitForStatusAsync(first, exit, reason);
        await WaitForStatusAsync(second, exit, reason);
        Assert.Equal((Writes + 1, Writes), (await SavedSumAsync(first), await TestBed.SumAsync(recovered)));
    }

    // The old side has removed the recovered server, so only that server's inquiries show the split.
    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task Neither_side_of_a_split_is_healthy(string engine)
    {
        FaultyNetwork network = new();
        await GrowToThreeAndStopAsync(engine);
        await RecoverAsync("s3");
        await using ServerHost recovered = await StartAsync(engine, "s3", join: "s1:1", configure: ConnectThroughNetwork);
        network.Partition(recovered.Address);
        await TestBed.AddAsync(recovered, 1);
        await using ServerHost first = await StartAsync(engine, "s1", configure: ConnectThroughNetwork);
        await using ServerHost second = await StartAsync(engine, "s2", configure: ConnectThroughNetwork);
        await TestBed.RemoveAsync(first, new RemoveServerRequest(null, "s3:1"));
        await new[] { first, second }.StabilizeAsync(voters: 2);

        network.Heal();

        await WaitForStatusAsync(first, 2, "the cluster has split", "s3 at s3:1 has the log of a recovery");
        await Wait.UntilAsync(
            () => TestBed.CheckHealthAsync(first, timeout: null), static health => health.Status == HealthStatus.Degraded);
        await WaitForStatusAsync(recovered, 2, "leads a second cluster");
        await RequireSameRemedyAsync(first, recovered, "s1:1 and s3:1 are in two clusters");

        void ConnectThroughNetwork(RaftServerOptions options) =>
            options.Transport = received => network.Wrap(options.Address, _hub.Connect(options.Address, received));
    }

    // Without Join, the recovered server sends no inquiries, so only its stats show the split.
    [Fact]
    public async Task A_leader_that_still_has_the_recovered_server_as_a_member_is_degraded()
    {
        await GrowToThreeAndStopAsync(Engines.Builtin);
        await using ServerHost first = await StartAsync(Engines.Builtin, "s1", configure: TestBed.KeepDeadServers);
        await using ServerHost second = await StartAsync(Engines.Builtin, "s2", configure: TestBed.KeepDeadServers);
        await using (ServerHost third = await StartAsync(Engines.Builtin, "s3"))
        {
            await new[] { first, second, third }.StabilizeAsync(voters: 3);
        }

        await RecoverAsync("s3");
        await using ServerHost recovered = await StartAsync(Engines.Builtin, "s3");

        await Wait.UntilAsync(
            () => TestBed.CheckHealthAsync(first.Status.Leader == first.Status.Id ? first : second, timeout: null),
            static health => health is { Status: HealthStatus.Degraded, Description: { } text }
                && text.StartsWith("s3 at s3:1 has the log of a recovery", StringComparison.Ordinal));
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task A_copy_that_is_recovered_to_save_its_writes_contacts_no_former_member(string engine)
    {
        ServerHost.InitCluster(PathOf("s1"));
        ServerHost[] peers = await Task.WhenAll(_three.Select(name => StartAsync(engine, name, configure: ListAll)));
        await TestBed.AddAsync(peers[0], Writes);
        await peers.StabilizeAsync(voters: 3);
        await Task.WhenAll(peers.Select(static server => server.DisposeAsync().AsTask()));
        Copy("s3", "copy");
        await RecoverAsync("copy");
        int messages = 0;
        _hub.Connect(new("s1:1"), _ => Interlocked.Increment(ref messages));

        await using ServerHost copy = await StartAsync(engine, "copy");

        await WaitForStatusAsync(copy, 0, "Healthy: 1 server, 1 voter");
        Assert.Equal((Writes, 0), (await SavedSumAsync(copy), messages));

        static void ListAll(RaftServerOptions options) =>
            Array.ForEach(_three, name => options.Peers.Add(new(name, new($"{name}:1"))));
    }

    // Both sides have a write that the other lacks, and the operator wants those of the old majority.
    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task The_steps_for_replaced_writes_can_keep_the_writes_that_a_recovery_has_dropped(string engine)
    {
        await GrowToThreeAndStopAsync(engine);
        await RecoverAsync("s3");
        await using (ServerHost old = await StartAsync(engine, "s1"))
        {
            await using ServerHost other = await StartAsync(engine, "s2");
            await TestBed.AddAsync(old, 2);
        }

        await using (ServerHost recovered = await StartAsync(engine, "s3"))
        {
            await TestBed.AddAsync(recovered, 1);
        }

        Assert.Equal((Writes + 2, Writes + 1), (await SumOfCopyAsync(engine, "s1"), await SumOfCopyAsync(engine, "s3")));
        await RecoverAsync("s1");
        await using ServerHost first = await StartAsync(engine, "s1");
        MoveAway("s2");
        MoveAway("s3");
        await using ServerHost second = await StartAsync(engine, "s2", join: "s1:1");
        await using ServerHost third = await StartAsync(engine, "s3", join: "s1:1");

        await WaitForStatusAsync(third, 0, "Healthy: 3 servers");
        Assert.Equal(Writes + 2, await TestBed.SumAsync(third));
    }

    // The built-in engine does not store its commit index, so a restarted server applies its log only under a leader.
    [Fact]
    public async Task A_save_without_a_leader_names_the_way_to_save_the_log()
    {
        await GrowToThreeAndStopAsync(Engines.Builtin);
        await using (ServerHost alone = await StartAsync(Engines.Builtin, "s3", join: "s1:1"))
        {
            Assert.Matches(
                "s3 has no state to save yet: no leader has confirmed its log.*from a copy.*raftsim help save-from-copy",
                (await TestBed.ReplyAsync<ErrorReply>(alone, new SaveSnapshotRequest(Stale: true))).Text);
        }

        Assert.Equal(Writes, await SumOfCopyAsync(Engines.Builtin, "s3"));
    }

    // Until a server has heard from the other one, it gives the remedy for a server without a cluster.
    private static async Task RequireSameRemedyAsync(ServerHost one, ServerHost other, string part)
    {
        Assert.Equal(await RemedyAsync(one), await RemedyAsync(other));

        Task<string> RemedyAsync(ServerHost server) => Wait.UntilAsync(
            async () => (await TestBed.ReplyAsync<AgentReply>(server, new GetAgentRequest())).Reasons
                .FirstOrDefault(static reason => reason.Kind != MembershipReasonKind.Waiting)?.Remedy ?? "",
            remedy => remedy.Contains(part, StringComparison.Ordinal),
            part);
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
        await TestBed.AddAsync(server, 1);
    }

    private async Task GrowToThreeAndStopAsync(string engine)
    {
        await using ServerHost first = await StartAsync(engine, "s1", configure: TestBed.KeepDeadServers);
        await using ServerHost second = await StartAsync(engine, "s2", join: "s1:1", configure: TestBed.KeepDeadServers);
        await using ServerHost third = await StartAsync(engine, "s3", join: "s1:1", configure: TestBed.KeepDeadServers);
        await TestBed.AddAsync(first, Writes);
        await new[] { first, second, third }.StabilizeAsync(voters: 3);
    }

    // Saves a server's state with the remedy's command, and returns the sum in that archive.
    private async Task<long> SavedSumAsync(ServerHost server)
    {
        await using ServerHost reader = await TestBed.StartSingleAsync(new SumMachine());
        Assert.Equal(0, await TestBed.SumAsync(reader));
        await using WebApplication source = await TestWeb.ServeAsync(server);
        await using WebApplication target = await TestWeb.ServeAsync(reader);
        string file = $"{server.Name}.snap";
        await InProcess.EndAsync(
            0, _directory.Path, null, "operator", "snapshot", "save", "-address", source.Urls.Single(), "-stale", file);
        await InProcess.EndAsync(
            0, _directory.Path, null, "operator", "snapshot", "restore", "-address", target.Urls.Single(), file);
        return await TestBed.SumAsync(reader);
    }

    // Follows "raftsim help save-from-copy": the copy keeps its name, and runs alone at an unused address.
    private async Task<long> SumOfCopyAsync(string engine, string name)
    {
        string directory = $"{name}-copy";
        Copy(name, directory);
        await InProcess.EndAsync(
            0, _directory.Path, null, "storage", "recover", "--data-dir", directory, "--peers", $"{name}=unused:1", "--yes");
        await using ServerHost copy = await StartAsync(engine, name, configure: options =>
        {
            options.DataFolder = PathOf(directory);
            options.Address = new("unused:1");
            options.Transport = received => _hub.Connect(options.Address, received);
        });
        await WaitForStatusAsync(copy, 0, "Healthy: 1 server, 1 voter");
        return await SavedSumAsync(copy);
    }

    // Runs a sole voter's directory that was moved away on a network of its own, and returns its sum.
    private async Task<long> MovedSumAsync(string engine, string name)
    {
        await using ServerHost server = await StartAsync(engine, name, configure: options =>
        {
            options.DataFolder = PathOf($"{name}-moved");
            TestBed.Connect(options, new LoopbackHub());
        });
        return await TestBed.SumAsync(server);
    }

    private async Task RecoverAsync(string name) => await InProcess.EndAsync(
        0, _directory.Path, null, "storage", "recover", "--data-dir", name, "--peers", $"{name}:1", "--yes");

    private void Copy(string source, string copy)
    {
        foreach (string file in Directory.GetFiles(PathOf(source), "*", SearchOption.AllDirectories))
        {
            string target = Path.Combine(PathOf(copy), Path.GetRelativePath(PathOf(source), file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }

    private void MoveAway(string name) => Directory.Move(PathOf(name), PathOf($"{name}-moved"));

    private string PathOf(string directory) => Path.Combine(_directory.Path, directory);

    // A new server that joins nothing first forms its cluster on a network of its own, unless the test has initialized it.
    private async Task<ServerHost> StartAsync(
        string engine, string name, string? join = null, Action<RaftServerOptions>? configure = null)
    {
        RaftServerOptions wanted = new();
        Configure(wanted);
        if (wanted.KnowsNoOtherServer && !Directory.Exists(wanted.DataFolder))
        {
            ServerHost.InitCluster(wanted.DataFolder!);
            await using ServerHost single = await TestBed.StartSingleAsync(new SumMachine(), options =>
            {
                Configure(options);
                options.FormationDelay = Duration.Milliseconds(1);
                TestBed.Connect(options, new LoopbackHub());
            });
            await new[] { single }.StabilizeAsync(voters: 1);
        }

        return await TestBed.StartSingleAsync(new SumMachine(), Configure);

        void Configure(RaftServerOptions options)
        {
            options.Name = name;
            options.Engine = Engines.Of(engine);
            options.DataFolder = PathOf(name);
            TestBed.Connect(options, _hub);
            if (join is not null)
            {
                options.Join.Add(new(join));
            }

            configure?.Invoke(options);
        }
    }
}
