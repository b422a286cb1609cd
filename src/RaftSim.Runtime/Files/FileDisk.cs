using Microsoft.Win32.SafeHandles;
using RaftSim.Storage;

namespace RaftSim.Runtime;

/// <summary>
/// An <see cref="IDisk"/> backed by the files of one directory. A dedicated thread executes operations sequentially and reports
/// each completion to a callback on that thread. Until this is disposed, no other server or tool can open the directory.
/// A sync succeeds only if, after it, the path of every open file still leads to that file. Once a file was deleted, moved or
/// replaced, all operations fail. An idle disk notices that within a second.
/// </summary>
public sealed class FileDisk : IDisk, IDisposable
{
    private const int DiskFullOnWindows = unchecked((int)0x80070070);
    private const int SharingViolationOnWindows = unchecked((int)0x80070020);
    private const int CheckIntervalMs = 1_000;

    // Without FileShare.Delete, Windows lets nobody delete, move or replace an open file.
    private const FileShare Sharing = FileShare.ReadWrite;

    private readonly string _directory;
    private readonly Action<DiskCompletion> _completed;
    private readonly SafeFileHandle _lock;
    private readonly Dictionary<string, FileIdentity> _files = new(StringComparer.Ordinal);
    private readonly WorkQueue<DiskOp> _queue = new();
    private readonly Preallocator _preallocator = new();
    private readonly Thread _thread;
    private volatile FileIdentity? _stateDirectory;
    private string? _syncFailure;
    private string? _loss;
    private long _checkAtMs = Environment.TickCount64 + CheckIntervalMs;
    private int _isDisposed;

    /// <summary>Opens the directory. If it does not exist, creates it with owner-only permissions.</summary>
    /// <param name="folder">The path of the directory.</param>
    /// <param name="completed">Receives the completions on the disk thread. It must not block or throw.</param>
    /// <exception cref="DataFolderException">The directory is in use, cannot be created, or cannot be written
    /// to.</exception>
    public FileDisk(string folder, Action<DiskCompletion> completed)
    {
        ArgumentException.ThrowIfNullOrEmpty(folder);
        ArgumentNullException.ThrowIfNull(completed);
        _directory = Path.GetFullPath(folder);
        _completed = completed;
        _lock = OpenDirectory(_directory);
        _thread = new(OutOfMemoryExit.Guard(Run)) { IsBackground = true, Name = "disk " + Path.GetFileName(_directory) };
        _thread.Start();
    }

    /// <summary>Renames a file over another one. Tests replace this to simulate OS errors.</summary>
    internal Action<string, string> Move { private get; init; } = FileMove.Move;

    /// <inheritdoc cref="RaftServerOptions.InterceptDisk"/>
    internal Func<DiskOp, DiskCompletion?>? Intercept { private get; init; }

    /// <summary>
    /// Called on the disk thread after it has reported completions, before the next operation. If set, <see cref="Submit"/> does
    /// not wake that thread, so <see cref="Wake"/> must follow.
    /// </summary>
    internal Action? OnCompletionsReported { private get; set; }

    /// <summary>The <see cref="EngineMarker"/>, without which a restart would not find these files.</summary>
    internal FileIdentity? Marker { private get; init; }

    /// <summary>Called once on the disk thread when a file was deleted or replaced, with a line that says which.</summary>
    internal Action<string>? OnFileLost { private get; set; }

    /// <summary>The number of queued operations.</summary>
    internal int QueueDepth => _queue.Count;

    /// <inheritdoc/>
    long? IDisk.FreeBytes => DiskSpace.FreeBytes(_directory);

    /// <summary>Queues one operation. Throws <see cref="ObjectDisposedException"/> after <see cref="Dispose"/>.</summary>
    public void Submit(in DiskOp op) =>
        ObjectDisposedException.ThrowIf(!_queue.TryAdd(op, wakes: OnCompletionsReported is null), this);

    /// <summary>Checks the directory of an on-disk state like this disk's own files, because the log builds on it.</summary>
    internal void RequireStateDirectory(string path) =>
        _stateDirectory ??= new(path, OperatingSystem.IsWindows() ? null : FileSync.OpenOnUnix(path));

    /// <summary>Wakes the disk thread for the queued operations.</summary>
    internal void Wake() => _queue.Wake();

    /// <summary>
    /// Drains the queue, reports the completions, and unlocks the directory. Must not be called from the callback.
    /// </summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 1)
        {
            return;
        }

        _queue.Complete();
        _thread.Join();
        foreach (FileIdentity file in _files.Values)
        {
            file.Open!.Dispose();
        }

