using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using DotNextEntry = DotNext.Net.Cluster.Consensus.Raft.StateMachine.LogEntry;
using IDotNextMachine = DotNext.Net.Cluster.Consensus.Raft.StateMachine.IStateMachine;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>A DotNext state machine without state. It can delay the tasks of its log, which call it.</summary>
internal sealed class UnguardedMachine : IDotNextMachine
{
    private readonly AsyncLocal<bool> _isTaskOfLog = new();
    private readonly TaskCompletionSource _stalled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _stallsSyncs;
    private volatile bool _stallsApplying;
    private volatile EmptySnapshot? _applied;
    private volatile EmptySnapshot? _snapshot;

    // DotNext's log has no interface to its disk. But the task that syncs reads this first, and no other of its tasks does.
    public ISnapshot? Snapshot
    {
        get
        {
            if (_stallsSyncs && _isTaskOfLog.Value)
            {
                _stalled.TrySetResult();
                _released.Task.Wait();
            }

            return _snapshot;
        }
    }

    /// <summary>Opens DotNext's own log for this state machine.</summary>
    public WriteAheadLog OpenLog(string directory)
    {
        // The constructor starts the log's tasks, which inherit this value.
        _isTaskOfLog.Value = true;
        WriteAheadLog log = new(new() { Location = directory }, this);
        _isTaskOfLog.Value = false;
        return log;
    }

    /// <summary>Takes a snapshot through the last applied write.</summary>
    public void TakeSnapshot() => _snapshot = _applied;

    /// <summary>Makes the next write, and so all later entries, wait to be applied.</summary>
    public void StallApplying() => _stallsApplying = true;

    /// <summary>Makes the log's next sync wait, and completes when it does.</summary>
    public Task StallNextSyncAsync()
    {
        _stallsSyncs = true;
        return _stalled.Task;
    }

    /// <summary>Ends all stalls.</summary>
    public void Release() => _released.TrySetResult();

    public async ValueTask<long> ApplyAsync(DotNextEntry entry, CancellationToken token)
    {
        if (_stallsApplying)
        {
            await _released.Task;
        }

        _applied = new(entry.Index, entry.Term);
        if (entry.IsSnapshot)
        {
            TakeSnapshot();
        }

        return entry.Index;
    }

    public ValueTask ReclaimGarbageAsync(long watermark, CancellationToken token) => ValueTask.CompletedTask;

    private sealed record EmptySnapshot(long Index, long Term) : ISnapshot
    {
        bool IDataTransferObject.IsReusable => true;

        long? IDataTransferObject.Length => 0;

        ValueTask IDataTransferObject.WriteToAsync<TWriter>(TWriter writer, CancellationToken token) => ValueTask.CompletedTask;
    }
}
