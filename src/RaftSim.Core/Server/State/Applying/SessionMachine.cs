using System.Buffers;
using System.Text;

namespace RaftSim.Server;

/// <summary>
/// A state machine with client sessions and idempotency keys, run by a <see cref="StateMachineRunner"/>. Each command of a
/// session or a key reaches the state machine only once, however often it is retried. Used like an <see cref="IStateMachine"/>.
/// Source: dissertation §6.3.
/// </summary>
/// <param name="machine">The user's state machine.</param>
/// <param name="replay">Checks the replay of the log; <see langword="null"/> if that is not possible.</param>
internal sealed class SessionMachine(IStateMachine machine, ReplayCheck? replay = null)
{
    private readonly SessionTable _sessions = new();
    private readonly KeyTable _keys = new();
    private readonly ArrayBufferWriter<byte> _result = new();
    private readonly EventCollector _events = new();
    private readonly AddedMachineAdapter? _adapter = AddedMachineAdapter.Of(machine);
    private (bool IsKnown, TimeSpan? Time) _wakeAt;

    /// <summary>The user's state machine.</summary>
    public IStateMachine Inner { get; } = machine;

    internal Checksummer Checksums { get; } = new(machine, replay);

    internal ReplayCheck? Replay { get; } = replay;

    /// <summary>Stores the state, if it is on disk; otherwise <see langword="null"/>.</summary>
    internal DiskMachine? Disk => field ??= Inner is IDiskStateMachine disk ? new(disk, _sessions, _keys, Checksums) : null;

    /// <summary>
    /// Applies the steps of an operator's restore. Client sessions stay as they are: they refer to entries of the current log, so
    /// a retried command is still not applied twice. Idempotency keys belong to the state, and are replaced with it.
    /// </summary>
    internal StateMachineRestore Restore =>
        field ??= new(Inner, Disk, isAddedLater: _adapter is not null, () => BeginRestore(sessions: null));

    /// <summary>The number of open sessions.</summary>
    public int SessionCount => _sessions.Count;

    /// <summary>The number of live idempotency keys.</summary>
    public int KeyCount => _keys.Count;

    /// <summary>Their size in a snapshot.</summary>
    public long KeyBytes => KeyBlocks.SizeOf(_keys);

    /// <summary>
    /// The state machine's wake-up time. It is cached until the next change, because computing it may be expensive.
    /// </summary>
    internal TimeSpan? WakeAt
    {
        get
        {
            if (!_wakeAt.IsKnown)
            {
                _wakeAt = (true, ActiveMachine.WakeAt);
            }

            return _wakeAt.Time;
        }
    }

    /// <summary>
    /// The state machine whose snapshots are taken: <see cref="NoStateMachine"/> while a state machine that was added later is
    /// still unused.
    /// </summary>
    internal IStateMachine ActiveMachine => _adapter is { IsUsed: false } ? new NoStateMachine() : Inner;

    /// <summary>
    /// The wake-up time for which the last entry called Wake. Cleared before its command is applied, so a failure can be
    /// attributed to Wake.
    /// </summary>
    internal TimeSpan? WakingAt { get; private set; }

    /// <summary>Whether an entry with this result is a command addressed to the user's state machine.</summary>
    public static bool IsForMachine(in AppliedEntry entry, in ApplyResult result) =>
        result.Outcome == ApplyOutcome.Applied
        && entry is { Restore: null, IsTick: false, RestartsChecksum: false, Key: null or { Refusal: null } }
        && entry.Session is null or { Verb: SessionVerb.Propose };

    /// <summary>Applies one committed entry, and returns its result.</summary>
    public ApplyResult Apply(in AppliedEntry entry)
    {
        Checksums.BeforeApply(entry);
        Replay?.BeforeApply(entry);
        if (entry.Skips is { } skips)
        {
            Disk?.RecordSkips(skips);
        }

        ApplyResult result = entry.RestartsChecksum ? new(entry.Index, default) : Execute(entry);
        result = result with { WakeAt = Skip.DueAt(entry, WakeAt) };
        Checksums.AfterApply(entry, result);
        return result;
    }

    /// <summary>Prepares for the restore of an earlier state, after a command has failed.</summary>
    internal void PrepareUndo()
    {
        Checksums.IsPaused = true;
        _adapter?.IsUsed = false;
    }

