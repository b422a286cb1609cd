using System.Collections.Concurrent;
using RaftSim.Runtime;
using RaftSim.Storage;

namespace RaftSim.Benchmarks;

/// <summary>A log as written by a server, in memory and optionally as files. It can be recovered any number of times.</summary>
internal sealed class StoredLog : IDisk
{
    private const int BatchesPerFlush = 1024;

    private readonly MemoryDisk _disk = new();
    private ulong _entries;

    /// <summary>The number of written bytes, including frames and the headers of segments.</summary>
    public long Bytes { get; private set; }

    /// <summary>Creates a log with at least this many bytes.</summary>
    public static StoredLog Create(long bytes, int entryBytes, int entriesPerBatch)
    {
        StoredLog stored = new();
        WriteAheadLog log = Open(stored);
        stored.Complete(log);
        byte[] payload = new byte[entryBytes];
        Array.Fill(payload, (byte)7);
        LogEntry[] entries = new LogEntry[entriesPerBatch];
        ReadOnlyMemory<LogEntry>[] slices = [entries];
        for (ulong sequence = 1; stored.Bytes < bytes; sequence++)
        {
            for (int i = 0; i < entries.Length; i++)
            {
                entries[i] = new LogEntry(new(++stored._entries), new(1), EntryKind.Command, payload);
            }

            HardState? hardState = sequence == 1 ? new HardState(new(1), default) : null;
            log.Append(new LogBatch(sequence, Cluster: null, hardState, TruncateFrom: null, slices));
            if (sequence % BatchesPerFlush == 0 || entryBytes * entriesPerBatch >= 64 << 10)
            {
                log.Flush();
                stored.Complete(log);
            }
        }

        log.Flush();
        stored.Complete(log);
        return stored;
    }

    /// <inheritdoc/>
    public void Submit(in DiskOp op)
    {
        Bytes += op.Kind == DiskOpKind.Write ? op.Data.Length : 0;
        _disk.Submit(op);
    }

    /// <summary>Recovers the log from memory, as a server does at startup.</summary>
    public int Recover()
    {
        WriteAheadLog log = Open(_disk);
        Complete(log);
        return Check(log);
    }

    /// <summary>Recovers the log from the files that <see cref="CopyTo"/> has written.</summary>
    public int RecoverFrom(string directory)
    {
        using BlockingCollection<DiskCompletion> completions = [];
        using FileDisk disk = new(directory, completions.Add);
        WriteAheadLog log = Open(disk);
        WriteAheadLogEvent logEvent;
        while (!log.TryTakeEvent(out logEvent))
        {
            log.Complete(completions.Take());
        }

        CoreGroup.Require(logEvent.Kind == WriteAheadLogEventKind.Opened);
        return Check(log);
    }

    /// <summary>Writes the files of the log to a directory.</summary>
    public void CopyTo(string directory)
    {
        foreach (FileId file in Execute(new DiskOp(1, DiskOpKind.List)).Files.ToArray())
        {
            byte[] bytes = new byte[Execute(new DiskOp(2, DiskOpKind.Size, file)).Length];
            Execute(new DiskOp(3, DiskOpKind.Read, file, Buffer: bytes));
            File.WriteAllBytes(Path.Combine(directory, file.Name), bytes);
        }
    }

    private static WriteAheadLog Open(IDisk disk)
    {
        WriteAheadLog log = new(disk, new WriteAheadLogOptions
        {
            NewId = new ServerId("1e0f2a64-5d1c-4c8f-9f4e-0a2b3c4d5e6f"),
            NewDisk = new DiskId(1, 1),
        });
        log.Open();
        return log;
    }

    private DiskCompletion Execute(in DiskOp op)
    {
        _disk.Submit(op);
        CoreGroup.Require(_disk.TryTakeCompletion(out DiskCompletion completion) && completion.Status == DiskStatus.Ok);
        return completion;
    }

    private void Complete(WriteAheadLog log)
    {
        while (_disk.TryTakeCompletion(out DiskCompletion completion))
        {
            log.Complete(completion);
        }

        while (log.TryTakeEvent(out WriteAheadLogEvent logEvent))
        {
            CoreGroup.Require(logEvent.Kind != WriteAheadLogEventKind.Failed);
        }
    }

    private int Check(WriteAheadLog log)
    {
        int count = log.Recovered.Entries.Count;
        CoreGroup.Require((ulong)count == _entries);
        return count;
    }
}
