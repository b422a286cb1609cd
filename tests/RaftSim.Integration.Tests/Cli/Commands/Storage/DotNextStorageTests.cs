using System.Text.Json.Nodes;
using RaftSim.Autopilot;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests what is particular to <c>raftsim storage</c> with <c>dotnext</c>, on a stopped cluster of three.</summary>
public sealed class DotNextStorageTests : IAsyncLifetime, IDisposable
{
    private static readonly string[] _addresses = ["127.0.0.1:24101", "127.0.0.1:24111", "127.0.0.1:24121"];

    private readonly TempDirectory _directory = new();
    private readonly LoopbackHub _hub = new();
    private ServerHost[] _servers = [];
    private JsonNode _before = null!;

    private string Data => Path.Combine(_directory.Path, "s1");

    private LegacyFiles Files => new(Data);

    private long Last => (long)_before["LastIndex"]!;

    public async Task InitializeAsync()
    {
        await Archives.ExtractStoredAsync("release-0.3.0-dotnext.tar.gz", _directory.Path);
        _before = await InspectAsync();
    }

    public Task DisposeAsync() => Task.WhenAll(_servers.Select(static server => server.StopAsync()));

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task The_JSON_has_the_fields_of_the_built_in_engine()
    {
        await Archives.ExtractStoredAsync("release-0.3.0-builtin.tar.gz", Directory.CreateDirectory(At("builtin")).FullName);
        (string builtin, _) = await InProcess.EndAsync(0, Data, null, "storage", "inspect", "--json", "--data-dir", "builtin/s1");

        Assert.Equal(FieldsOf(JsonNode.Parse(builtin), ""), FieldsOf(_before, ""));

        static IEnumerable<string> FieldsOf(JsonNode? node, string path) => node switch
        {
            JsonObject fields => fields.SelectMany(field => FieldsOf(field.Value, $"{path}.{field.Key}")),
            JsonArray items => items.Take(1).SelectMany(item => FieldsOf(item, $"{path}[]")),
            _ => [path],
        };
    }

