using RaftSim.Storage;

namespace RaftSim.Server;

// Handles what the write-ahead log reports: durable entries, recovery and a full disk.
public sealed partial class ServerNode
{
    private static readonly Duration _spaceRetry = Duration.Seconds(1);

    private MonoTime _retrySpaceAt = MonoTime.Never;
    private bool _isToldFull;

    private void TakeLogEvents(MonoTime now)
    {
        while (!_self.IsFailed && _log.TryTakeEvent(out WriteAheadLogEvent logEvent))
        {
            switch (logEvent.Kind)
            {
                case WriteAheadLogEventKind.Opened:
                    _snapshots.Open(_self.Id, _self.Disk);
                    break;
                case WriteAheadLogEventKind.Durable when _forming is not null:
                    FinishForming(now);
                    break;
                case WriteAheadLogEventKind.Durable when logEvent.Sequence > FormingSequence:
                    _self.Raft.WriteCompleted(logEvent.Sequence - FormingSequence, now);
                    break;
                case WriteAheadLogEventKind.Durable:
                    break;
                case WriteAheadLogEventKind.Full:
                    TakeFull(now);
                    break;
                case WriteAheadLogEventKind.SpaceBack:
                    _retrySpaceAt = MonoTime.Never;
                    _isToldFull = false;
                    _events.Raise(
                        ServerEventKind.Disk, new(EventAction.WriteLog, EventPhase.Done), "there is space on the disk again");
                    break;
                case WriteAheadLogEventKind.Failed:
                    Fail(logEvent.Text);
                    break;
                default:
                    throw new InvariantException($"unknown log event {logEvent.Kind}");
            }
        }
    }

    // A server survives a full disk: acknowledged data is safe, and all other writes wait. A leader that cannot write
    // gives up its leadership, like one with a hanging disk.
    private void TakeFull(MonoTime now)
    {
        _retrySpaceAt = now + _spaceRetry;
        if (!_isToldFull)
        {
            _isToldFull = true;
            _events.Raise(ServerEventKind.Disk, new(EventAction.WriteLog, EventPhase.Failed, ReasonCode.DiskFull),
                $"the disk is full: {_options.Name} uses up the space that its log has, then waits for more");
        }
    }

    private void RetrySpaceIfDue(MonoTime now)
    {
        if (now >= _retrySpaceAt)
        {
            _retrySpaceAt = MonoTime.Never;
            _log.RetrySpace();
        }
    }
}
