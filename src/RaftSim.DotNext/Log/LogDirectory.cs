using System.Globalization;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using Microsoft.Win32.SafeHandles;
using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>
/// Makes the files of DotNext's log safe against power loss. It pre-creates each file, because DotNext neither syncs the
/// directory entry nor restricts file permissions. It also writes a marker while entries are being replaced, because DotNext
/// overwrites them in place. Not thread-safe, except for <see cref="FlushDriveCache"/> and <see cref="RecordCommit"/>.
/// </summary>
/// <param name="path">The log directory.</param>
internal sealed class LogDirectory(string path)
{
    // Pages are created in batches, so that one directory sync covers about 1,000 entries.
    private const int MetadataPageBatch = 16;

    private readonly string _replacingFile = Path.Combine(path, ReplacementMarker.FileName);
    private readonly Lock _markerLock = new();
    private volatile Exception? _fault;
    private ReplacementMarker _marker;

    // DotNext writes the next entry at this address or, after an interrupted message, at a lower one.
    private long _writeAddress;
    private long _nextDataPage;
    private (long From, long To) _metadataPages;

    /// <summary>Syncs a directory, which makes its entries durable. Tests replace it to observe the syncs.</summary>
    public Action<string> SyncDir { get; init; } = FileSync.SyncDirectory;

    /// <summary>Measures the syncs.</summary>
    public SyncMonitor Syncs { get; init; } = SyncMonitor.None;

    /// <summary>Whether DotNext's flushes leave data in the drive's write cache, as on macOS.</summary>
    public bool HasDriveCache { get; init; } = OperatingSystem.IsMacOS();

    /// <summary>The first write failure; <see langword="null"/> if there was none.</summary>
    public Exception? Fault => _fault;

    /// <summary>After <see cref="Open"/>: the term of the last entry that was found.</summary>
    public long LastTerm { get; private set; }

    /// <summary>Whether the directory contains the files that every log requires.</summary>
    public bool Exists =>
        File.Exists(Path.Combine(path, StoredVote.FileName)) && File.Exists(Path.Combine(path, StoredEntries.Checkpoint));

    /// <summary>
    /// Creates the directory, or validates its entries and truncates a replacement that a crash interrupted. Returns the
    /// options with which DotNext opens it. Throws <see cref="ServerFailedException"/> if an entry is corrupt.
    /// </summary>
    /// <param name="snapshot">The last position of the server's latest snapshot.</param>
    public WriteAheadLog.Options Open(LogPosition snapshot)
    {
        OpenPages(StoredEntries.Metadata, StoredEntries.MetadataPageBytes);
        OpenPages(StoredEntries.Data, StoredEntries.DataPageBytes);
        Create(Path.Combine(path, StoredVote.FileName), 0);
        Create(Path.Combine(path, StoredEntries.Checkpoint), 0);
        StoredEntries entries = new(path);
        (LastTerm, _writeAddress) = entries.Recover(snapshot, ReplacementMarker.Read(path)?.From);

        // Created only after recovery, because its absence shows that an earlier release wrote the entries.
        Create(_replacingFile, 0);
        SyncDirectory(path);
        _nextDataPage = _writeAddress / StoredEntries.DataPageBytes;
        WriteMarker(new(0, entries.ReadCheckpoint().Commit), syncs: true);
        return new()
        {
            Location = path,
            ChunkSize = StoredEntries.DataPageBytes,
            HashAlgorithm = WriteAheadLog.IntegrityHashAlgorithm.Crc32,

            // Memory-mapped, or the whole log would be kept in memory. The OS may write a page back before DotNext flushes it,
            // which is harmless: entries are valid only up to the checkpoint, and none is overwritten before BeginReplacing.
            MemoryManagement = WriteAheadLog.MemoryManagementStrategy.SharedMemory,
        };
    }

    /// <summary>Creates the files that an entry will need. Must be called before each entry is appended.</summary>
    /// <param name="index">The index of the entry.</param>
    /// <param name="bytes">Its length.</param>
    /// <param name="isStreamed">
    /// Whether DotNext copies it from a stream, in which case it avoids crossing a page boundary if it can.
    /// </param>
    public void Reserve(long index, long bytes, bool isStreamed)
    {
        long remaining = StoredEntries.DataPageBytes - (_writeAddress % StoredEntries.DataPageBytes);
        _writeAddress += bytes + (isStreamed && bytes > remaining && bytes <= StoredEntries.DataPageBytes ? remaining : 0);
        long dataEnd = (_writeAddress / StoredEntries.DataPageBytes) + 1;
        if (dataEnd > _nextDataPage)
        {
            CreatePages(StoredEntries.Data, StoredEntries.DataPageBytes, _nextDataPage, dataEnd);
            _nextDataPage = dataEnd;
        }

        // A flush also touches the page that begins where the entry ends.
        long page = index / StoredEntries.EntriesPerPage;
        if (page < _metadataPages.From || page + 1 >= _metadataPages.To)
        {
            CreatePages(StoredEntries.Metadata, StoredEntries.MetadataPageBytes, page, page + MetadataPageBatch);
            _metadataPages = (page, page + MetadataPageBatch);
        }
    }