    [Fact]
    public async Task A_recovery_raises_the_term_and_the_version_of_the_members()
    {
        string text = await RecoverAsync(_addresses[0]);

        Assert.Contains($"Its log ends at entry {Last}, its term is {_before["Term"]}.\n", text, StringComparison.Ordinal);
        Assert.Contains("3. A server that is removed must never be started with its old", text, StringComparison.Ordinal);
        Assert.Contains($"Done: entry {Last + 3} of term ", text, StringComparison.Ordinal);
        Assert.StartsWith("note: fencing", Assert.Single(text.Split('\n'), IsNote), StringComparison.Ordinal);
        JsonNode after = await InspectAsync("--entries", $"{Last + 2}..{Last + 9}");
        Assert.InRange((long)after["Term"]! - (long)_before["Term"]!, 1 << 20, 2 << 20);
        Assert.Equal(($"{after["Term"]}", $"{after["Server"]}"), ($"{after["LastTerm"]}", $"{after["Vote"]}"));
        Assert.Equal(
            ["noop ", $"configuration {_addresses[0]} voter"],
            after["Entries"]!.AsArray().Select(static entry => $"{entry!["Kind"]} {entry["What"]}"));
        RequireMembers(Last + 2, _addresses[0]);
        Assert.EndsWith("there is nothing to recover", await RefuseAsync(_addresses[0]), StringComparison.Ordinal);

        static bool IsNote(string line) => line.StartsWith("note:", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_the_confirmation_nothing_changes()
    {
        string before = StoredDirectory.Fingerprint(Data);

        (string text, string error) = await InProcess.EndAsync(
            1, Data, static terminal => terminal with { In = new StringReader("yes\n") },
            "storage", "recover", "--data-dir", Data, "--peers", _addresses[0]);

        Assert.Contains("Risks:", text, StringComparison.Ordinal);
        Assert.Equal($"error: the answer is not {_before["Server"]}: nothing was changed\n", error);
        Assert.Equal(before, StoredDirectory.Fingerprint(Data));
    }

    // Release 0.5.0 wrote the term, each of the two entries, and the members one after another.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_recovery_that_was_interrupted_in_an_earlier_release_is_completed(int durableEntries)
    {
        _directory.Copy("s1", "old");
        await RecoverAsync(_addresses[0]);
        LegacyFiles files = Files;
        LogEntry[] entries = [.. files.Read().Reading.State.Entries.TakeLast(2)];
        Directory.Delete(Data, recursive: true);
        _directory.Copy("old", "s1");
        long term = (long)entries[0].Term.Value;
        files.SetTerm(term);
        files.WriteEntries(Last + 1, Last + 1, term, entries[0]);
        files.WriteEntries(Last + 2, Last + 2, term, entries[1]);
        files.SetCheckpoint(Last, Last + durableEntries);

        Assert.DoesNotContain("is the only voter", await RecoverAsync(_addresses[0]), StringComparison.Ordinal);

        RequireMembers(Last + durableEntries + 2, _addresses[0]);
        await RequireClusterAsync(_addresses[0]);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(100_001)]
    public async Task Members_that_are_newer_than_the_log_are_replaced(int beyondLog)
    {
        SaveMembers("s1", Last + beyondLog, _addresses);

        await RecoverAsync(_addresses[0]);

        RequireMembers(Last + beyondLog + 1, _addresses[0]);
        await RequireClusterAsync(_addresses[0]);
    }

    // The log is copied from its first page on, because the snapshot is hidden meanwhile. With another term it replaces that log.
    [Theory]
    [InlineData(false, 147)]
    [InlineData(true, 120)]
    public async Task A_log_that_begins_before_its_snapshot_is_recovered(bool isReplaced, long last)
    {
        string snapshot = Assert.Single(Directory.GetFiles(At("server"), "*.snap"));
        File.Move(snapshot, At("hidden"));
        Directory.CreateDirectory(At("state"));
        Files.SetCheckpoint(100, Last);
        Files.Migrate();
        Directory.Delete(At("state"));
        Assert.EndsWith("but there is no snapshot", await RefuseAsync(_addresses[0]), StringComparison.Ordinal);
        File.Move(At("hidden"), snapshot);
        if (isReplaced)
        {
            Files.RaiseSnapshotTerm();
        }

        _before = await InspectAsync();
        await RecoverAsync(_addresses[0]);

        Assert.Equal((120, last + 3), CommitAndLast());
        await RequireClusterAsync(_addresses[0]);
    }

    [Fact]
    public async Task Corruption_of_a_migrated_log_is_reported_with_file_and_offset()
    {
        Files.Migrate();
        StoredDirectory.Flip(At("server"), StoredDirectory.First, 3_000);

        Assert.Matches($@": server/{StoredDirectory.First}, offset \d+: .* was synced$", await RefuseAsync(_addresses[0]));
    }

    [Fact]
    public async Task A_survivor_moves_to_another_address()
    {
        await RecoverAsync("127.0.0.1:24131");

        RequireMembers(Last + 1, _addresses[0]);
        await RequireClusterAsync("127.0.0.1:24131");
    }

    // DotNext would never let it campaign otherwise.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_members_are_committed_for_a_server_that_is_no_voter(bool isProvisional)
    {
        SaveMembers("s1", isProvisional ? MemberStore.Provisional : Last, isProvisional ? _addresses[..1] : _addresses[1..]);

        Assert.DoesNotContain("is the only voter", await RecoverAsync(_addresses[0]), StringComparison.Ordinal);

        Assert.Equal((Last + 2, Last + 3), CommitAndLast());
        await RequireClusterAsync(_addresses[0]);
    }

    [Fact]
    public async Task A_further_server_is_refused() =>
        Assert.EndsWith(DataRemedies.ForSeveralSurvivors, await RefuseAsync(_addresses[..2]), StringComparison.Ordinal);

    // The others have the members from before the promotion of s1, or members from an entry beyond its log, with or without s1.
    [Theory]
    [InlineData(2, 0, false)]
    [InlineData(3, 0, false)]
    [InlineData(2, 100, false)]
    [InlineData(3, 100, false)]
    [InlineData(2, 100, true)]
    [InlineData(3, 100, true)]
    [Slow]
    public async Task Survivors_of_an_earlier_release_with_other_members_elect_the_recovered_server(
        int survivors, int beyondLog, bool knowsRecovered)
    {
        string[] lost = ["127.0.0.1:24131", "127.0.0.1:24141", "127.0.0.1:24151", "127.0.0.1:24161"];
        SaveMembers("s1", Last, [.. _addresses, .. lost]);
        SaveMembers("s2", Last + beyondLog, [.. _addresses[(knowsRecovered ? 0 : 1)..], .. lost]);
        SaveMembers("s3", Last + beyondLog, [.. _addresses[(knowsRecovered ? 0 : 1)..], .. lost]);

        SeveralSurvivors.Recover(Data, _addresses[..survivors]);

        await RequireClusterAsync(_addresses[..survivors]);

        // Members become durable with the next batch, and a server that stops does not wait for that.
        await Wait.UntilAsync(
            () => _servers[0].RequestAsync(new SetAutopilotConfigRequest(AutopilotConfig.Default, null)),
            static reply => reply is SetAutopilotConfigReply { Applied: true });
        await _servers.StabilizeAsync();
        await DisposeAsync();

        // The raise of the indexes precedes members that are not committed offline.
        long version = survivors == 2 ? Last + 1 : Last + 2;
        for (int i = 0; i < survivors; i++)
        {
            EngineState state = new LegacyFiles(Path.Combine(_directory.Path, $"s{i + 1}")).Read().State;
            Assert.Equal((version, true), (state.MembersVersion, state.Members.HasExactly(_addresses[..survivors])));
        }
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public async Task Only_a_sole_member_needs_no_recovery(int members, bool expected)
    {
        SaveMembers("s1", Last, _addresses[..members]);

        string text = await RecoverAsync(_addresses[0]);

        Assert.Equal(expected, text.Contains("is the only voter", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("inspect")]
    [InlineData("verify")]
    [InlineData("recover --yes --peers s1")]
    public async Task What_a_server_would_refuse_is_reported_in_one_line(string command)
    {
        string log = At("dotnext", "log");
        string page = Path.Combine("metadata", $"{Last / StoredEntries.EntriesPerPage}");
        StoredDirectory.Flip(log, page, Last % StoredEntries.EntriesPerPage * 64);
        await RequireAsync(Data, $"--data-dir \"{Data}\": entry {Last} of the log in {log} is corrupt. ");

        File.Delete(At("dotnext", "members"));
        await RequireAsync(Data, $"--data-dir \"{Data}\": {At("dotnext")} is missing or corrupt. ");
        await RequireAsync(At("server"), $"--data-dir \"{At("server")}\": must be the whole data directory, {Data}");

        using FileDisk running = new(At("server"), _ => { });
        Assert.Equal(
            $"error: data directory {At("server")}: is in use by a running server; stop it first",
            await InProcess.FailAsync(Data, null, ["storage", .. command.Split(' '), "--data-dir", Data]));

        async Task RequireAsync(string directory, string problem)
        {
            string before = StoredDirectory.Fingerprint(Data);
            string line = await InProcess.FailAsync(Data, null, ["storage", .. command.Split(' '), "--data-dir", directory]);
            Assert.StartsWith("error: " + problem, line, StringComparison.Ordinal);
            Assert.Equal(before, StoredDirectory.Fingerprint(Data));
        }
    }

    [Fact]
    public async Task An_interrupted_replacement_is_noted_and_left_as_it_is()
    {
        Files.SetCheckpoint(Last, Last + 2);
        Files.SetReplacing(Last + 1);
        string before = StoredDirectory.Fingerprint(Data);

        (string text, _) = await InProcess.EndAsync(0, Data, null, "storage", "verify", "--data-dir", Data);

        Assert.StartsWith($"note: entries {Last + 1} to {Last + 2}: a crash interrupted", text, StringComparison.Ordinal);
        Assert.Equal(Last, (long)(await InspectAsync())["LastIndex"]!);
        Assert.Equal(before, StoredDirectory.Fingerprint(Data));
    }

    private string At(params string[] names) => Path.Combine([Data, .. names]);

    private async Task<JsonNode> InspectAsync(params string[] more) => JsonNode.Parse(
        (await InProcess.EndAsync(0, Data, null, ["storage", "inspect", "--json", "--data-dir", Data, .. more])).Out)!;

    private async Task<string> RecoverAsync(string address) => (await InProcess.EndAsync(
        0, Data, null, "storage", "recover", "--data-dir", Data, "--yes", "--peers", address)).Out;

    private async Task<string> RefuseAsync(params string[] peers)
    {
        string before = StoredDirectory.Fingerprint(Data);
        string line = await InProcess.FailAsync(
            Data, null, "storage", "recover", "--data-dir", Data, "--yes", "--peers", string.Join(',', peers));
        Assert.Equal(before, StoredDirectory.Fingerprint(Data));
        return line;
    }

    private void SaveMembers(string server, long version, string[] names) =>
        new LegacyFiles(Path.Combine(_directory.Path, server)).SetMembers(version, names);

    private (long Commit, long Last) CommitAndLast()
    {
        OfflineLog log = Files.Read();
        return (log.State.Commit, (long)log.Contents.Last.Index.Value);
    }

    private void RequireMembers(long version, string name)
    {
        EngineState state = Files.Read().State;
        Assert.Equal((version, name), (state.MembersVersion, Assert.Single(state.Members.Names)));
    }

    // Starts s1 and the servers after it at these addresses. They must be the only voters, and have the stored settings.
    private async Task RequireClusterAsync(params string[] addresses)
    {
        _servers = [.. addresses.Select((address, i) => Open($"s{i + 1}", new(address)))];
        await Task.WhenAll(_servers.Select(static server => server.StartAsync())).DefaultTimeout();
        await _servers.StabilizeAsync();
        AutopilotConfigReply settings =
            await TestBed.ReplyAsync<AutopilotConfigReply>(_servers[0], new GetAutopilotConfigRequest(Stale: false));
        Assert.Equal((ulong)_before["AutopilotIfAllApplied"]!["ModifyIndex"]!, settings.ModifyIndex.Value);
        Assert.Equal(
            addresses.Select(static address => $"{address} Voter"),
            _servers[0].Status.Configuration.Servers.ToArray().Select(static one => $"{one.Address} {one.Suffrage}")
                .Order(StringComparer.Ordinal));
    }

    private ServerHost Open(string name, ServerAddress address)
    {
        RaftServerOptions options = new()
        {
            Name = name,
            Address = address,
            DataFolder = Path.Combine(_directory.Path, name),
            Engine = new DotNextEngine(),
            Transport = received => _hub.Connect(address, received),
        };
        TestBed.Configure(options);
        return TestReport.Current.Add(new ServerHost(options, new VariableStore()));
    }
}
