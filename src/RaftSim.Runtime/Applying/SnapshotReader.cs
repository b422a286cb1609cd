using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Reads captured states on other threads, one at a time, while the apply thread captures and releases them. So a read waits
/// neither for commands, nor for slow queries or the thread pool.
/// </summary>
/// <param name="server">The server's name.</param>
/// <param name="runner">Has the captured states.</param>
/// <param name="submit">Queues a step for the apply thread.</param>
/// <param name="report">Receives the result of a read, with the number of its snapshot.</param>
internal sealed class SnapshotReader(
    string server, StateMachineRunner runner, Action<SnapshotOp> submit, Action<ulong, SnapshotOpResult> report)
{
    private readonly QueryThreads _threads = new(server);

    // A read can be slow, so an export that is being read is released later. Lock order: _readLock, then _sourcesLock.
    private readonly Lock _readLock = new();
    private readonly Lock _sourcesLock = new();
    private ulong _reading;
    private SnapshotOp? _deferredRelease;

    public void BeginRead(SnapshotOp read) => _threads.Add(() => Read(read));

    /// <inheritdoc cref="QueryThreads.DrainAndStop"/>
    public void DrainAndStop() => _threads.DrainAndStop();

    /// <summary>On the apply thread: executes any other step, so that no state is released while it is read.</summary>
    public SnapshotOpResult? CarryOut(in SnapshotOp op)
    {
        if (op.Kind is not (SnapshotOpKind.Capture or SnapshotOpKind.CaptureCopy or SnapshotOpKind.Release))
        {
            return runner.CarryOut(op);
        }

        lock (_sourcesLock)
        {
            if (op.Number != _reading)
            {
                return runner.CarryOut(op);
            }

            if (runner.IsExport(op.Number))
            {
                _deferredRelease = op;
                return null;
            }
        }

        // The leader's snapshot replaces this server's own, which must be released before the state machine restores.
        lock (_readLock)
        {
            return runner.CarryOut(op);
        }
    }

    private void Read(SnapshotOp op)
    {
        SnapshotOpResult result;
        lock (_readLock)
        {
            ISnapshotSource? source;
            lock (_sourcesLock)
            {
                source = runner.SourceOf(op.Number);
                _reading = op.Number;
            }

            result = runner.Read(source, op);
            lock (_sourcesLock)
            {
                _reading = 0;
                if (_deferredRelease is { } release)
                {
                    _deferredRelease = null;
                    submit(release);
                }
            }
        }

        report(op.Number, result);
    }
}
