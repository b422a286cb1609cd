using System.Buffers.Binary;
using System.Globalization;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using Microsoft.Win32.SafeHandles;
using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>
/// Keeps the files of DotNext's log safe from a power failure. It creates each file before DotNext would, because DotNext
/// neither makes the name durable nor restricts the mode. It also records when entries are being replaced, because DotNext
/// overwrites them in place. Only one thread at a time may use it, apart from <see cref="EmptyDriveCache"/>.
/// </summary>
/// <param name="path">The folder of the log.</param>
internal sealed class LogFolder(string path)
{
    // Each sync of the folder then serves about 1,000 entries.
    private const int MetadataPagesAtOnce = 16;

    private readonly string _replacingFile = Path.Combine(path, "replacing");
    private volatile Exception? _fault;
    private bool _isReplacing;

    // DotNext writes the next entry at this address or, after a message that broke off, at a lower one.
    private long _address;
    private long _nextDataPage;
    private (long From, long To) _metadataPages;

    /// <summary>Makes the names in a folder durable. Tests replace it to see when that happens.</summary>
    public Action<string> SyncFolder { get; init; } = FileSync.SyncFolder;

    /// <summary>Whether DotNext's own writes leave the data in the cache of the drive, as on macOS.</summary>
    public bool HasDriveCache { get; init; } = OperatingSystem.IsMacOS();

    /// <summary>The reason why a file could not be written; <see langword="null"/> if all could.</summary>
    public Exception? Fault => _fault;

    /// <summary>After <see cref="Open"/>: the term of the last entry that was found.</summary>
    public long LastTerm { get; private set; }

    /// <summary>Whether the folder has the files that every log has.</summary>
    public bool Exists => File.Exists(Path.Combine(path, "state")) && File.Exists(Path.Combine(path, StoredEntries.Checkpoint));

    /// <summary>
    /// Creates the folder, or checks its entries and drops what a crash has left of a replacement. Returns the settings with
    /// which DotNext opens it. Throws <see cref="ServerFailedException"/> if an entry is damaged.
    /// </summary>
    /// <param name="snapshot">The end of the server's latest snapshot.</param>
    public WriteAheadLog.Options Open(LogPosition snapshot)
    {
        OpenPages(StoredEntries.Metadata, StoredEntries.MetadataPageBytes);
        OpenPages(StoredEntries.Data, StoredEntries.DataPageBytes);
        Create(Path.Combine(path, "state"), 0);
        Create(Path.Combine(path, StoredEntries.Checkpoint), 0);
        long? replacing = ReadReplacing();
        (LastTerm, _address) = new StoredEntries(path).Recover(snapshot, replacing);

        // Only now, because its absence shows that an earlier release has written the entries.
        Create(_replacingFile, 0);
        SyncFolder(path);
        _nextDataPage = _address / StoredEntries.DataPageBytes;
        _isReplacing = replacing > 0;
        EndReplacing();
        return new()
        {
            Location = path,
            ChunkSize = StoredEntries.DataPageBytes,
            HashAlgorithm = WriteAheadLog.IntegrityHashAlgorithm.Crc32,

            // Otherwise the whole log is in memory. The system may write a page before DotNext flushes it, which is harmless:
            // entries count only up to the checkpoint, and none is overwritten before BeginReplacing.
            MemoryManagement = WriteAheadLog.MemoryManagementStrategy.SharedMemory,
        };
    }

    /// <summary>
    /// Returns the index from which entries were being replaced; 0 if none were, <see langword="null"/> if that is not recorded.
    /// </summary>
    public long? ReadReplacing() => File.Exists(_replacingFile) ? MarkIn(File.ReadAllBytes(_replacingFile)) : null;

