using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>
/// Follows the error of a server, s1, that cannot use its data, and then the steps of <c>raftsim help unusable-data</c>. Every
/// acknowledged write must survive.
/// </summary>
public sealed class DataRemediesTests : IAsyncLifetime, IDisposable
{
    private const int Writes = 40;
    private const long FatalNumber = 1_000;
    private const string LostFiles = @"no longer has its files: .*\. Move them back\. If they are lost, ";
    private const string PutBack = @"put the state back\. If it is lost, ";

    private const string Steps = "start the stopped voters that have their data.* raftsim help unusable-data";

    private readonly TempDirectory _directory = new();
    private readonly FaultyNetwork _network = new();
    private readonly ManualCluster _cluster;
    private Func<IStateMachine> _machine = static () => new SumMachine();
    private bool _compacts = true;
    private string _skips = "";

    public DataRemediesTests() => _cluster = new(_directory.Path, () => _machine());

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    public void Dispose() => _directory.Dispose();

    // Windows neither deletes nor renames the directory of an open lock file.
    [TheoryOn(Systems.Unix)]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task Files_that_are_moved_back_have_the_writes_that_no_other_server_has(string engine)
    {
        ServerHost[] servers = await FormWithLaggingThirdAsync(engine);
        await servers[1].KillAsync().DefaultTimeout();
        Directory.Move(At("s1"), At("moved"));
        Assert.Matches(LostFiles + Steps, await FailureAsync(servers[0]));

        Directory.Move(At("moved"), At("s1"));

        await RequireSumAsync(2 * Writes, await StartAsync("s1"), await StartAsync("s3"));
    }