        _stateDirectory?.Open?.Dispose();
        _lock.Dispose();
    }

    /// <summary>Measures the syncs. Must be set before the first operation.</summary>
    internal SyncMonitor Syncs { get; set; } = SyncMonitor.None;

    /// <summary>Whether a file could not be opened because another process holds it.</summary>
    internal static bool IsInUse(IOException e) => e.HResult == SharingViolationOnWindows || IsWouldBlock(e.HResult);

    /// <summary>Reads until the buffer is full or the file ends. Returns the number of bytes read.</summary>
    internal static long Read(SafeFileHandle file, Span<byte> buffer, long offset)
    {
        int total = 0;
        int count;
        do
        {
            count = RandomAccess.Read(file, buffer[total..], offset + total);
            total += count;
        }
        while (count > 0 && total < buffer.Length);
        return total;
    }

    /// <summary>Lists the files of a directory in ordinal order, without the lock file.</summary>
    internal static FileId[] List(string directory)
    {
        FileId[] files = [.. Directory.EnumerateFiles(directory)
            .Select(path => new FileId(Path.GetFileName(path)))
            .Where(file => !DirectoryLock.IsLockFile(file.Name))];
        Array.Sort(files);
        return files;
    }

    private static SafeFileHandle OpenDirectory(string directory)
    {
        try
        {
            PrivateFiles.CreateDirectory(directory);
            return DirectoryLock.LockExclusive(directory);
        }
        catch (IOException e) when (IsInUse(e))
        {
            throw new DataFolderException(directory, "is in use by another server", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            throw DataFolderException.Unusable(directory, e);
        }
    }

    // EAGAIN: 11 on Linux, 35 on macOS and the BSDs.
    private static bool IsWouldBlock(int errno) => OperatingSystem.IsLinux() ? errno == 11 : errno == 35;

    // ENOSPC is 28 everywhere; EDQUOT 122 on Linux, 69 elsewhere.
    private static bool IsDiskFull(int code) => code switch
    {
        28 or DiskFullOnWindows => true,
        122 => OperatingSystem.IsLinux(),
        69 => !OperatingSystem.IsLinux() && !OperatingSystem.IsWindows(),
        _ => false,
    };

    private void Run()
    {
        DiskCompletion? deferredWrite = null;
        while (TryTake(out DiskOp op))
        {
            DiskCompletion completion = Intercept?.Invoke(op) ?? ExecuteWithRetries(op);
            if (deferredWrite is { } deferred)
            {
                _completed(deferred);
                deferredWrite = null;
            }

            // A write is reported together with the sync that follows it, so that the server wakes only once.
            bool hasWritten = completion.Status == DiskStatus.Ok && op.Kind == DiskOpKind.Write;
            if (hasWritten && _queue.TryPeek(out DiskOp next) && next.Kind == DiskOpKind.Sync && next.File == op.File)
            {
                deferredWrite = completion;
            }
            else
            {
                _completed(completion);
                OnCompletionsReported?.Invoke();
            }
        }
    }

    private bool TryTake(out DiskOp op)
    {
        do
        {
            if (Environment.TickCount64 >= _checkAtMs)
            {
                CheckFiles();
            }
        }
        while (!_queue.WaitToTake(CheckIntervalMs));
        return _queue.TryTake(out op);
    }

    // Runs on the disk thread, so it never sees one of this disk's own renames or deletions half done.
    private void CheckFiles()
    {
        if (_loss is null && FindLostFile() is { } lost)
        {
            _loss = $"{lost.Path} was deleted, moved or replaced";
            OnFileLost?.Invoke(_loss);
        }

        _checkAtMs = Environment.TickCount64 + CheckIntervalMs;
    }

    // Every segment and snapshot is open, because the server has read or written it. Nothing that was acknowledged depends on a
    // temporary file.
    private FileIdentity? FindLostFile()
    {
        foreach (FileIdentity file in _files.Values)
        {
            if (!file.Path.EndsWith(".tmp", StringComparison.Ordinal) && file.IsLost())
            {
                return file;
            }
        }

        if (Marker?.IsLost() is true)
        {
            return Marker;
        }

        return _stateDirectory?.IsLost() is true ? _stateDirectory : null;
    }

    private DiskCompletion ExecuteWithRetries(in DiskOp op)
    {
        if (_loss is not null)
        {
            return new(op.Ticket, DiskStatus.Failed, Detail: _loss);
        }

        // After a failed fsync the OS may have dropped the dirty pages, so all further operations must fail.
        if (_syncFailure is not null)
        {
            return new(op.Ticket, DiskStatus.Failed, Detail: "an earlier sync failed: " + _syncFailure);
        }

        for (int retries = 0; ; retries++)
        {
            try
            {
                return Execute(op);
            }
            catch (Exception e) when (retries < FileMove.RetriesMax && !IsSync(op.Kind) && FileMove.IsLockedByOtherProcess(e))
            {
                FileMove.Backoff(retries);
            }
            catch (FileNotFoundException e)
            {
                CheckFiles();
                return new(op.Ticket, DiskStatus.NotFound, Detail: e.Message);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException)
            {
                // A deleted directory is reported as such, not as the error that it causes.
                CheckFiles();
                _syncFailure = IsSync(op.Kind) ? e.Message : null;
                return new(op.Ticket, StatusOf(op.Kind, e), Detail: DeniedAccess.DescribeForDataDirectory(_directory, e));
            }
        }
    }

    /// <summary>
    /// Maps an exception to a status. File systems such as NFS may report a full disk only on sync. The data may then be lost, so
    /// the server cannot wait for free space.
    /// </summary>
    internal static DiskStatus StatusOf(DiskOpKind kind, Exception failure) =>
        IsDiskFull(failure.HResult) && !IsSync(kind) ? DiskStatus.Full : DiskStatus.Failed;

    private static bool IsSync(DiskOpKind kind) => kind is DiskOpKind.Sync or DiskOpKind.SyncDirectory;

    private DiskCompletion Execute(in DiskOp op)
    {
        long length = 0;
        switch (op.Kind)
        {
            case DiskOpKind.List:
                return new(op.Ticket, DiskStatus.Ok, Files: List(_directory));
            case DiskOpKind.Create:
                string path = PathOf(op.File);
                _files.Add(op.File.Name, new(path, PrivateFiles.OpenHandle(path, FileMode.CreateNew, Sharing)));
                break;
            case DiskOpKind.Size:
                length = RandomAccess.GetLength(Open(op.File));
                break;
            case DiskOpKind.Read:
                length = Read(Open(op.File), op.Buffer.Span, op.Offset);
                break;
            case DiskOpKind.Write:
                RandomAccess.Write(Open(op.File), op.Data.Span, op.Offset);
                _preallocator.RecordWrite(op.File, op.Data.Length);
                break;
            case DiskOpKind.Sync or DiskOpKind.SyncDirectory:
                Sync(op);

                // Invariant: nothing is acknowledged with this server's help unless a restart would have found it, and all that
                // it builds on, at some time after it was durable. Every acknowledgement waits for a sync, and writes and syncs
                // succeed on a deleted file. So the check follows the sync, and precedes its completion.
                CheckFiles();
                return new(op.Ticket, _loss is null ? DiskStatus.Ok : DiskStatus.Failed, Detail: _loss);
            case DiskOpKind.Preallocate:
                _preallocator.Extend(op.File, Open(op.File), op.Length);
                break;
            case DiskOpKind.Truncate:
                RandomAccess.SetLength(Open(op.File), op.Length);
                break;
            case DiskOpKind.Rename:
                Rename(op.File, op.Target);
                break;
            case DiskOpKind.Delete:
                Open(op.File);
                Close(op.File);
                File.Delete(PathOf(op.File));
                break;
            default:
                throw new NotSupportedException($"operation {op.Kind}");
        }

        return new(op.Ticket, DiskStatus.Ok, length);
    }

    private void Sync(in DiskOp op)
    {
        using SyncMonitor.Measurement sync = Syncs.Measure(isDirectory: op.Kind == DiskOpKind.SyncDirectory);
        if (op.Kind == DiskOpKind.Sync)
        {
            FileSync.Sync(Open(op.File), PathOf(op.File));
        }
        else
        {
            FileSync.SyncDirectory(_directory);
        }
    }

    private string PathOf(FileId file) => Path.Combine(_directory, file.Name);

    private SafeFileHandle Open(FileId file)
    {
        if (!_files.TryGetValue(file.Name, out FileIdentity? open))
        {
            open = new(PathOf(file), File.OpenHandle(PathOf(file), FileMode.Open, FileAccess.ReadWrite, Sharing));
            _files.Add(file.Name, open);
        }

        return open.Open!;
    }

    private void Close(FileId file)
    {
        if (_files.Remove(file.Name, out FileIdentity? open))
        {
            open.Open!.Dispose();
        }
    }

    // On a Windows drive under WSL 2, a handle that was open during a rename is unusable afterwards (microsoft/WSL#8443).
    private void Rename(FileId file, FileId target)
    {
        Open(file);
        Close(file);
        Close(target);
        Move(PathOf(file), PathOf(target));

        // Reopens the file for CheckFiles. If a scanner prevents that, the rename has still succeeded, and must not be repeated.
        _ = ExecuteWithRetries(new(Ticket: 0, DiskOpKind.Size, target));
    }
}