    /// <summary>Creates the files that an entry will need. Must be called before each entry is appended.</summary>
    /// <param name="index">The index of the entry.</param>
    /// <param name="bytes">Its length.</param>
    /// <param name="isStreamed">Whether DotNext copies it from a stream. It then avoids the end of a page if it can.</param>
    public void Reserve(long index, long bytes, bool isStreamed)
    {
        long room = StoredEntries.DataPageBytes - (_address % StoredEntries.DataPageBytes);
        _address += bytes + (isStreamed && bytes > room && bytes <= StoredEntries.DataPageBytes ? room : 0);
        long dataEnd = (_address / StoredEntries.DataPageBytes) + 1;
        if (dataEnd > _nextDataPage)
        {
            CreatePages(StoredEntries.Data, StoredEntries.DataPageBytes, _nextDataPage, dataEnd);
            _nextDataPage = dataEnd;
        }

        // A flush also touches the page that begins where the entry ends.
        long page = index / StoredEntries.EntriesPerPage;
        if (page < _metadataPages.From || page + 1 >= _metadataPages.To)
        {
            CreatePages(StoredEntries.Metadata, StoredEntries.MetadataPageBytes, page, page + MetadataPagesAtOnce);
            _metadataPages = (page, page + MetadataPagesAtOnce);
        }
    }

    /// <summary>
    /// Records that the entries from an index on are being replaced. After a crash they are dropped, old and new ones alike:
    /// the old ones conflict with the leader's, and the new ones are not acknowledged before <see cref="EndReplacing"/>.
    /// </summary>
    public void BeginReplacing(long index)
    {
        _isReplacing = true;
        Mark(index);
    }

    /// <summary>Records that all entries are on disk as they are in memory.</summary>
    public void EndReplacing()
    {
        if (_isReplacing)
        {
            Mark(0);
            _isReplacing = false;
        }
    }

    /// <summary>Makes durable what DotNext has flushed. A full sync of any name empties the cache of the whole drive.</summary>
    public void EmptyDriveCache()
    {
        if (HasDriveCache)
        {
            Write(() => SyncFolder(path));
        }
    }

    private static long MarkIn(byte[] bytes) => bytes.Length == sizeof(long) ? BinaryPrimitives.ReadInt64LittleEndian(bytes) : 0;

    private static void Create(string file, int bytes)
    {
        using SafeFileHandle handle = PrivateFiles.OpenHandle(file, FileMode.OpenOrCreate, FileShare.ReadWrite);
        if (RandomAccess.GetLength(handle) < bytes)
        {
            RandomAccess.SetLength(handle, bytes);
        }
    }

    // A crash can leave a page empty that was never written. DotNext would read it as random bytes.
    private void OpenPages(string kind, int bytes)
    {
        string folder = Path.Combine(path, kind);
        PrivateFiles.CreateFolder(folder);
        foreach (FileInfo page in new DirectoryInfo(folder).GetFiles().Where(static file => file.Length == 0))
        {
            Create(page.FullName, bytes);
        }

        // DotNext would create the first page at once.
        CreatePages(kind, bytes, 0, Directory.EnumerateFiles(folder).Any() ? 0 : 1);
    }

    private void CreatePages(string kind, int bytes, long from, long to) => Write(() =>
    {
        for (long page = from; page < to; page++)
        {
            string file = Path.Combine(path, kind, page.ToString(CultureInfo.InvariantCulture));
            if (!File.Exists(file))
            {
                // A mapped page that finds no space when it is written would end the process.
                using FileStream created = PrivateFiles.Open(file, new()
                {
                    Mode = FileMode.CreateNew,
                    Access = FileAccess.Write,
                    Share = FileShare.ReadWrite,
                    PreallocationSize = bytes,
                });
                created.SetLength(bytes);
            }
        }

        SyncFolder(Path.Combine(path, kind));
    });

    private void Mark(long index) => Write(() =>
    {
        byte[] mark = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(mark, index);
        using SafeFileHandle file = File.OpenHandle(_replacingFile, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        RandomAccess.Write(file, mark, 0);
        FileSync.Sync(file, _replacingFile);
    });

    // DotNext would only close the connection and go on, but the server has to stop.
    private void Write(Action write)
    {
        if (_fault is { } earlier)
        {
            throw new IOException(earlier.Message, earlier);
        }

        try
        {
            write();
        }
        catch (Exception e)
        {
            _fault = e;
            throw;
        }
    }
}
