using System.Collections.Concurrent;
using System.Text;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.DotNext;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests state machines that keep their state on disk, with real threads and files.</summary>
public sealed class StateOnDiskTests : IAsyncLifetime, IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly ConcurrentDictionary<string, FileSum> _machines = new(StringComparer.Ordinal);
    private Func<string, bool> _isInMemory = static _ => false;
    private Action<FileSum> _prepare = static _ => { };
    private Action<RaftServerOptions> _configure = static _ => { };
    private LocalCluster _cluster = null!;

    private FileSum Machine => _machines["s1"];

    private int Captures => _machines.Values.Sum(static machine => machine.Captures);

    private string StateFile => Path.Combine(_directory.Path, "s1", "state", FileSum.FileName);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _cluster.DisposeAsync().AsTask();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task A_restart_applies_only_what_follows(string engine)
    {
        LocalServer server = await StartAsync(engine);
        LogIndex session = Assert.IsType<SessionReply>(await AskAsync(server, new OpenSessionRequest(Duration.Seconds(600))))
            .Session;
        ProposeRequest once = SumMachine.Add(100) with { Session = new SessionNumber(session, 1, 1) };
        await AskAsync(server, once);
        await AddAsync(server, times: 30);
        await Wait.UntilAsync(() => server.Status.Snapshot.Index.Value >= 10);
        await server.StopAsync().DefaultTimeout();
        Assert.Equal((true, 0), (Machine.IsDisposed, Machine.Captures));

        _prepare = static machine => machine.Lags = true;
        await StartAgainAsync(server);
        Assert.Equal(100, SumMachine.SumOf(await AskAsync(server, once)));
        LogIndex unsaved = await AddAsync(server, times: 1);
        Assert.Equal([unsaved], Machine.Applied);

        await server.KillAsync().DefaultTimeout();
        await StartAgainAsync(server);
        Assert.Equal(131, await TestBed.SumAsync(server));
        Assert.Equal([unsaved], Machine.Applied);
        Assert.Empty(Machine.Restores);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_log_is_kept_until_the_state_is_durable(string engine)
    {
        _prepare = static machine => machine.Lags = true;
        LocalServer server = await StartAsync(engine);
        LogIndex last = await AddAsync(server, times: 50);
        await Wait.UntilAsync(() => Machine.Persisted.Any(index => index >= last));
        Assert.Equal(LogIndex.Zero, server.Status.Snapshot.Index);

        await server.KillAsync().DefaultTimeout();
        _prepare = static _ => { };
        await StartAgainAsync(server);
        Assert.Equal(50, await TestBed.SumAsync(server));
        await Wait.UntilAsync(() => server.Status.Snapshot.Index.Value >= 10);
    }

    [Theory]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, false)]
    [Slow]
    public async Task A_snapshot_is_taken_when_a_follower_needs_one(string engine, bool isInMemory)
    {
        await StartAsync(engine, servers: 3);
        (LocalServer leader, LocalServer[] others) = await _cluster.StabilizeAsync();
        LocalServer away = others[0];
        await away.KillAsync().DefaultTimeout();
        _isInMemory = name => isInMemory && name == away.Name;
        LogIndex last = await TestBed.AddAsync(leader, times: 150);
        await Wait.UntilAsync(() => _cluster.Servers.All(server => server == away || server.Status.Snapshot.Index.Value >= 80));
        Assert.Equal(0, Captures);
        using LeaderHistory elections = new(_cluster);

        await away.StartAsync().DefaultTimeout();
        await Wait.UntilAsync(() => TestBed.SumAsync(away, stale: true), static sum => sum == 150);
        Assert.InRange(Captures, 1, elections.Leaders.Length);
        Assert.Equal(
            isInMemory ? [] : [(true, RestoreReason.Leader)],
            _machines[away.Name].Restores.Select(restore => (restore.Index >= last, restore.Reason)).Distinct());
        Assert.InRange(_machines[away.Name].Restores.Count, 0, Captures);
        await Wait.UntilAsync(() => _cluster.Servers.All(server => _isInMemory(server.Name) || HasOnlyStub(server)));
    }

    // A leader keeps the log after a snapshot while a follower loads it, so that it needs to take no second one.
    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_slow_follower_needs_only_one_snapshot(string engine)
    {
        await StartAsync(engine, servers: 3);
        (LocalServer leader, LocalServer[] others) = await _cluster.StabilizeAsync();
        LocalServer slow = others[0];
        await slow.KillAsync().DefaultTimeout();
        await TestBed.AddAsync(leader, times: 100);
        await Wait.UntilAsync(() => _cluster.Servers.All(server => server == slow || server.Status.Snapshot.Index.Value >= 60));
        using LeaderHistory elections = new(_cluster);

        using Gate load = new();
        _prepare = machine => machine.Restoring = load.Pass;
        await slow.StartAsync().DefaultTimeout();
        await load.WhenReachedAsync();
        LogIndex last = await TestBed.AddAsync(leader, times: 100);
        await Wait.UntilAsync(() => _machines[leader.Name].Persisted.Any(index => index >= last));
        load.Open();
        await Wait.UntilAsync(() => slow.Status.Applied >= last);
        Assert.InRange(Captures, 1, elections.Leaders.Length);
        Assert.Equal(200, await TestBed.SumAsync(slow, stale: true));
        Assert.True(Captures > 1 || _machines[slow.Name].Applied.Count == 100, "the rest has not come from the log");
    }

    // What a leader knows about the log of a former server at the same address does not keep it from taking a snapshot.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_follower_with_an_empty_directory_gets_the_state(string engine)
    {
        _configure = static options => options.InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = true };
        await TestBed.AddAsync(await StartAsync(engine, servers: 3), times: 30);
        (LocalServer leader, LocalServer[] others) = await _cluster.StabilizeAsync();
        await Wait.UntilAsync(() => leader.Status.Snapshot.Index > LogIndex.Zero);
        await others[0].KillAsync().DefaultTimeout();
        Directory.Delete(Path.Combine(_directory.Path, others[0].Name), recursive: true);

        await others[0].StartAsync().DefaultTimeout();

        await _cluster.StabilizeAsync();
        Assert.Equal(30, await TestBed.SumAsync(others[0], stale: true));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_stored_directory_opens(string engine)
    {
        await Archives.ExtractStoredAsync($"state-on-disk-{engine}.tar.gz", _directory.Path);
        await InProcess.EndAsync(0, _directory.Path, null, "storage", "verify", "--data-dir", "s1");
        LocalServer server = await StartAsync(engine);
        Assert.Equal(130, await TestBed.SumAsync(server));
        LogIndex session = new(engine == Engines.Builtin ? 3UL : 5UL);
        ProposeRequest repeated = SumMachine.Add(100) with { Session = new SessionNumber(session, 1, 1) };
        Assert.Equal(100, SumMachine.SumOf(await AskAsync(server, repeated)));
        Assert.Empty(Machine.Applied);
    }

    // An operator's restore is stored together with its checkpoint, so a crash right after it changes nothing. If the
    // commit fails, the next start repeats it. No backup is made in the middle, because it would store half a restore.
    [Theory]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.DotNext, false)]
    [InlineData(Engines.Builtin, true)]
    public async Task A_restore_survives_a_crash(string engine, bool fails)
    {
        LocalServer server = await StartAsync(engine);
        await AddAsync(server, times: 2);
        SavedPartReply saved = Assert.IsType<SavedPartReply>(await AskAsync(server, new SaveSnapshotRequest(Stale: false)));
        await AddAsync(server, times: 3);
        LogIndex restore = Assert.IsType<CommandReply>(
            await StepAsync(new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(saved.StateMachine))).Index;
        Assert.Equal(
            new ErrorReply(ServerErrorKind.Refused, "a state on disk cannot be saved during a restore"),
            await AskAsync(server, new SaveSnapshotRequest(Stale: false)));
        await StepAsync(new(RestoreVerb.Write, restore), saved.Content);
        await AddAsync(server, times: 30);
        LogIndex commit = Assert.IsType<CommandReply>(await StepAsync(new(RestoreVerb.Verify, restore, 1))).Index.Next;
        AssertEachIfAny(Machine.Persisted, index => Assert.True(index < restore));

        Machine.Lags = true;
        Machine.Fails = fails;
        Assert.Equal(fails, await StepAsync(new(RestoreVerb.Commit, restore, 1)) is ErrorReply);
        (LogIndex, RestoreReason)[] told = [(commit, RestoreReason.Operator)];
        Assert.Equal(fails ? [] : told, Machine.Restores);
        await server.KillAsync().DefaultTimeout();
        await StartAgainAsync(server);
        Assert.Equal(2, await TestBed.SumAsync(server));
        Assert.Equal(fails ? told : [], Machine.Restores);

        Task<ServerReply> StepAsync(RestoreStep step, ReadOnlyMemory<byte> payload = default) =>
            AskAsync(server, new RestoreSnapshotRequest(step, payload));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_state_moves_from_memory_to_disk(string engine)
    {
        _isInMemory = static _ => true;
        LocalServer server = await StartAsync(engine);
        await AddAsync(server, times: 30);
        await Wait.UntilAsync(() => server.Status.Snapshot.Index > LogIndex.Zero);
        await server.StopAsync().DefaultTimeout();

        _isInMemory = static _ => false;
        await StartAgainAsync(server);
        Assert.Equal(30, await TestBed.SumAsync(server));
        (LogIndex index, RestoreReason reason) = Assert.Single(Machine.Restores);
        Assert.Equal(RestoreReason.Start, reason);
        AssertEachIfAny(Machine.Applied, applied => Assert.True(applied > index));
        await Wait.UntilAsync(() => HasOnlyStub(server));
        await server.StopAsync().DefaultTimeout();

        _isInMemory = static _ => true;
        await RequireRefusalAsync(server, "is on disk, but this server has no IDiskStateMachine");
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task A_state_that_does_not_fit_the_log_is_refused(string engine)
    {
        LocalServer server = await StartAsync(engine);
        await AddAsync(server, times: 1);
        await PersistAsync(server);
        await server.StopAsync().DefaultTimeout();
        byte[] old = await File.ReadAllBytesAsync(StateFile);
        await StartAgainAsync(server);
        await AddAsync(server, times: 40);
        await Wait.UntilAsync(() => server.Status.Snapshot.Index.Value >= 20);
        await server.StopAsync().DefaultTimeout();
        byte[] good = await File.ReadAllBytesAsync(StateFile);

        File.Delete(StateFile);
        await RequireRefusalAsync(server, @"the state on disk must reach index \d+, but it is missing: put the state back");
        await File.WriteAllBytesAsync(StateFile, old);
        await RequireRefusalAsync(server, @"the state on disk must reach index \d+, but it ends at index \d+: ");
        await File.WriteAllBytesAsync(StateFile, good[..^1]);
        await RequireRefusalAsync(server, "cannot be opened: its checkpoint is corrupt: the checksum");
        await File.WriteAllBytesAsync(StateFile, good);
        await StartAgainAsync(server);
        Assert.Equal(41, await TestBed.SumAsync(server));

        await server.StopAsync().DefaultTimeout();
        Directory.Delete(Path.Combine(_directory.Path, "s1"), recursive: true);
        Directory.CreateDirectory(Path.GetDirectoryName(StateFile)!);
        await File.WriteAllBytesAsync(StateFile, good);
        await RequireRefusalAsync(server, "the state on disk belongs to another data directory");
    }

    [TheoryOn(Systems.Unix)]
    [ClassData(typeof(Engines))]
    public async Task No_write_is_acknowledged_after_the_directory_of_the_state_was_replaced(string engine)
    {
        LocalServer server = await StartAsync(engine);
        await AddAsync(server, times: 1);
        string state = Path.GetDirectoryName(StateFile)!;

        Directory.Move(state, state + ".old");
        Directory.CreateDirectory(state);

        Assert.IsType<ErrorReply>(await AskAsync(server, SumMachine.Add(1)));
    }

    // A state machine is woken after a restart, although no command follows its checkpoint.
    [Fact]
    public async Task A_state_on_disk_is_woken_after_a_restart()
    {
        LocalServer server = await StartAsync(Engines.Builtin);
        await AskAsync(server, SumMachine.Add(-3_600_000));
        await PersistAsync(server);
        await server.StopAsync().DefaultTimeout();

        // This brings the time of waking forward from an hour to the past.
        StoredDirectory.Overwrite(Path.GetDirectoryName(StateFile)!, FileSum.FileName, 0, BitConverter.GetBytes(-1L));
        await StartAgainAsync(server);
        await Wait.UntilAsync(() => TestBed.SumAsync(server), static sum => sum == 1);
    }

    [Fact]
    public async Task A_backup_waits_for_a_slow_copy()
    {
        using Gate copy = new();
        _prepare = machine => machine.Capturing = copy.Pass;
        _configure = static options =>
        {
            options.RequestTimeout = Duration.Seconds(1);
            options.RpcHoldTimeout = Duration.Seconds(1);
        };
        LocalServer server = await StartAsync(Engines.Builtin);
        await Wait.UntilAsync(() => server.Status.Applied > LogIndex.Zero);
        Task<ServerReply> saving = AskAsync(server, new SaveSnapshotRequest(Stale: true));
        Assert.IsType<ErrorReply>(await AskAsync(server, new QueryRequest(new byte[1], Stale: true)));
        copy.Open();
        Assert.IsType<SavedPartReply>(await saving);
    }

    [Fact]
    public async Task A_follower_waits_for_a_slow_copy()
    {
        using Gate copy = new();
        _prepare = machine => machine.Capturing = copy.Pass;
        _configure = static options =>
        {
            options.RequestTimeout = Duration.Seconds(1);
            options.RpcHoldTimeout = Duration.Seconds(1);
            options.ElectionTimeout = Duration.Seconds(60);
        };
        LocalServer leader = await StartAsync(Engines.Builtin, servers: 2);
        Task copying = copy.WhenReachedAsync();
        Task<ServerReply> saving = null!;

        // On a busy machine, the time may be up before the leader has confirmed the read.
        await Wait.UntilAsync(async () =>
        {
            saving = AskAsync(_cluster.Servers.First(server => server != leader), new SaveSnapshotRequest(Stale: false));
            return await Task.WhenAny(copying, saving) == copying;
        });
        await copying;

        for (int timeouts = 0; timeouts < 2; timeouts++)
        {
            Assert.IsType<ErrorReply>(await AskAsync(leader, new QueryRequest(new byte[1], Stale: true)));
        }

        copy.Open();
        Assert.IsType<SavedPartReply>(await saving);
    }

    [Fact]
    public async Task A_failure_to_persist_stops_the_server()
    {
        LocalServer server = await StartAsync(Engines.Builtin);
        await AddAsync(server, times: 1);
        Machine.Fails = true;
        await PersistAsync(server);
        await Wait.UntilAsync(() => !server.IsRunning);
        Assert.Matches(
            @"the state machine failed to store its state of index \d+: no space\. Fix the cause, and start the server again",
            server.Failure!.Message);
        Assert.Equal(0, Machine.Captures);
        await StartAgainAsync(server);
        Assert.Equal(1, await TestBed.SumAsync(server));
    }

    // The tools read a directory whose state is on disk, and a recovery finds the members that only the stub still has.
    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task The_survivor_of_two_is_recovered(string engine)
    {
        LocalServer survivor = await StartAsync(engine, servers: 2);
        await _cluster.StabilizeAsync();
        await TestBed.AddAsync(survivor, times: 100);
        await Wait.UntilAsync(() => survivor.Status.LogStart.Index.Value >= 60);
        await _cluster.StabilizeAsync();
        await Task.WhenAll(_cluster.Servers.Select(static server => server.KillAsync())).DefaultTimeout();

        string[] directory = ["--data-dir", survivor.Name];
        await InProcess.EndAsync(0, _directory.Path, null, ["storage", "inspect", .. directory]);
        Assert.Contains(
            "it is a stub, because the state machine keeps the state on disk",
            (await InProcess.EndAsync(0, _directory.Path, null, ["storage", "verify", .. directory])).Out,
            StringComparison.Ordinal);
        await InProcess.EndAsync(
            0, _directory.Path, null, ["storage", "recover", .. directory, "--peers", survivor.Address.Value, "--yes"]);
        await StartAgainAsync(survivor);
        Assert.Equal(100, await TestBed.SumAsync(survivor));
    }

    // Release 0.5.0 let DotNext delete the pages before the checkpoint, and could crash before it stored a stub. Entry 63 ends
    // a page, so only the checkpoint has its term. The stored state has the sum 130, and each later entry adds 1.
    [Theory]
    [InlineData(70, 80, false)]
    [InlineData(63, 80, false)]
    [InlineData(63, 63, false)]
    [InlineData(70, 80, true)]
    [InlineData(63, 63, true)]
    public async Task An_old_DotNext_log_that_begins_at_its_checkpoint_is_migrated(long checkpoint, long last, bool recovers)
    {
        await Archives.ExtractStoredAsync("state-on-disk-dotnext.tar.gz", _directory.Path);
        LegacyFiles files = new(Path.Combine(_directory.Path, "s1"));
        LogEntry add = new StoredEntries(files.Log).Read(36);
        files.WriteEntries(37, checkpoint, term: 1, add);
        files.WriteEntries(checkpoint + 1, last, term: 2, add);
        files.SetTerm(3);
        files.SetCheckpoint(checkpoint, last);
        files.SetMembers(3, recovers ? ["s1:1", "s2:1"] : ["s1:1"]);
        File.Delete(Path.Combine(files.Log, "metadata", "0"));
        byte[] state = await File.ReadAllBytesAsync(StateFile);
        LegacyFiles.EditHeader(state.AsSpan(sizeof(long), 72), offset: 48, checkpoint);
        await File.WriteAllBytesAsync(StateFile, state);

        files.Migrate();
        string[] command = recovers ? ["recover", "--peers", "s1", "--yes"] : ["verify"];
        (string text, _) = await InProcess.EndAsync(0, _directory.Path, null, ["storage", .. command, "--data-dir", "s1"]);

        Assert.Contains("note: entries 31 to 63 are only in the state on disk", text, StringComparison.Ordinal);
        LocalServer server = await StartAsync(Engines.DotNext);
        Assert.Equal(130 + last - checkpoint, await TestBed.SumAsync(server));
        await server.StopAsync().DefaultTimeout();
        Assert.Equal((0, false), (files.Read().Notes.Count, files.Read().Contents.IsLogReplaced));
        await StartAgainAsync(server);
        Assert.Equal(130 + last - checkpoint, await TestBed.SumAsync(server));
    }

    private static Task<ServerReply> AskAsync(LocalServer server, ServerRequest request) =>
        server.RequestAsync(request).DefaultTimeout();

    // Saving a snapshot persists the state first.
    private static Task<ServerReply> PersistAsync(LocalServer server) => AskAsync(server, new SaveSnapshotRequest(Stale: false));

    // Returns the index of the last command.
    private static async Task<LogIndex> AddAsync(LocalServer server, int times)
    {
        LogIndex last = LogIndex.Zero;
        for (int i = 0; i < times; i++)
        {
            last = Assert.IsType<CommandReply>(await AskAsync(server, SumMachine.Add(1))).Index;
        }

        return last;
    }

    private static async Task RequireRefusalAsync(LocalServer server, string pattern) => Assert.Matches(
        pattern, (await Assert.ThrowsAsync<ServerFailedException>(() => server.StartAsync().DefaultTimeout())).Message);

    private bool HasOnlyStub(LocalServer server) =>
        new DirectoryInfo(Path.Combine(_directory.Path, server.Name)).GetFiles("*.snap", SearchOption.AllDirectories)
            is [{ Exists: true } file] && file.Length < 512 + FileSum.StateBytes;

    // Returns the leader.
    private async Task<LocalServer> StartAsync(string engine, int servers = 1)
    {
        _cluster = await TestBed.StartAsync(servers, _directory.Path, new LoopbackHub(), MachineOf, Configure, engine);
        return await _cluster.WaitForLeaderAsync().DefaultTimeout();

        void Configure(RaftServerOptions options)
        {
            options.SnapshotEntries = 10;
            options.TrailingEntries = 2;
            options.SegmentBytes = 4_096;
            TestBed.KeepDeadServers(options);
            _configure(options);
        }
    }

    private async Task StartAgainAsync(LocalServer server)
    {
        await server.StartAsync().DefaultTimeout();
        await _cluster.WaitForLeaderAsync().DefaultTimeout();
    }

    private IStateMachine MachineOf(string name)
    {
        FileSum machine = _machines[name] = new();
        _prepare(machine);
        return _isInMemory(name) ? new SumMachine() : machine;
    }
}
