using System.Collections.Concurrent;
using RaftSim.Runtime;
using RaftSim.Storage;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Storage;

public sealed class FileDiskTests : DiskConformance, IDisposable
{
    // Windows' error code ERROR_SHARING_VIOLATION.
    private const int SharingViolation = unchecked((int)0x80070020);

    private static readonly FileId A = new("a");

    private readonly DirectoryInfo _parent = Directory.CreateTempSubdirectory("raftsim-disk-");
    private readonly BlockingCollection<DiskCompletion> _completions = [];
    private FileDisk _disk;

    public FileDiskTests() => _disk = new(Folder, _completions.Add);

    protected override IDisk Disk => _disk;

    private string Folder => Path.Combine(_parent.FullName, "data");

    public void Dispose()
    {
        _disk.Dispose();
        _completions.Dispose();
        _parent.Delete(recursive: true);
    }

    protected override DiskCompletion AwaitCompletion() => _completions.Take();

    protected override void Reopen()
    {
        _disk.Dispose();
        _disk = new(Folder, _completions.Add);
    }

    [Fact]
    public void Directory_in_use_is_refused()
    {
        DataFolderException e = Assert.Throws<DataFolderException>(() => new FileDisk(Folder, _ => { }));

        Assert.Equal(Folder, e.Folder);
        Assert.Equal($"data directory {Folder}: is in use by another server", e.Message);
    }

    [Fact]
    public void Directory_that_cannot_be_made_is_refused()
    {
        string file = Path.Combine(_parent.FullName, "file");
        File.WriteAllText(file, "");
        string directory = Path.Combine(file, "data");

        DataFolderException e = Assert.Throws<DataFolderException>(() => new FileDisk(directory, _ => { }));

        Assert.StartsWith($"data directory {directory}: cannot be used: ", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Missing_directories_are_made()
    {
        string directory = Path.Combine(_parent.FullName, "x", "y", "z");
        using FileDisk disk = new(directory, _ => { });

        Assert.True(Directory.Exists(directory));
    }

    [Fact]
    public void Disposal_completes_pending_operations()
    {
        _disk.Submit(new(1, DiskOpKind.Create, A));
        _disk.Submit(new(2, DiskOpKind.Write, A, Data: new byte[] { 1, 2, 3 }));
        _disk.Submit(new(3, DiskOpKind.Sync, A));
        _disk.Dispose();

        Assert.Equal([1, 2, 3], _completions.Select(completion => completion.Ticket));
        Assert.Equal([1, 2, 3], File.ReadAllBytes(Path.Combine(Folder, "a")));
        Assert.Throws<ObjectDisposedException>(() => _disk.Submit(new(4, DiskOpKind.List)));
    }

    [Fact]
    public void Lock_and_directories_are_not_listed()
    {
        Directory.CreateDirectory(Path.Combine(Folder, "sub"));
        File.WriteAllText(Path.Combine(Folder, "z"), "");
        _disk.Submit(new(1, DiskOpKind.List));

        Assert.Equal([new FileId("z")], AwaitCompletion().Files.ToArray());
    }

    // A full disk is distinguished from a failure. The test uses a device that is always full.
    [FactOn(Systems.Linux)]
    public void Full_disk_is_reported_as_full()
    {
        File.CreateSymbolicLink(Path.Combine(Folder, "a"), "/dev/full");
        _disk.Submit(new(1, DiskOpKind.Write, A, Data: new byte[] { 1 }));
        DiskCompletion completion = AwaitCompletion();

        Assert.Equal(DiskStatus.Full, completion.Status);
        Assert.Contains("No space left", completion.Detail, StringComparison.Ordinal);
    }

    // A disk that is found to be full only at a sync has failed, because the data may be lost. NFS works so.
    [Theory]
    [InlineData(DiskOpKind.Write, DiskStatus.Full)]
    [InlineData(DiskOpKind.Sync, DiskStatus.Failed)]
    [InlineData(DiskOpKind.SyncDirectory, DiskStatus.Failed)]
    public void A_disk_that_is_full_at_a_sync_has_failed(DiskOpKind kind, DiskStatus expected) =>
        Assert.Equal(expected, FileDisk.StatusOf(kind, new IOException("No space left on device", hresult: 28)));

    // A failed sync is never reported as a success, nor is any later operation (fsyncgate).
    [FactOn(Systems.Linux)]
    public void Failed_sync_is_reported_and_final()
    {
        // This device cannot be synced: fdatasync returns EINVAL.
        File.CreateSymbolicLink(Path.Combine(Folder, "a"), "/dev/full");
        _disk.Submit(new(1, DiskOpKind.Create, new("b")));
        _disk.Submit(new(2, DiskOpKind.Sync, A));
        _disk.Submit(new(3, DiskOpKind.Sync, new("b")));
        _disk.Submit(new(4, DiskOpKind.Write, new("b"), Data: new byte[] { 1 }));

        Assert.Equal(DiskStatus.Ok, AwaitCompletion().Status);
        DiskCompletion failed = AwaitCompletion();
        Assert.Equal(DiskStatus.Failed, failed.Status);
        Assert.Contains("errno 22", failed.Detail, StringComparison.Ordinal);
        Assert.Equal(DiskStatus.Failed, AwaitCompletion().Status);
        Assert.Equal(DiskStatus.Failed, AwaitCompletion().Status);
        Assert.Empty(File.ReadAllBytes(Path.Combine(Folder, "b")));
    }

    // On a Windows drive under WSL 2, a handle that was open during a rename is unusable afterwards (microsoft/WSL#8443).
    [Fact]
    public void A_file_is_closed_while_it_is_renamed_and_may_be_held_afterwards()
    {
        List<FileStream> scanners = [];
        using FileDisk disk = new(Path.Combine(_parent.FullName, "mounted"), _completions.Add)
        {
            Move = (from, to) =>
            {
                File.Move(from, to);
                scanners.Add(File.Open(to, FileMode.Open, FileAccess.Read, FileShare.None));
            },
        };
        disk.Submit(new(1, DiskOpKind.Create, A));
        disk.Submit(new(2, DiskOpKind.Rename, A, Target: new("b")));
        Assert.Equal((DiskStatus.Ok, DiskStatus.Ok), (AwaitCompletion().Status, AwaitCompletion().Status));

        Assert.Single(scanners).Dispose();
        disk.Submit(new(3, DiskOpKind.Sync, new("b")));

        Assert.Equal(DiskStatus.Ok, AwaitCompletion().Status);
    }

    // The server survives if a virus scanner holds a file open for a moment.
    [Fact]
    public void Rename_waits_for_a_program_that_holds_the_file()
    {
        int attempts = 0;
        string directory = Path.Combine(_parent.FullName, "scanned");
        using FileDisk disk = new(directory, _completions.Add)
        {
            Move = (from, to) =>
            {
                if (++attempts < 3)
                {
                    throw new IOException("the file is used by another process", SharingViolation);
                }

                File.Move(from, to);
            },
        };
        disk.Submit(new(1, DiskOpKind.Create, A));
        disk.Submit(new(2, DiskOpKind.Rename, A, Target: new("b")));

        Assert.Equal(DiskStatus.Ok, AwaitCompletion().Status);
        Assert.Equal(DiskStatus.Ok, AwaitCompletion().Status);
        Assert.Equal(3, attempts);
        Assert.True(File.Exists(Path.Combine(directory, "b")));
    }
}
