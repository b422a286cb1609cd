using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>
/// Tests that the data of earlier releases can be opened completely. Each file of tests/data/Stored has the directories of a
/// cluster, or an archive, or both. Never change these files: add new ones.
/// </summary>
public sealed class StoredDirectoriesTests : IAsyncLifetime, IDisposable
{
    private const string Manager = "5d1f6c0e-7a52-4c1b-9e43-0b6f2a8d7c11";
    private const string Settings = "/v1/operator/autopilot/configuration";

    private static readonly string[] _addresses = ["127.0.0.1:24101", "127.0.0.1:24111", "127.0.0.1:24121"];

    private static readonly AutopilotConfig _stored = new()
    {
        CleanupDeadServers = false,
        LastContactThreshold = Duration.Milliseconds(321),
        ServerStabilizationTime = Duration.Seconds(7),
        MaxTrailingLogs = 1_129,
        MinQuorum = 3,
        DisableUpgradeMigration = true,
    };

    private readonly TempDirectory _directory = new();
    private readonly ManualCluster _cluster;
    private ServerHost[] _servers = [];
    private Func<IStateMachine> _stateMachine = static () => new VariableStore();

    public StoredDirectoriesTests() => _cluster = new(_directory.Path, () => _stateMachine());

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _cluster.DisposeAsync().AsTask();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("release-0.1.0", Engines.Builtin, 3, 133, "aea8e009 bdabfa38 e683736c")]
    [InlineData("access-builtin", Engines.Builtin, 4, 137, "bf3d5818 caaf8dd0 f6467e11")]
    [InlineData("access-dotnext", Engines.DotNext, 8, 141, "942e3daa a5a23611 f31f4c96")]
    public async Task The_cluster_of_an_earlier_release_continues(
        string name, string engine, ulong created, ulong modified, string ids)
    {
        AutopilotConfigReply stored = await StartAsync(name, engine);
        Assert.Equal((_stored, created, modified), (stored.Config, stored.CreateIndex.Value, stored.ModifyIndex.Value));
        Assert.Equal(
            new SetAutopilotConfigReply(true),
            await _servers[1].RequestAsync(new SetAutopilotConfigRequest(AutopilotConfig.Default, modified))
                .DefaultTimeout());
        Assert.Equal(ids.Split(' '), _servers.Select(static server => server.Status.Id.Value[..8]).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("access-builtin", Engines.Builtin, "6c516032-0bb7-4995-b2f8-915550b796ca")]
    [InlineData("access-dotnext", Engines.DotNext, "1a885511-8531-4c48-9798-21a3b282e4e0")]
    public async Task Tokens_policies_and_archives_of_an_earlier_release_work(string name, string engine, string reader)
    {
        await StartAsync(name, engine);
        await using ApiServer api = await ApiServer.StartAsync(_servers[0], options => options.Access.Enabled = true);
        await RequireAccessAsync(api, reader, trailingLogs: 1_129);
        await RestoreAsync(api, await File.ReadAllBytesAsync(Path.Combine(_directory.Path, "backup.snap")));
        await RequireAccessAsync(api, reader, trailingLogs: 1_099);
    }

    // An archive of format 2 brings its settings, tokens and policies into another cluster.
    [Fact]
    public async Task An_archive_of_format_2_is_restored()
    {
        await StartAsync("access-dotnext", Engines.DotNext);
        await using ApiServer api = await ApiServer.StartAsync(_servers[0], options => options.Access.Enabled = true);
        await RestoreAsync(api, Archives.Stored("archive-format-2.tar.gz"), dropsTokens: true);
        await RequireAccessAsync(api, "6c516032-0bb7-4995-b2f8-915550b796ca", trailingLogs: 1_129);
    }

    // Variables and a held lock come back from a snapshot with the log after it, and from an archive. An archive without a
    // state machine leaves none.
    [Theory]
    [InlineData(Engines.Builtin, 5)]
    [InlineData(Engines.DotNext, 8)]
    public async Task Stored_variables_and_locks_work(string engine, ulong index)
    {
        await StartAsync($"variables-{engine}", engine);
        await using ApiServer api = await ApiServer.StartAsync(_servers[0]);
        await RequireVariablesAsync(api, index, "app/count", "app/db", "app/late", "locks/job");

        await RestoreAsync(api, Archives.Stored("archive-format-2.tar.gz"));
        Assert.Empty(await PathsAsync(api));

        await RestoreAsync(api, await File.ReadAllBytesAsync(Path.Combine(_directory.Path, "backup.snap")));
        await RequireVariablesAsync(api, index, "app/count", "app/db", "app/gone", "locks/job");
    }

    [Theory]
    [InlineData("release-0.1.0", Engines.Builtin)]
    [InlineData("access-dotnext", Engines.DotNext)]
    public async Task An_earlier_cluster_gains_variables(string name, string engine)
    {
        await StartAsync(name, engine);
        await using ApiServer api = await ApiServer.StartAsync(_servers[0]);
        Assert.Empty(await PathsAsync(api));
        Reply written = await api.SendAsync("PUT", "/v1/var/first", """{"Items":{"a":"b"}}""");
        Assert.True(written.Status == 200, written.Text);
        Assert.Equal(["first"], await PathsAsync(api));
    }

    // One server got another cluster's archive, and was then recovered. Its log has both raises, or a snapshot after them.
    [Theory]
    [InlineData("raised-log-builtin", Engines.Builtin, 1799102228907525, 1799102232797655, 1799102232797658)]
    [InlineData("raised-log-dotnext", Engines.DotNext, 1799102233180318, 1799102237624163, 1799102237624166)]
    [InlineData("raised-snapshot-builtin", Engines.Builtin, 1799102228907525, 1799102232797655, 1799102232797658)]
    [InlineData("raised-snapshot-dotnext", Engines.DotNext, 1799102233180318, 1799102237624163, 1799102237624166)]
    public async Task Raised_indexes_continue(string name, string engine, ulong restored, ulong floor, ulong recovered)
    {
        await Archives.ExtractStoredAsync(name + ".tar.gz", _directory.Path);
        await InProcess.EndAsync(0, _directory.Path, null, "storage", "verify", "--data-dir", "s1");
        await StartAsync(engine, servers: 1);
        await using ApiServer api = await ApiServer.StartAsync(_servers[0]);

        Reply old = await api.SendAsync("GET", "/v1/var/after/restore");
        Assert.Equal((restored, $"{floor}"), ((ulong)JsonNode.Parse(old.Text)!["ModifyIndex"]!, old.Header("X-Nomad-Index")));
        Reply late = await api.SendAsync("GET", "/v1/var/after/recovery");
        Assert.Equal(recovered, (ulong)JsonNode.Parse(late.Text)!["ModifyIndex"]!);
        SessionReply opened = await TestBed.ReplyAsync<SessionReply>(_servers[0], new OpenSessionRequest(Duration.Seconds(60)));
        Assert.InRange(opened.Session.Value, recovered + 1, recovered + 100);
    }

    // The server got its own archive back. Only the snapshot has the index of that restore.
    [Theory]
    [InlineData(Engines.Builtin, 3, "9")]
    [InlineData(Engines.DotNext, 5, "10")]
    public async Task The_index_of_a_restore_is_kept(string engine, ulong modified, string restored)
    {
        await Archives.ExtractStoredAsync($"restored-{engine}.tar.gz", _directory.Path);
        await StartAsync(engine, servers: 1);
        await using ApiServer api = await ApiServer.StartAsync(_servers[0]);

        Reply kept = await api.SendAsync("GET", "/v1/var/kept");

        Assert.Equal((modified, restored), ((ulong)JsonNode.Parse(kept.Text)!["ModifyIndex"]!, kept.Header("X-Nomad-Index")));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public Task Everything_that_the_last_release_stored_is_read_back(string engine) =>
        Everything_that_a_release_stored_is_read_back("release-0.14.0", engine);

    // Each log has twelve commands that were sent with OneCopy's default: through each server, with and without a session.
    [Theory]
    [InlineData("typed-0.7.0", Engines.Builtin, nameof(Parcels.OneCopy))]
    [InlineData("typed-0.7.0", Engines.DotNext, nameof(Parcels.OneCopy))]
    [InlineData("typed-0.8.0", Engines.Builtin, nameof(Parcels.TwoCopies))]
    [InlineData("typed-0.8.0", Engines.DotNext, nameof(Parcels.RequiredCopies))]
    public async Task Stored_typed_commands_are_replayed(string origin, string engine, string commandType)
    {
        _stateMachine = () => Depot.With([TypeRole.Command], commandType);
        IDepot client = (IDepot)_stateMachine();
        await StartAsync($"{origin}-{engine}", engine);

        QueryReply[] totals = await Task.WhenAll(
            _servers.Select(server => TestBed.ReplyAsync<QueryReply>(server, new QueryRequest(client.QueryForTotal(), true))));

        Assert.Equal([12, 12, 12], totals.Select(total => client.ReadTotal(total.Result)));
    }

    // Twelve commands are in the snapshot and the archive. Three more follow in the log, after the description of their term.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Stored_types_are_compared(string engine)
    {
        _cluster.Engine = engine;
        await Archives.ExtractStoredAsync($"stored-types-{engine}.tar.gz", _directory.Path);
        await RequireStopAsync(TypeRole.State, "the snapshot");
        await RequireStopAsync(TypeRole.Command, "the commands of the log");

        _stateMachine = static () => Depot.With([], nameof(Parcels.First));
        IDepot client = (IDepot)_stateMachine();
        await StartAsync(engine, servers: 1);
        QueryReply total = await TestBed.ReplyAsync<QueryReply>(_servers[0], new QueryRequest(client.QueryForTotal()));
        Assert.Equal(15, client.ReadTotal(total.Result));

        await using ServerHost other = await TestBed.StartSingleAsync(Reordered(TypeRole.State));
        await using FileStream archive = File.OpenRead(Path.Combine(_directory.Path, "backup.snap"));
        Exception rejection =
            await Assert.ThrowsAsync<RaftRequestException>(() => new RaftClient(other).RestoreAsync(archive).DefaultTimeout());
        Assert.Contains("would misread the snapshot", rejection.Message, StringComparison.Ordinal);

        static IStateMachine Reordered(TypeRole role) => Depot.With([role], nameof(Parcels.ReorderedValues));

        async Task RequireStopAsync(TypeRole role, string data)
        {
            _stateMachine = () => Reordered(role);
            Exception failure = await Assert.ThrowsAsync<ServerFailedException>(
                async () => await (await StartServerAsync(0)).Completion.DefaultTimeout());
            Assert.Contains($"would misread {data}", failure.Message, StringComparison.Ordinal);
        }
    }

    // The log has a null in a plain command and in one of a session, and a tick, each of the kind that keeps null bytes.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Stored_commands_with_null_bytes_are_replayed(string engine)
    {
        _stateMachine = static () => new BlobCounter();
        await Archives.ExtractStoredAsync($"null-bytes-{engine}.tar.gz", _directory.Path);
        await StartAsync(engine, servers: 1);

        QueryReply counts = await TestBed.ReplyAsync<QueryReply>(_servers[0], new QueryRequest("0"u8.ToArray()));

        Assert.Equal(
            new BlobCounts(Nulls: 2, Wakes: 1), JsonSerializer.Deserialize(counts.Result.Span, BlobJson.Default.BlobCounts));
    }

    // Twelve commands have added 1, each with a key. The first are in a snapshot or a checkpoint, and five in the archive.
    [Theory]
    [InlineData("keys", Engines.Builtin)]
    [InlineData("keys", Engines.DotNext)]
    [InlineData("keys-on-disk", Engines.Builtin)]
    [InlineData("keys-on-disk", Engines.DotNext)]
    public async Task Stored_idempotency_keys_get_their_first_results(string origin, string engine)
    {
        _stateMachine = () => origin is "keys" ? new SumMachine() : new FileSum();
        await Archives.ExtractStoredAsync($"{origin}-{engine}.tar.gz", _directory.Path);
        await InProcess.EndAsync(0, _directory.Path, null, "storage", "verify", "--data-dir", "s1");
        await StartAsync(engine, servers: 1);

        Assert.Equal([12, 11, 5, 1, 13], await RepeatAsync(12, 11, 5, 1, 99));

        (string inspected, _) =
            await InProcess.EndAsync(0, _directory.Path, null, "operator", "snapshot", "inspect", "backup.snap");
        Assert.Matches("IdempotencyKey +5 ", inspected);
        await using FileStream archive = File.OpenRead(Path.Combine(_directory.Path, "backup.snap"));
        await new RaftClient(_servers[0]).RestoreAsync(archive).DefaultTimeout();
        Assert.Equal([5, 1, 6], await RepeatAsync(5, 1, 12));

        async Task<List<long>> RepeatAsync(params int[] keys)
        {
            List<long> sums = [];
            foreach (int key in keys)
            {
                ProposeRequest request = SumMachine.Add(1) with { Key = new($"key {key}") };
                sums.Add(SumMachine.SumOf(await TestBed.ReplyAsync<CommandReply>(_servers[0], request)));
            }

            return sums;
        }
    }

    // The snapshots and the logs have skips of Add(13), each followed by Add(1). While s3 was down, the others have promised not
    // to complete one more. They keep that promise with a build that would apply it.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Stored_skips_and_promises_hold(string engine)
    {
        int started = 0;
        _stateMachine = () => new SumMachine(failsAt: started++ == 2 ? 13 : null);

        await StartAsync($"failed-commands-{engine}", engine);

        QueryReply[] sums = await Task.WhenAll(
            _servers.Select(static server => TestBed.ReplyAsync<QueryReply>(server, new QueryRequest("sum"u8.ToArray()))));
        Assert.Equal([70, 70, 70], sums.Select(SumMachine.SumOf));
    }

    // Add(13) was skipped, and Add(1) applied. The log of s1 ends with another Add(13), which is not committed, and the record of
    // a graceful stop before it. Only s1 can lead the first two servers, so it commits that command.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_stored_graceful_stop_lets_its_server_agree_to_a_skip(string engine)
    {
        _stateMachine = static () => new SumMachine(failsAt: 13);
        _cluster.Engine = engine;
        await Archives.ExtractStoredAsync($"graceful-stop-{engine}.tar.gz", _directory.Path);
        await InProcess.EndAsync(0, _directory.Path, null, "storage", "verify", "--data-dir", "s1");
        ServerHost[] first = await Task.WhenAll(StartServerAsync(0), StartServerAsync(1));
        LogIndex failing = new(engine is Engines.Builtin ? 7ul : 8);
        await Wait.UntilAsync(() => first[0].Status.Commit >= failing);

        _servers = [.. first, await StartServerAsync(2)];

        long[] sums = await Task.WhenAll(_servers.Select(static server => TestBed.SumAsync(server)));
        Assert.Equal([1, 1, 1], sums);
    }

    // The log has an acquisition that keeps the items, and a holder's write with lock-cas, which need version 2.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Stored_acquisitions_keep_the_items(string engine)
    {
        await Archives.ExtractStoredAsync($"variables-2-{engine}.tar.gz", _directory.Path);
        await StartAsync(engine, servers: 1);
        await using ApiServer api = await ApiServer.StartAsync(_servers[0]);

        Assert.Contains("""Items":{"a":"kept"}""", (await api.SendAsync("GET", "/v1/var/kept")).Text, StringComparison.Ordinal);
        Assert.Contains("""Items":{"a":"new"}""", (await api.SendAsync("GET", "/v1/var/held")).Text, StringComparison.Ordinal);
    }

    // The JSON file beside each archive records what that release had stored.
    [Theory]
    [InlineData("release-0.2.0", Engines.Builtin)]
    [InlineData("release-0.2.0", Engines.DotNext)]
    [InlineData("release-0.3.0", Engines.Builtin)]
    [InlineData("release-0.3.0", Engines.DotNext)]
    [InlineData("release-0.4.0", Engines.Builtin)]
    [InlineData("release-0.4.0", Engines.DotNext)]
    [InlineData("release-0.5.0", Engines.Builtin)]
    [InlineData("release-0.5.0", Engines.DotNext)]
    [InlineData("release-0.6.0", Engines.Builtin)]
    [InlineData("release-0.6.0", Engines.DotNext)]
    [InlineData("release-0.7.0", Engines.Builtin)]
    [InlineData("release-0.7.0", Engines.DotNext)]
    [InlineData("release-0.8.0", Engines.Builtin)]
    [InlineData("release-0.8.0", Engines.DotNext)]
    [InlineData("release-0.9.0", Engines.Builtin)]
    [InlineData("release-0.10.0", Engines.Builtin)]
    [InlineData("release-0.9.0", Engines.DotNext)]
    [InlineData("release-0.10.0", Engines.DotNext)]
    [InlineData("release-0.11.0", Engines.Builtin)]
    [InlineData("release-0.11.0", Engines.DotNext)]
    [InlineData("release-0.12.0", Engines.Builtin)]
    [InlineData("release-0.12.0", Engines.DotNext)]
    [InlineData("release-0.13.0", Engines.Builtin)]
    [InlineData("release-0.13.0", Engines.DotNext)]
    [InlineData("format-2", Engines.DotNext)]
    [InlineData("one-log", Engines.DotNext)]
    public async Task Everything_that_a_release_stored_is_read_back(string origin, string engine)
    {
        string name = $"{origin}-{engine}";
        JsonNode expected = JsonNode.Parse(Archives.Stored(name + ".json"))!;
        string reader = $"{expected["reader"]}";
        await StartAsync(name, engine);
        await using ApiServer api = await ApiServer.StartAsync(_servers[0], options => options.Access.Enabled = true);

        Assert.Equal(Strings(expected["ids"]), _servers.Select(static server => server.Status.Id.Value).Order());
        AssertFields(expected["configuration"], await GetAsync(Settings, reader));
        Assert.Equal(Strings(expected["policies"]), Strings(await GetAsync("/v1/acl/policies"), "Name"));
        Assert.Equal(403, (await api.SendAsync("GET", "/v1/acl/tokens", null, ("X-Nomad-Token", reader))).Status);
        await RequireAsync("app/db", "app/large", "app/late");

        await RestoreAsync(api, await File.ReadAllBytesAsync(Path.Combine(_directory.Path, "backup.snap")));
        AssertFields(expected["backup"], await GetAsync(Settings, reader));
        await RequireAsync("app/db", "app/large");

        async Task RequireAsync(params string[] paths)
        {
            Assert.Equal([.. paths, "jobs/nightly"], Strings(await GetAsync("/v1/vars"), "Path"));
            Assert.Equal($"{expected["lock"]}", $"{(await GetAsync("/v1/var/jobs/nightly"))["Lock"]!["ID"]}");
            foreach (string path in paths)
            {
                JsonNode variable = await GetAsync($"/v1/var/{path}");
                if (variable["Items"]!["text"] is { } text)
                {
                    // Only the length of the large item is recorded.
                    variable["Items"]!["text"] = $"{text}".Count('x');
                }

                AssertFields(expected["variables"]![path], variable);
            }
        }

        async Task<JsonNode> GetAsync(string path, string token = Manager)
        {
            Reply reply = await api.SendAsync("GET", path, null, ("X-Nomad-Token", token));
            Assert.True(reply.Status == 200, reply.Text);
            return JsonNode.Parse(reply.Text)!;
        }
    }

    [Theory]
    [InlineData("release-0.1.0", Engines.Builtin)]
    [InlineData("release-0.3.0-builtin", Engines.Builtin)]
    [InlineData("release-0.4.0-builtin", Engines.Builtin)]
    [InlineData("release-0.5.0-builtin", Engines.Builtin)]
    [InlineData("release-0.6.0-builtin", Engines.Builtin)]
    [InlineData("release-0.7.0-builtin", Engines.Builtin)]
    [InlineData("release-0.8.0-builtin", Engines.Builtin)]
    [InlineData("release-0.9.0-builtin", Engines.Builtin)]
    [InlineData("release-0.10.0-builtin", Engines.Builtin)]
    [InlineData("release-0.11.0-builtin", Engines.Builtin)]
    [InlineData("release-0.12.0-builtin", Engines.Builtin)]
    [InlineData("release-0.13.0-builtin", Engines.Builtin)]
    [InlineData("release-0.14.0-builtin", Engines.Builtin)]
    [InlineData("access-dotnext", Engines.DotNext)]
    [InlineData("variables-dotnext", Engines.DotNext)]
    [InlineData("release-0.2.0-dotnext", Engines.DotNext)]
    [InlineData("release-0.3.0-dotnext", Engines.DotNext)]
    [InlineData("release-0.4.0-dotnext", Engines.DotNext)]
    [InlineData("release-0.5.0-dotnext", Engines.DotNext)]
    [InlineData("release-0.6.0-dotnext", Engines.DotNext)]
    [InlineData("release-0.7.0-dotnext", Engines.DotNext)]
    [InlineData("release-0.8.0-dotnext", Engines.DotNext)]
    [InlineData("release-0.9.0-dotnext", Engines.DotNext)]
    [InlineData("release-0.10.0-dotnext", Engines.DotNext)]
    [InlineData("release-0.11.0-dotnext", Engines.DotNext)]
    [InlineData("release-0.12.0-dotnext", Engines.DotNext)]
    [InlineData("release-0.13.0-dotnext", Engines.DotNext)]
    [InlineData("release-0.14.0-dotnext", Engines.DotNext)]
    [InlineData("format-2-dotnext", Engines.DotNext)]
    [InlineData("one-log-dotnext", Engines.DotNext)]
    [Slow]
    public async Task One_server_of_an_earlier_release_is_inspected_and_recovered(string name, string engine)
    {
        await Archives.ExtractStoredAsync(name + ".tar.gz", _directory.Path);
        string before = StoredDirectory.Fingerprint(_directory.Path);
        await RunAsync("verify", "s2");
        await RunAsync("verify", "s3");
        JsonNode log = JsonNode.Parse(await RunAsync("inspect", "s1", "--json"))!;
        Assert.Equal(_addresses, Strings(log["Configuration"]!["Servers"], "Address").Order(StringComparer.Ordinal));
        Assert.Equal(before, StoredDirectory.Fingerprint(_directory.Path));

        await RunAsync("recover", "s1", "--peers", "s1", "--yes");

        AutopilotConfigReply stored = await StartAsync(engine, servers: 1);
        JsonNode shown = log["AutopilotIfAllApplied"]!;
        Assert.Equal(
            ((ulong)shown["MaxTrailingLogs"]!, (ulong)shown["ModifyIndex"]!),
            (stored.Config.MaxTrailingLogs, stored.ModifyIndex.Value));
        Assert.Equal($"{log["Server"]}", Assert.Single(_servers[0].Status.Configuration.Servers.ToArray()).Id.Value);

        async Task<string> RunAsync(string command, string server, params string[] more) =>
            (await InProcess.EndAsync(0, _directory.Path, null, ["storage", command, "--data-dir", server, .. more])).Out;
    }

    // After the save, the token "deleted" was deleted, and "newer" and "caller" were created. The latter restored the archive.
    [Theory]
    [InlineData("log", Engines.Builtin)]
    [InlineData("log", Engines.DotNext)]
    [InlineData("snapshot", Engines.Builtin)]
    [InlineData("snapshot", Engines.DotNext)]
    public async Task A_stored_restore_keeps_its_revocations(string place, string engine)
    {
        await Archives.ExtractStoredAsync($"own-restore-{place}-{engine}.tar.gz", _directory.Path);
        await StartAsync(engine, servers: 1);
        await using ApiServer api = await ApiServer.StartAsync(_servers[0], options => options.Access.Enabled = true);
        Assert.Equal(["Bootstrap Token", "caller", "kept"], await TokenNamesAsync());

        await using FileStream archive = File.OpenRead(Path.Combine(_directory.Path, "backup.snap"));
        await new RaftClient(_servers[0]).RestoreAsync(archive).DefaultTimeout();

        Assert.Equal(["Bootstrap Token", "kept"], await TokenNamesAsync());

        async Task<IEnumerable<string>> TokenNamesAsync()
        {
            Reply tokens = await api.SendAsync("GET", "/v1/acl/tokens", null, ("X-Nomad-Token", Manager));
            return Strings(JsonNode.Parse(tokens.Text), "Name").Order(StringComparer.Ordinal);
        }
    }

    // Release 0.14.0 has recovered s1 with s2 in its --peers, and neither has started since.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Two_survivors_of_a_stored_recovery_continue(string engine)
    {
        await Archives.ExtractStoredAsync($"two-survivors-{engine}.tar.gz", _directory.Path);
        await StartAsync(engine, servers: 2);
        await using ApiServer api = await ApiServer.StartAsync(_servers[1]);

        Assert.Equal(["app/db", "app/large", "app/late", "jobs/nightly"], await PathsAsync(api));
    }

    private static IEnumerable<string> Strings(JsonNode? array, string? field = null) =>
        array!.AsArray().Select(item => $"{(field is null ? item : item![field])}");

    private static void AssertFields(JsonNode? expected, JsonNode actual) => AssertEach(
        expected!.AsObject(),
        field => Assert.True(JsonNode.DeepEquals(field.Value, actual[field.Key]), $"{field.Key} is {actual[field.Key]}"));

    private static async Task<string[]> PathsAsync(ApiServer api) =>
    [
        .. JsonElement.Parse((await api.SendAsync("GET", "/v1/vars")).Text).EnumerateArray()
            .Select(static variable => variable.GetProperty("Path").GetString()!),
    ];

    private static async Task RequireVariablesAsync(ApiServer api, ulong index, params string[] paths)
    {
        Assert.Equal(paths, await PathsAsync(api));
        JsonElement found = JsonElement.Parse((await api.SendAsync("GET", "/v1/var/app/db")).Text);
        Assert.Equal("hünter2", found.GetProperty("Items").GetProperty("password").GetString());
        Assert.Equal(index, found.GetProperty("ModifyIndex").GetUInt64());
        Assert.Equal(409, (await api.SendAsync("PUT", "/v1/var/locks/job?lock-acquire", "{}")).Status);
        Reply renewed = await api.SendAsync("PUT", "/v1/var/locks/job?lock-renew", """{"Lock":{"ID":"stored-lock"}}""");
        Assert.Contains("\"TTL\":\"24h0m0s\"", renewed.Text, StringComparison.Ordinal);
    }

    private static async Task RestoreAsync(ApiServer api, byte[] archive, bool dropsTokens = false)
    {
        using HttpRequestMessage request = new(HttpMethod.Put, "/v1/operator/snapshot")
        {
            Headers = { { "X-Nomad-Token", Manager } },
            Content = new ByteArrayContent(archive),
        };
        Reply reply = await api.SendAsync(request);
        Assert.Equal(200, reply.Status);
        Assert.Equal(dropsTokens, reply.Text.Length > 0);
    }

    private static async Task RequireAccessAsync(ApiServer api, string reader, int trailingLogs)
    {
        Reply policies = await api.SendAsync("GET", "/v1/acl/policies", null, ("X-Nomad-Token", Manager));
        Assert.Equal(
            ["board", "twice"],
            JsonElement.Parse(policies.Text).EnumerateArray().Select(static policy => policy.GetProperty("Name").GetString()));
        Reply settings = await api.SendAsync("GET", Settings, null, ("X-Nomad-Token", reader));
        Assert.Contains($"\"MaxTrailingLogs\":{trailingLogs}", settings.Text, StringComparison.Ordinal);
        Assert.Equal(403, (await api.SendAsync("GET", "/v1/acl/tokens", null, ("X-Nomad-Token", reader))).Status);
        Assert.Equal(403, (await api.SendAsync("GET", Settings)).Status);
    }

    // Returns the settings, when the cluster is stable.
    private async Task<AutopilotConfigReply> StartAsync(string name, string engine)
    {
        await Archives.ExtractStoredAsync(name + ".tar.gz", _directory.Path);
        return await StartAsync(engine, servers: 3);
    }

    private async Task<AutopilotConfigReply> StartAsync(string engine, int servers)
    {
        _cluster.Engine = engine;
        _servers = await Task.WhenAll(Enumerable.Range(0, servers).Select(StartServerAsync));
        await _servers.StabilizeAsync();
        return await TestBed.ReplyAsync<AutopilotConfigReply>(_servers[0], new GetAutopilotConfigRequest(Stale: false));
    }

    private Task<ServerHost> StartServerAsync(int number) =>
        _cluster.StartAsync($"s{number + 1}", _addresses[number], static options =>
        {
            for (int i = 0; i < _addresses.Length; i++)
            {
                options.Peers.Add(new($"s{i + 1}", new(_addresses[i])));
            }
        });
}
