using System.Text.Json.Nodes;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests what a migration makes of the directories of releases up to 0.5.0.</summary>
[Deterministic]
public sealed class LogMigrationTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly LegacyFiles _files;

    public LogMigrationTests() => _files = new(Data);

    private string Data => Path.Combine(_directory.Path, "s1");

    public void Dispose() => _directory.Dispose();

    // The expected values are those that `storage inspect` of release 0.5.0 shows.
    [Theory]
    [InlineData("access", 1, "f31f4c96", 121, 141, 6)]
    [InlineData("variables", 3, "4a68334e", 31, 41, 5)]
    [InlineData("state-on-disk", 1, "c5d1f538", 31, 36, 3)]
    [InlineData("release-0.2.0", 3, "6e7fb7a5", 121, 150, 5)]
    [InlineData("release-0.3.0", 1, "b58f00a5", 121, 147, 3)]
    [InlineData("release-0.4.0", 1, "28fec61a", 121, 146, 3)]
    [InlineData("format-2", 3, "28fec61a", 121, 156, 3)]
    [InlineData("release-0.5.0", 1, "f689872f", 121, 145, 3)]
    public async Task Term_vote_members_and_uncommitted_entries_are_kept(
        string name, ulong term, string vote, int first, int last, long version)
    {
        await ExtractAsync(name);
        _files.SetCheckpoint(last - 3, last);
        StoredEntries old = new(_files.Log);
        string[] entries = [.. Enumerable.Range(first, last - first + 1).Select(index => Describe(old.Read(index)))];
        EngineState before = _files.Read().State;

        OfflineLog log = Migrate();

        RecoveredState state = log.Reading.State;
        Assert.Equal((term, vote), (state.HardState.Term.Value, state.HardState.Vote.ToString().Split('-')[0]));
        Assert.Equal(entries, state.Entries.Select(Describe));
        Assert.Equal((last - 3, version), (log.State.Commit, log.State.MembersVersion));
        Assert.True(log.State.Members.HasExactly(log.Latest.Names));
        Assert.Equal(before.InitialConfiguration.ToArray(), log.State.InitialConfiguration.ToArray());
    }

    [Fact]
    public async Task An_interrupted_replacement_is_left_out()
    {
        await ExtractAsync("release-0.5.0");
        _files.SetCheckpoint(140, 145);
        _files.SetReplacing(143);

        Assert.Equal(new(142), Migrate().Contents.Last.Index);
    }

    [Fact]
    public async Task A_snapshot_of_a_later_term_raises_the_term_and_drops_the_stale_tail()
    {
        await ExtractAsync("release-0.5.0");
        _files.RaiseSnapshotTerm();
        _files.SetCheckpoint(100, 145);
        _files.SetReplacing(0);

        OfflineLog log = Migrate();

        Assert.Equal(new(new(5), default), log.Reading.State.HardState);
        Assert.Equal(new(new(120), new(5)), log.Reading.State.LogStart);
        Assert.Equal((0, 120), (log.Reading.State.Entries.Count, log.State.Commit));
    }

    [Theory]
    [InlineData(1, MemberStore.Initial, 0)]
    [InlineData(2, MemberStore.Provisional, 0)]
    [InlineData(2, MemberStore.Initial, 7)]
    public void A_log_without_entries_keeps_its_term_and_members(ulong bootstrapState, long version, long term)
    {
        LogEntry initial = Bootstrap(bootstrapState);
        CreateFiles(version, term);

        OfflineLog log = Migrate();

        Assert.Equal(new(new((ulong)term), default), log.Reading.State.HardState);
        Assert.Equal((default, version), (log.Contents.Last, log.State.MembersVersion));
        Assert.Equal(initial.Payload.ToArray(), log.State.InitialConfiguration.ToArray());
    }

    [Fact]
    public async Task Files_that_were_never_used_are_deleted_and_the_bootstrap_stays()
    {
        Bootstrap(NodeBootstrap.StateJoined);
        _files.SetCheckpoint(0, 0);
        string before = StoredDirectory.Fingerprint(Path.Combine(Data, "server"));

        Assert.Equal(2, Migrate().Latest.Servers.Count);

        Assert.Equal(before, StoredDirectory.Fingerprint(Path.Combine(Data, "server")));
        await RunAsync("recover", "--yes", "--peers", "10.0.0.1:1");
        Assert.Equal((3, 2), (_files.Read().Commit, _files.Read().State.MembersVersion));
    }

    // The tools reread a long log from its first frame, which has another entry 1 of term 1.
    [Fact]
    public async Task A_long_log_is_copied_in_batches_and_replaces_the_entry_of_the_bootstrap()
    {
        Bootstrap(NodeBootstrap.StateJoined + 1);
        CreateFiles(MemberStore.Initial, term: 1);
        _files.WriteEntries(1, 500, term: 1, StoredDirectory.User(1, 1));
        _files.SetCheckpoint(500, 500);

        OfflineLog log = Migrate();

        // The bootstrap, the start and ten batches of 1 MiB, each with its sync mark.
        Assert.Equal((24UL, 500, 0), (log.Reading.Frames, log.Contents.UserCommands, log.Contents.Configurations));
        JsonNode shown = JsonNode.Parse(await RunAsync("inspect", "--json", "--entries", "1..1"))!;
        Assert.Equal("command", $"{shown["Entries"]![0]!["Kind"]}");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Every_step_of_the_deletion_is_completed(bool isReversed)
    {
        await ExtractAsync("release-0.5.0");
        _directory.Copy("s1/dotnext", "old");
        string[] paths =
        [
            .. Directory.GetFiles(_files.Root, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal),
        ];
        if (isReversed)
        {
            Array.Reverse(paths);
        }

        paths = [.. paths, Path.Combine(_files.Log, "data"), Path.Combine(_files.Log, "metadata"), _files.Log];
        Migrate();
        string expected = await RunAsync("inspect", "--entries", "1..999");
        for (int deleted = 0; deleted <= paths.Length; deleted++)
        {
            _directory.Copy("old", "s1/dotnext");
            Array.ForEach(Array.FindAll(paths[..deleted], File.Exists), File.Delete);
            Array.ForEach(Array.FindAll(paths[..deleted], Directory.Exists), Directory.Delete);
            Assert.StartsWith("note: the migration of dotnext/ was", await RunAsync("verify"), StringComparison.Ordinal);

            Migrate();

            Assert.Equal(expected, await RunAsync("inspect", "--entries", "1..999"));
        }
    }

    internal static string Describe(LogEntry entry) =>
        $"{entry.Index} {entry.Term} {entry.Kind} {Convert.ToHexString(entry.Payload.Span)}";

    private Task ExtractAsync(string name) => Archives.ExtractStoredAsync($"{name}-dotnext.tar.gz", _directory.Path);

    private async Task<string> RunAsync(params string[] args) =>
        (await InProcess.EndAsync(0, Data, null, ["storage", .. args, "--data-dir", Data])).Out;

    private OfflineLog Migrate()
    {
        _files.Migrate();
        Assert.False(Directory.Exists(_files.Root));
        return _files.Read();
    }

    private LogEntry Bootstrap(ulong state)
    {
        LogEntry initial = StoredDirectory.Configuration(1, StoredDirectory.Server(1), StoredDirectory.Server(2));
        EngineMarker.Claim(Data, Engines.DotNext);
        StoredDirectory.Write(
            Path.Combine(Data, "server"),
            [new(1, new ClusterId(7, 8), new HardState(new(state), default), null, StoredDirectory.Slices(initial))]);
        return initial;
    }

    private void CreateFiles(long version, long term)
    {
        Directory.CreateDirectory(Path.Combine(_files.Log, StoredEntries.Metadata));
        Directory.CreateDirectory(Path.Combine(_files.Log, StoredEntries.Data));
        _files.SetMembers(version, "10.0.0.1:1", "10.0.0.2:1");
        _files.SetTerm(term);
        _files.SetCheckpoint(0, 0);
    }
}