    /// <summary>Reports the possible losses of snapshots, and those of each event type at its first event.</summary>
    internal void ReportTypeProblems(Action<string> report)
    {
        _events.OnTypeProblem = report;
        (Inner as SimpleStateMachine)?.OnTypeProblem = report;
    }

    /// <summary>Reports only the problems of event types, at the first event of each.</summary>
    internal void ReportEventProblems(Action<string> report) => _events.OnTypeProblem = report;

    private ApplyResult Execute(in AppliedEntry entry)
    {
        WakingAt = null;
        _keys.Advance(entry.ClusterTime);
        if (entry.Restore is not null)
        {
            return Restore.Apply(entry, entry.Restore);
        }

        if (entry.Session is not null && _sessions.Apply(entry.Index, entry.Session) is { } sessionResult)
        {
            return sessionResult;
        }

        if (entry.Key is not null && _keys.Check(entry, entry.Key) is { } keyResult)
        {
            return keyResult;
        }

        AppliedEntry userEntry = entry with
        {
            Index = entry.Index + entry.RestoreIndexOffset, RestoreIndexOffset = 0, IsTick = false, Collector = _events,
        };
        _events.Open();
        if (Skip.DueAt(entry, WakeAt) is { } dueAt && dueAt <= entry.ClusterTime)
        {
            WakingAt = WakeAt;
            Inner.Wake(userEntry with { Payload = default, Session = null });
            InvalidateWakeAt();
        }

        if (entry.IsTick)
        {
            return new ApplyResult(entry.Index, default) { Events = _events.Close(userEntry.Index) };
        }

        WakingAt = null;
        _result.ResetWrittenCount();
        ApplyOutcome outcome = Skip.OmitsCommand(entry) ? ApplyOutcome.Skipped : ApplyOutcome.Applied;
        if (outcome == ApplyOutcome.Applied && (_adapter is null || entry.RequiresVersion))
        {
            _adapter?.IsUsed = true;
            Inner.Apply(userEntry, _result);
            InvalidateWakeAt();
        }

        // The result of a skipped command is the type of its exception, if the skip names one.
        byte[] result = Skip.FindFor(entry)?.Cause is { } cause ? Encoding.UTF8.GetBytes(cause) : _result.WrittenSpan.ToArray();
        if (entry.Session is not null)
        {
            _sessions.CacheResult(userEntry.Index, entry.Session.Target, result, entry.Session.EvictsLowerNumbers, outcome);
        }

        if (entry.Key is not null)
        {
            _keys.Record(entry, entry.Key, outcome, result);
        }

        return new ApplyResult(entry.Index, result, outcome) { Events = _events.Close(userEntry.Index) };
    }

    /// <summary>Clears the cached wake-up time, because the state may have changed.</summary>
    private void InvalidateWakeAt() => _wakeAt = default;

    /// <summary>
    /// Captures the sessions, the keys and the state of the state machine; null if that does not support snapshots.
    /// </summary>
    public ISnapshotSource? Capture()
    {
        ISnapshotSource? source = Inner is IDiskStateMachine disk ? disk.Capture() : ActiveMachine.Capture();
        return source is null ? null : new SessionSource(SessionContent.PartsOf(_sessions.Capture(), _keys.Capture()), source);
    }

    /// <summary>Begins to restore a captured state.</summary>
    public ISnapshotSink BeginRestore() => BeginRestore(_sessions);

    /// <summary>Commits a snapshot that <see cref="BeginRestore()"/> has received.</summary>
    internal void Commit(ISnapshotSink sink, in SnapshotOp op)
    {
        Replay?.BeforeSnapshot(op.Through);
        (Inner as SimpleStateMachine)?.TypesOfSnapshot = op.StateTypes;
        ((SessionSink)sink).Commit(Disk, op.Checkpoint);
        Checksums.Replace(op.Checkpoint?.Manifest.Checksum ?? RunningChecksum.NotStarted(op.Through), op.Reason);
        Inner.Restored(op.Checkpoint?.LastClientIndex ?? op.Through, op.Reason);
    }

    private SessionSink BeginRestore(SessionTable? sessions) => new(
        sessions,
        _keys,
        Inner is IDiskStateMachine disk ? disk.BeginRestore() : BeginRestoreInMemory(),
        InvalidateWakeAt);

    private ISnapshotSink BeginRestoreInMemory() => _adapter?.BeginRestore() ?? Inner.BeginRestore();
}
