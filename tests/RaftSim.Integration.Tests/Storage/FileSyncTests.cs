using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Storage;

/// <summary>Tests the reactions to the system's results for syncs and locks, which the tests provide.</summary>
[Deterministic]
public sealed class FileSyncTests
{
    // These codes are the same on all Unix systems.
    private const int InputOutputError = 5;
    private const int InvalidArgument = 22;
    private const int Interrupted = 4;

    // If the file system does not support a full sync (F_FULLFSYNC on macOS), the ordinary one is used.
    [Theory]
    [InlineData(InvalidArgument, 0, "first, second")]
    [InlineData(0, InputOutputError, "first")]
    public void A_weaker_sync_is_used_where_the_full_one_is_not_supported(int first, int second, string asked)
    {
        List<string> calls = [];

        FileSync.SyncWithFallback("/data", isDirectory: true, Answer("first", first), Answer("second", second));

        Assert.Equal(asked, string.Join(", ", calls));

        Func<int> Answer(string name, int errno) => () =>
        {
            calls.Add(name);
            return errno;
        };
    }

    // A failed sync is not repeated in a weaker form, because it may have lost data, and a later success would hide that.
    [Fact]
    public void Failed_sync_is_not_repeated_in_a_weaker_way()
    {
        IOException fault = Assert.Throws<IOException>(
            () => FileSync.SyncWithFallback("/data", isDirectory: false, () => InputOutputError, () => 0));

        Assert.Equal(InputOutputError, fault.HResult);
    }

    // If a file system cannot sync directories, the error names that cause, and not only "Invalid argument".
    [Fact]
    public void File_system_that_cannot_sync_directories_is_reported()
    {
        IOException fault = Assert.Throws<IOException>(
            () => FileSync.SyncWithFallback("/data", isDirectory: true, () => InvalidArgument));

        Assert.StartsWith("this file system cannot sync directories: ", fault.Message, StringComparison.Ordinal);
        Assert.EndsWith("(errno 22): /data", fault.Message, StringComparison.Ordinal);
    }

    // Like many network file systems, Linux's procfs cannot sync directories.
    [FactOn(Systems.Linux)]
    public void Only_a_directory_that_can_never_be_synced_is_accepted()
    {
        Assert.Throws<IOException>(() => FileSync.SyncDirectory("/proc"));

        FileSync.SyncDirectoryIfSupported("/proc");

        Assert.Throws<IOException>(() => FileSync.SyncDirectoryIfSupported("/proc/missing"));
    }

    [Fact]
    public void Every_error_of_the_lock_is_reported()
    {
        Queue<int> results = new([Interrupted, 0, InputOutputError]);

        DirectoryLock.LockOrThrow(results.Dequeue);
        IOException fault = Assert.Throws<IOException>(() => DirectoryLock.LockOrThrow(results.Dequeue));

        Assert.StartsWith("it cannot be locked: ", fault.Message, StringComparison.Ordinal);
    }
}