    /// <summary>
    /// Records that the entries from an index on are being replaced. After a crash they are dropped, old and new ones alike:
    /// the old ones conflict with the leader's, and the new ones are not acknowledged before <see cref="EndReplacing"/>.
    /// </summary>
    public void BeginReplacing(long index)
    {
        lock (_markerLock)
        {
            WriteMarker(_marker with { From = index }, syncs: true);
        }
    }

    /// <summary>Records that all entries are on disk as they are in memory.</summary>
    public void EndReplacing()
    {
        lock (_markerLock)
        {
            if (_marker.From > 0)
            {
                WriteMarker(_marker with { From = 0 }, syncs: true);
            }
        }
    }

    /// <summary>
    /// Records that an entry is flushed and committed, so that an older checkpoint file is detected. It needs no sync, because
    /// every earlier value is true, too.
    /// </summary>
    public void RecordCommit(long index)
    {
        lock (_markerLock)
        {
            if (index > _marker.Committed)
            {
                WriteMarker(_marker with { Committed = index }, syncs: false);
            }
        }
    }

    /// <summary>
    /// Makes DotNext's flushed data durable. A full sync (F_FULLFSYNC) of any path flushes the whole drive's write cache.
    /// </summary>
    public void FlushDriveCache()
    {
        if (HasDriveCache)
        {
            Write(() => SyncDirectory(path));
        }
    }

    private static void Create(string file, int bytes)
    {
        using SafeFileHandle handle = PrivateFiles.OpenHandle(file, FileMode.OpenOrCreate, FileShare.ReadWrite);
        if (RandomAccess.GetLength(handle) < bytes)
        {
            RandomAccess.SetLength(handle, bytes);
        }
    }

    // A crash can leave a zero-length page file that was never written. DotNext would read it as garbage.
    private void OpenPages(string kind, int bytes)
    {
        string directory = Path.Combine(path, kind);
        PrivateFiles.CreateDirectory(directory);
        foreach (FileInfo page in new DirectoryInfo(directory).GetFiles().Where(static file => file.Length == 0))
        {
            Create(page.FullName, bytes);
        }

        // DotNext would create the first page immediately.
        CreatePages(kind, bytes, 0, Directory.EnumerateFiles(directory).Any() ? 0 : 1);
    }

    private void CreatePages(string kind, int bytes, long from, long to) => Write(() =>
    {
        for (long page = from; page < to; page++)
        {
            string file = Path.Combine(path, kind, page.ToString(CultureInfo.InvariantCulture));
            if (!File.Exists(file))
            {
                // Preallocate, because writing to a mapped page on a full disk would crash the process.
                using FileStream created = PrivateFiles.Open(file, new()
                {
                    Mode = FileMode.CreateNew,
                    Access = FileAccess.ReadWrite,
                    Options = FileOptions.RandomAccess,
                    Share = FileShare.ReadWrite,
                    PreallocationSize = bytes,
                });
                created.SetLength(bytes);

                // Reading it without read-ahead caches it in single pages. A fault in the mapping would cache it in folios of up
                // to 2 MiB on Linux, and each flush would write a whole one.
                if (bytes > Environment.SystemPageSize && OperatingSystem.IsLinux())
                {
                    created.CopyTo(Stream.Null);
                }
            }
        }

        SyncDirectory(Path.Combine(path, kind));
    });

    private void WriteMarker(ReplacementMarker marker, bool syncs) => Write(() =>
    {
        _marker = marker;
        using SafeFileHandle file = File.OpenHandle(_replacingFile, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        RandomAccess.Write(file, marker.Encode(), 0);
        if (syncs)
        {
            using SyncMonitor.Measurement sync = Syncs.Measure();
            FileSync.Sync(file, _replacingFile);
        }
    });

    private void SyncDirectory(string directory)
    {
        using SyncMonitor.Measurement sync = Syncs.Measure(isDirectory: true);
        SyncDir(directory);
    }

    // Latches the first write failure. DotNext would just close the connection and continue, but the server has to stop.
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
