using System.Reflection;
using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>A server's write-ahead log in memory. A batch survives a crash only after <see cref="Sync"/>.</summary>
internal sealed class LogDisk
{
    private readonly MemoryDisk _files = new();
    private WriteAheadLog _log = null!;
    private ulong _sequence;

    public bool HasUnsyncedBatches { get; private set; }

    public bool HasUnsyncedEntries { get; private set; }

    /// <summary>Opens the log, as after a crash.</summary>
    public RecoveredState Recover(LogBudget budget)
    {
        MethodInfo isLoaded = typeof(DurableLog).GetMethod("IsAlwaysLoaded", BindingFlags.NonPublic | BindingFlags.Static)!;
        LogPaging paging = new(budget, isLoaded.CreateDelegate<Func<EntryKind, ReadOnlySpan<byte>, bool>>());
        _log = new(_files, new() { NewId = new("s"), NewDisk = new(1, 1), SegmentBytes = 64 << 10, Paging = paging });
        _sequence = 0;
        _log.Open();
        Sync();
        return _log.Recovered;
    }

    public void Append(in LogBatch batch)
    {
        _log.Append(batch);
        _sequence = batch.Sequence;
        HasUnsyncedBatches = true;
        HasUnsyncedEntries |= !batch.Entries.IsEmpty;
    }

    /// <summary>Returns the sequence number of the last batch, which is now durable.</summary>
    public ulong Sync()
    {
        for (_log.Flush(); _files.TryTakeCompletion(out DiskCompletion completion); _log.Flush())
        {
            _log.Complete(completion);
        }

        HasUnsyncedBatches = HasUnsyncedEntries = false;
        return _sequence;
    }

    public LogEntry[] Read(LogIndex first, LogIndex last)
    {
        _log.ReadPage(first, last);
        Sync();
        return _log.TakePage()!;
    }
}
