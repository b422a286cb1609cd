using Microsoft.Win32.SafeHandles;
using RaftSim.Storage;

namespace RaftSim.Runtime;

/// <summary>
/// Read-only access to a stopped server's directory. It creates and changes no files; such operations fail. Until this is
/// disposed, no server can open the directory, but other readers can. Operations execute synchronously on submission, and their
/// completions are queued for <see cref="TakeCompletion"/>. Not thread-safe.
/// </summary>
internal sealed class ReadOnlyFileDisk : IDisk, IDisposable
{
    private readonly string _directory;
    private readonly SafeFileHandle? _lock;
    private readonly Queue<DiskCompletion> _completions = new();

    /// <summary>
    /// Opens an existing directory. Throws <see cref="DataFolderException"/> when it does not exist or is in use.
    /// </summary>
    /// <param name="directory">The path of the directory.</param>
    /// <param name="isExclusive">Whether other readers are locked out, too. That creates the lock file if it is missing.</param>
    public ReadOnlyFileDisk(string directory, bool isExclusive = false)
        : this(directory, OpenDirectory(Path.GetFullPath(directory), isExclusive))
    {
    }

    private ReadOnlyFileDisk(string directory, SafeFileHandle? directoryLock)
    {
        _directory = Path.GetFullPath(directory);
        _lock = directoryLock;
    }

    /// <summary>Opens a directory whose server may run or start, so that its files can change while they are read.</summary>
    public static ReadOnlyFileDisk WithoutLock(string directory)
    {
        // Throws if the directory cannot be read, which must not look like a corrupt log.
        FileDisk.List(directory);
        return new(directory, directoryLock: null);
    }

    /// <inheritdoc/>
    public void Submit(in DiskOp op)
    {
        try
        {
            _completions.Enqueue(Execute(op));
        }
        catch (FileNotFoundException e)
        {
            _completions.Enqueue(new(op.Ticket, DiskStatus.NotFound, Detail: e.Message));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _completions.Enqueue(new(op.Ticket, DiskStatus.Failed, Detail: DeniedAccess.DescribeForDataDirectory(_directory, e)));
        }
    }

    /// <summary>Dequeues the oldest completion.</summary>
    public DiskCompletion TakeCompletion() => _completions.Dequeue();

    /// <summary>Releases the directory.</summary>
    public void Dispose() => _lock?.Dispose();

    // A server holds the lock exclusively, so a shared lock proves that none is running. A copied directory may have no lock
    // file.
    private static SafeFileHandle? OpenDirectory(string directory, bool isExclusive)
    {
        if (!Directory.Exists(directory))
        {
            throw new DataFolderException(directory, File.Exists(directory) ? "is a file, not a directory" : "does not exist");
        }

        try
        {
            return isExclusive ? DirectoryLock.LockExclusive(directory) : DirectoryLock.LockShared(directory);
        }
        catch (IOException e) when (FileDisk.IsInUse(e))
        {
            throw new DataFolderException(directory, "is in use by a running server; stop it first", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new DataFolderException(directory, "cannot be read: " + DeniedAccess.DescribeForDataDirectory(directory, e), e);
        }
    }

    private DiskCompletion Execute(in DiskOp op)
    {
        if (op.Kind == DiskOpKind.List)
        {
            return new(op.Ticket, DiskStatus.Ok, Files: FileDisk.List(_directory));
        }

        if (op.Kind is not (DiskOpKind.Size or DiskOpKind.Read))
        {
            return new(op.Ticket, DiskStatus.Failed, Detail: "the directory is open for reading only");
        }

        string path = Path.Combine(_directory, op.File.Name);
        using SafeFileHandle file = File.OpenHandle(
            path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        return new(op.Ticket, DiskStatus.Ok, op.Kind == DiskOpKind.Size
            ? RandomAccess.GetLength(file)
            : FileDisk.Read(file, op.Buffer.Span, op.Offset));
    }
}
