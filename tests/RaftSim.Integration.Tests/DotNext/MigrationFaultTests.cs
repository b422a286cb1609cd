using Microsoft.Extensions.Logging.Abstractions;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Simulation;
using RaftSim.Storage;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>
/// Interrupts a migration at every disk operation. The server's own files are on the simulator's disk. The old ones are real, so
/// their deletion is durable at once, which is the worst case.
/// </summary>
[TestGroup(TestGroup.Bursty)]
public sealed class MigrationFaultTests : IAsyncLifetime, IDisposable
{
    private const int Commit = 145;
    private const int Last = 175;

    private readonly TempDirectory _directory = new();
    private readonly Prng _prng = new(1);
    private readonly LegacyFiles _files;
    private SimDisk _disk = null!;
    private ulong _wake;
    private string[] _entries = [];
    private int _operations;

    public MigrationFaultTests() => _files = new(Data);

    private string Data => Path.Combine(_directory.Path, "s1");

    public async Task InitializeAsync()
    {
        await Archives.ExtractStoredAsync("release-0.5.0-dotnext.tar.gz", _directory.Path);
        _files.WriteEntries(Commit + 1, Last, term: 2, new StoredEntries(_files.Log).Read(Commit));
        _files.SetCheckpoint(Commit, Last);
        _files.SetTerm(3);
        StoredDirectory.Cut(_files.Log, "data/0", 128 << 10);
        _directory.Copy("s1/dotnext", "old");
        StoredEntries old = new(_files.Log);
        _entries = [.. Enumerable.Range(121, Last - 120).Select(index => LogMigrationTests.Describe(old.Read(index)))];
        Reset();
        Migrate(operation => _operations = operation + 1);
        Assert.InRange(Read().Reading.Segments.Count, 3, 9);
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => _directory.Dispose();

    // Without a mode, only the process is killed. The second attempt is interrupted, too.
    [Theory]
    [InlineData(null)]
    [InlineData(SimDiskCrash.LoseAll)]
    [InlineData(SimDiskCrash.KeepAll)]
    [InlineData(SimDiskCrash.Each)]
    [InlineData(SimDiskCrash.Tear)]
    [Slow]
    public void A_crash_at_any_operation_loses_nothing(SimDiskCrash? mode)
    {
        for (int point = 0; point < _operations; point++)
        {
            Reset();
            Assert.False(CrashAfter(mode, () => Migrate(StopAt(point))));
            RequireState(Read());
            int second = (int)_prng.Below((ulong)_operations);
            CrashAfter(mode, () => Migrate(StopAt(second)));
            RequireCompleted();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_full_disk_at_any_operation_loses_nothing(bool copiesOnWrite)
    {
        int failures = 0;
        for (int point = 0; point < _operations; point++)
        {
            Reset(copiesOnWrite);
            if (Record.Exception(() => Migrate(operation => _disk.IsFull = operation >= point)) is { } failure)
            {
                Assert.Matches("the disk is full|failed: Full", Assert.IsType<DataFolderException>(failure).Message);
                failures++;
            }

            _disk.Crash(_prng);
            RequireState(Read());
            _disk.IsFull = false;
            RequireCompleted();
        }

        Assert.InRange(failures, _operations / 2, _operations);
    }

    [Fact]
    [Slow]
    public void A_crash_at_any_operation_leaves_all_of_a_recovery_or_nothing()
    {
        bool isDone = false;
        for (int point = 0; !isDone; point++)
        {
            Reset();
            WallTime now = WallTime.FromDateTimeOffset(new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero));
            OfflineRecovery recovery = OfflineRecovery.Prepare(Read(), [new("127.0.0.1:24101")], now, _prng, out _)!;
            isDone = CrashAfter(SimDiskCrash.Any, () => recovery.Write(Data, Open(StopAt(point))));
            OfflineLog log = Read();
            if (isDone || log.Reading.State.HardState.Term == recovery.Plan.Term)
            {
                Assert.Equal(_entries, log.Reading.State.Entries.SkipLast(3).Select(LogMigrationTests.Describe));
                Assert.Equal(Last + 2, log.State.MembersVersion);
                Assert.True(log.State.Members.IsOnly(Assert.Single(log.Latest.Names)));
            }
            else
            {
                RequireState(log);
            }
        }
    }

    [Fact]
    public void Too_little_free_space_changes_nothing()
    {
        Reset();
        _disk.ReportedFreeBytes = 1 << 20;
        string before = StoredDirectory.Fingerprint(Data);

        Assert.Matches(
            @"migrating its log needs 2\S* ?MiB of free disk space, but only 1\S* ?MiB are free; nothing was changed$",
            Assert.Throws<DataFolderException>(() => Migrate()).Message);

        Assert.Equal(before, StoredDirectory.Fingerprint(Data));
        AssertEach(_disk.Files, file => Assert.Equal(File.ReadAllBytes(ServerFile(file)), _disk.ReadAll(file)));
    }

    [Fact]
    public void A_half_migrated_log_needs_the_same_old_files()
    {
        Reset();
        CrashAfter(SimDiskCrash.LoseAll, () => Migrate(StopAt(_operations / 2)));
        Assert.Equal(["the migration of dotnext/ was interrupted; the server completes it at startup"], Read().Notes);

        _files.SetTerm(4);
        Assert.Matches("has changed since its migration began", Assert.Throws<ServerFailedException>(() => Migrate()).Message);
        Directory.Delete(_files.Root, recursive: true);
        Assert.Matches("dotnext is missing or corrupt", Assert.Throws<ServerFailedException>(Read).Message);
    }

    [Fact]
    public void A_migrated_directory_is_not_read() => Migrate(static _ => Assert.Fail("the disk was used"));

    private static Action<int> StopAt(int point) => operation =>
    {
        if (operation == point)
        {
            throw new OperationCanceledException();
        }
    };

    private static void RequireState(OfflineLog log)
    {
        Assert.Equal(new(new(3), log.Reading.Id), log.Reading.State.HardState);
        Assert.Equal(new(new(Last), new(2)), log.Contents.Last);
        Assert.Equal((Commit, 3, 3), (log.Commit, log.State.MembersVersion, log.State.Members.Members.Count));
    }

    private void RequireCompleted()
    {
        Migrate();
        Assert.Equal((0, false), (_disk.InFlight, Directory.Exists(_files.Root)));
        _disk.Crash(_prng, SimDiskCrash.LoseAll);
        OfflineLog log = Read();
        RequireState(log);
        Assert.Equal(_entries, log.Reading.State.Entries.Select(LogMigrationTests.Describe));

        // A resumed migration has written no second copy.
        byte[] first = log.Reading.State.Entries[0].Payload.ToArray();
        Assert.Equal(1, _disk.Files.Sum(file => _disk.ReadAll(file).AsSpan().Count(first)));
    }

    // Returns whether the action has completed before the crash.
    private bool CrashAfter(SimDiskCrash? mode, Action action)
    {
        Exception? stopped = Record.Exception(action);
        Assert.True(stopped is null or OperationCanceledException, $"{stopped}");
        if (mode is { } crash)
        {
            _disk.Crash(_prng, crash);
        }

        return stopped is null;
    }

    private string ServerFile(FileId file) => Path.Combine(Data, "server", file.Name);

    private void Reset(bool copiesOnWrite = false)
    {
        if (!Directory.Exists(_files.Root))
        {
            _directory.Copy("old", "s1/dotnext");
        }

        _disk = new(_prng, new() { CopiesOnWrite = copiesOnWrite, RenameNeedsSpace = copiesOnWrite }, (wake, _) => _wake = wake);
        foreach (FileId file in FileDisk.List(Path.Combine(Data, "server")))
        {
            _disk.Submit(new(0, DiskOpKind.Create, file));
            _disk.Submit(new(0, DiskOpKind.Write, file, Data: File.ReadAllBytes(ServerFile(file))));
            _disk.Submit(new(0, DiskOpKind.Sync, file));
        }

        _disk.Submit(new(0, DiskOpKind.SyncDirectory));
        while (_disk.TryComplete(_wake, out DiskCompletion completion))
        {
            Assert.Equal(DiskStatus.Ok, completion.Status);
        }
    }

    private void Migrate(Action<int>? beforeOperation = null) =>
        LogMigration.Run(Data, Open(beforeOperation), NullLogger.Instance);

    private OfflineLog Read() => new(Data, Open(null).ReadPaged(static _ => { }));

    private DataFolder Open(Action<int>? beforeOperation)
    {
        int operation = 0;
        QueuedDisk queue = new();
        return new(Data, beforeOperation is null ? _disk : queue, Complete) { SegmentBytes = 4_096 };

        DiskCompletion Complete()
        {
            beforeOperation?.Invoke(operation++);
            if (queue.Operations.TryDequeue(out DiskOp next))
            {
                _disk.Submit(next);
            }

            Assert.True(_disk.TryComplete(_wake, out DiskCompletion completion), "no operation is in progress");
            return completion;
        }
    }

    // Holds operations back, so that none is executed after the point of an interruption.
    private sealed class QueuedDisk : IDisk
    {
        public Queue<DiskOp> Operations { get; } = new();

        public void Submit(in DiskOp op) => Operations.Enqueue(op);
    }
}