    [TheoryOn(Systems.Unix)]
    [InlineData(Engines.Builtin, "stopped")]
    [InlineData(Engines.Builtin, "removed")]
    [InlineData(Engines.DotNext, "stopped")]
    [InlineData(Engines.DotNext, "lost")]
    [LongData(Engines.Builtin, "lost")]
    [LongData(Engines.DotNext, "removed")]
    public async Task A_server_whose_log_is_deleted_gets_the_writes_of_a_stopped_voter(string engine, string third)
    {
        ServerHost[] servers = await FormWithLaggingThirdAsync(engine);
        if (third == "removed")
        {
            // One of two voters is no majority, but its loss needs a recovery.
            await TestBed.RemoveAsync(servers[0], new RemoveServerRequest(null, AddressOf("s3").Value));
            await servers.StabilizeAsync(voters: 2);
        }

        await servers[1].KillAsync().DefaultTimeout();
        Array.ForEach(Directory.GetFiles(At("s1"), "*.seg", SearchOption.AllDirectories), File.Delete);
        Assert.Matches(LostFiles + Steps, await FailureAsync(servers[0]));

        if (third != "stopped")
        {
            await RecoverAsync("s2");
        }

        ServerHost[] others = third != "stopped" ? [await StartAsync("s2")] : await StartOthersAsync();

        await RequireSumAsync(2 * Writes, await RejoinAsync(others));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_state_that_is_put_back_has_the_writes_that_no_other_server_has(string engine)
    {
        await FormWithLaggingThirdAsync(engine, isOnDisk: true);
        await _cluster.StopAllAsync();
        foreach (string fault in (string[])["missing", "outdated", "corrupt", "foreign", "unsupported"])
        {
            await RequireRefusedStateAsync(fault);
            File.Move(At("good"), StateOf("s1"), overwrite: true);
        }

        await RequireSumAsync(2 * Writes, await StartAsync("s1"), await StartAsync("s3"));
    }

    [Theory]
    [InlineData(Engines.Builtin, "missing")]
    [InlineData(Engines.DotNext, "outdated")]
    [InlineData(Engines.Builtin, "unsupported")]
    [LongData(Engines.DotNext, "unsupported")]
    [LongData(Engines.Builtin, "foreign")]
    [LongData(Engines.Builtin, "corrupt")]
    [LongData(Engines.DotNext, "foreign")]
    [LongData(Engines.DotNext, "corrupt")]
    [Slow]
    public async Task A_server_whose_state_is_lost_gets_the_writes_of_a_stopped_voter(string engine, string fault)
    {
        await FormWithLaggingThirdAsync(engine, isOnDisk: true);
        await _cluster.StopAllAsync();
        await RequireRefusedStateAsync(fault);

        ServerHost[] others = await StartOthersAsync();
        UseMachineFor(fault);
        await RequireSumAsync(2 * Writes, await RejoinAsync(others));

        _machine = static () => new FileSum();
        File.Move(At("good"), StateOf("away"), overwrite: true);
        Assert.Equal(2 * Writes, await SumOfMovedDirectoryAsync());
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task If_no_server_is_intact_a_new_cluster_gets_the_writes_of_a_backup(string engine)
    {
        await RunSnapshotCommandAsync("save", (await FormWithLaggingThirdAsync(engine, isOnDisk: true))[0]);
        await _cluster.StopAllAsync();
        foreach (string name in (string[])["s1", "s2", "s3"])
        {
            await File.WriteAllBytesAsync(StateOf(name), (await File.ReadAllBytesAsync(StateOf(name)))[..^1]);
            Assert.Matches(PutBack + Steps, await FailToStartAsync(name));
            Directory.Move(At(name), At($"{name}-away"));
        }

        _cluster.Init("s1");
        ServerHost[] servers = [await StartAsync("s1"), .. await StartOthersAsync()];
        await RunSnapshotCommandAsync("restore", await servers.StabilizeAsync());

        await RequireSumAsync(2 * Writes, servers);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_server_that_has_applied_a_skipped_command_replays_its_log_with_the_setting(string engine)
    {
        (ServerHost[] others, string error) = await SkipWithoutFirstAsync(engine, hasSnapshot: false);

        _skips = SkipsIn(error);

        await RequireSumAsync(2 * Writes, [await StartAsync("s1"), .. others]);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_server_whose_snapshot_has_a_skipped_command_stops_again_and_rejoins(string engine)
    {
        (ServerHost[] others, string error) = await SkipWithoutFirstAsync(engine, hasSnapshot: true);

        _skips = SkipsIn(error);
        Assert.Equal(error, await FailToStartAsync("s1"));

        await RequireSumAsync(2 * Writes, await RejoinAsync(others));
        await InProcess.EndAsync(0, _directory.Path, null, "storage", "verify", "--data-dir", "away");
    }

    // Only a directory of an earlier release has that folder.
    [Fact]
    public async Task A_server_without_the_folder_of_DotNext_gets_the_state_of_the_stopped_voters()
    {
        _cluster.Engine = Engines.DotNext;
        _machine = static () => new VariableStore();
        await Archives.ExtractStoredAsync("variables-dotnext.tar.gz", _directory.Path);
        Directory.Delete(At("s1/dotnext"), recursive: true);
        Assert.Matches($"dotnext is missing or corrupt: .* Keep the data directory, and {Steps}", await FailToStartAsync("s1"));

        ServerHost[] servers = await RejoinAsync(await StartOthersAsync());

        await using ApiServer api = await ApiServer.StartAsync(servers[0]);
        JsonArray variables = JsonNode.Parse((await api.SendAsync("GET", "/v1/vars?stale")).Text)!.AsArray();
        Assert.Equal(["app/count", "app/db", "app/late", "locks/job"], variables.Select(static one => $"{one!["Path"]}"));
    }

    // The addresses of the stored cluster. They exist only in the hub.
    private static ServerAddress AddressOf(string name) => new($"127.0.0.1:241{name[1] - '1'}1");

    private static string SkipsIn(string error) => error.Split("SkipCommands=")[1].Split(", ")[0];

    private static async Task<string> FailureAsync(ServerHost server) =>
        (await Assert.ThrowsAsync<ServerFailedException>(() => server.Completion.DefaultTimeout())).Message;

    // The further write shows that the servers form one working cluster.
    private static async Task RequireSumAsync(long sum, params ServerHost[] servers)
    {
        await TestBed.AddAsync(await servers.StabilizeAsync(), times: 1);
        await servers.StabilizeAsync();
        long[] sums = await Task.WhenAll(servers.Select(static server => TestBed.SumAsync(server, stale: true)));
        AssertEach(sums, actual => Assert.Equal(sum + 1, actual));
    }

    // s3 is stopped, and lacks the second half of the writes.
    private async Task<ServerHost[]> FormWithLaggingThirdAsync(string engine, bool isOnDisk = false)
    {
        _machine = () => isOnDisk ? new FileSum() : new SumMachine();
        _cluster.Engine = engine;
        _cluster.Init("s1");
        ServerHost[] servers = [await StartAsync("s1"), .. await StartOthersAsync()];
        await TestBed.AddAsync(await servers.StabilizeAsync(), Writes);
        await servers.StabilizeAsync();
        await _cluster.StopAllAsync();
        if (isOnDisk)
        {
            File.Copy(StateOf("s1"), At("outdated"));
        }

        LogIndex outdated = servers[0].Status.LastIndex;
        servers = [await StartAsync("s1"), await StartAsync("s2")];
        await TestBed.AddAsync(await servers.StabilizeAsync(), Writes);
        await Wait.UntilAsync(() => servers[0].Status.LogStart.Index > outdated);
        await servers.StabilizeAsync();
        return servers;
    }

    // Leaves the right state in the file "good".
    private async Task RequireRefusedStateAsync(string fault)
    {
        File.Move(StateOf("s1"), At("good"));
        byte[] good = await File.ReadAllBytesAsync(At("good"));
        (byte[]? state, string advice) = fault switch
        {
            "missing" => (null, $"but it is missing: {PutBack}"),
            "outdated" => (await File.ReadAllBytesAsync(At("outdated")), $@"but it ends at index \d+: {PutBack}"),
            "corrupt" => (good[..^1], $"cannot be opened: .* {PutBack}"),
            "foreign" => (await File.ReadAllBytesAsync(StateOf("s3")), "put back the two that belong together.* away, and "),
            _ => (good, @"start it with its state machine\. To do without that state, "),
        };
        if (state is not null)
        {
            await File.WriteAllBytesAsync(StateOf("s1"), state);
        }

        UseMachineFor(fault);
        Assert.Matches(advice + Steps, await FailToStartAsync("s1"));
        _machine = static () => new FileSum();
    }

    private void UseMachineFor(string fault) => _machine = () => fault == "unsupported" ? new SumMachine() : new FileSum();

    // An election can fail either command, and both are safe to repeat.
    private async Task RunSnapshotCommandAsync(string verb, ServerHost server)
    {
        await using WebApplication api = await TestWeb.ServeAsync(server);
        string[] arguments = ["operator", "snapshot", verb, "-address", api.Urls.Single(), "backup.snap"];
        await Wait.UntilAsync(() => InProcess.RunAsync(_directory.Path, null, arguments), static run => run.Exit == 0, verb);
    }

    // A skip needs all members, so s1 is cut off and removed first. Returns the others, and the error of s1 once it is back.
    private async Task<(ServerHost[] Others, string Error)> SkipWithoutFirstAsync(string engine, bool hasSnapshot)
    {
        _cluster.Engine = engine;
        _compacts = false;
        _cluster.Init("s1");
        ServerHost first = await StartAsync("s1");
        ServerHost[] others = await StartOthersAsync();
        ClientSession session = await TestBed.OpenSessionAsync(await others.Append(first).StabilizeAsync());
        await session.ApplyAsync(SumMachine.Add(FatalNumber).Payload).DefaultTimeout();
        await TestBed.AddAsync(first, Writes);
        await others.Append(first).StabilizeAsync();
        if (hasSnapshot)
        {
            // Only now, because a follower that had fetched a snapshot of s1 would never replay the command.
            await first.StopAsync().DefaultTimeout();
            _compacts = true;
            first = await StartAsync("s1");
            _compacts = false;
            await Wait.UntilAsync(() => first.Status.LogStart.Index.Value > Writes / 2);
            await others.Append(first).StabilizeAsync();
        }

        await others[1].StopAsync().DefaultTimeout();
        _machine = static () => new SumMachine(FatalNumber);
        string skips = SkipsIn(await FailToStartAsync("s3"));
        _machine = static () => new SumMachine();
        others[1] = await StartAsync("s3");

        _network.Partition(first.Address);
        await others.StabilizeAsync();
        await TestBed.RemoveAsync(others[0], new RemoveServerRequest(first.Status.Id.Value, null));
        await others.StabilizeAsync(voters: 2);
        await Task.WhenAll(others.Select(static other => other.KillAsync())).DefaultTimeout();

        _skips = skips;
        others = await StartOthersAsync();
        await TestBed.AddAsync(await others.StabilizeAsync(), Writes);
        _network.Heal();
        await Wait.UntilAsync(
            () => first.RequestAsync(new JoinRequest([others[0].Address])), _ => first.Completion.IsCompleted, "s1 to stop");
        string error = await FailureAsync(first);
        Assert.Matches($"s1 has not skipped .*: start it with the setting .*, and if it stops again, {Steps}", error);
        return (others, error);
    }

    // Returns all servers, s1 first.
    private async Task<ServerHost[]> RejoinAsync(ServerHost[] others)
    {
        await others.StabilizeAsync();
        Directory.Move(At("s1"), At("away"));
        ServerHost[] servers = [await StartAsync("s1"), .. others];
        await servers.StabilizeAsync(voters: servers.Length);
        return servers;
    }

    private async Task<long> SumOfMovedDirectoryAsync()
    {
        await _cluster.StopAllAsync();
        Directory.Delete(At("s1"), recursive: true);
        Directory.Move(At("away"), At("s1"));
        await RecoverAsync("s1");
        return await TestBed.SumAsync(await StartAsync("s1"));
    }

    private async Task RecoverAsync(string name) => await InProcess.EndAsync(
        0, _directory.Path, null, "storage", "recover", "--data-dir", name, "--peers", $"{name}={AddressOf(name)}", "--yes");

    private async Task<string> FailToStartAsync(string name) => (await Assert.ThrowsAsync<ServerFailedException>(
        async () => await (await StartAsync(name)).Completion.DefaultTimeout())).Message;

    private Task<ServerHost[]> StartOthersAsync() => Task.WhenAll(StartAsync("s2"), StartAsync("s3"));

    private Task<ServerHost> StartAsync(string name) =>
        _cluster.StartAsync(name, AddressOf(name).Value, options =>
        {
            TestBed.KeepDeadServers(options);
            options.Transport = received => _network.Wrap(options.Address, _cluster.Hub.Connect(options.Address, received));
            options.SkipCommands = _skips;
            options.SegmentBytes = 4_096;
            foreach (string peer in (string[])["s1", "s2", "s3"])
            {
                options.Peers.Add(new ListedPeer(peer, AddressOf(peer)));
                options.Join.Add(AddressOf(peer));
            }

            if (_compacts)
            {
                options.SnapshotEntries = 10;
                options.TrailingEntries = 2;
            }
        });

    private string At(string name) => Path.Combine(_directory.Path, name);

    private string StateOf(string name) => Path.Combine(At(name), "state", FileSum.FileName);
}
