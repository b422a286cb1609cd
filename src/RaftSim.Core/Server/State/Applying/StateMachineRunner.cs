using System.Buffers;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// Calls a state machine for an <see cref="ApplyExecutor"/>, or for a replica in a test: it applies one entry, executes one query
/// or runs one step of a snapshot, and turns the exceptions of the state machine into errors.
/// </summary>
/// <remarks>
/// Not thread-safe, with one exception: <see cref="SnapshotOpKind.Read"/> may run on another thread, in parallel with
/// everything except <see cref="SnapshotOpKind.Capture"/>, <see cref="SnapshotOpKind.Release"/> and <see cref="Close"/>.
/// </remarks>
/// <param name="machine">The state machine with its client sessions.</param>
/// <param name="isSignal">
/// Selects exceptions that the state machine uses to signal to the caller. They are rethrown unchanged. <see langword="null"/>
/// for none.
/// </param>
internal sealed class StateMachineRunner(SessionMachine machine, Func<Exception, bool>? isSignal = null)
{
    internal const string UpgradeAdvice = "another version of the program has accepted this command, so upgrade this server. "
        + "If it has the newest version, go back to the previous one until the new one accepts the old commands";

    private readonly ArrayBufferWriter<byte> _queryResult = new();
    private readonly SortedDictionary<ulong, ISnapshotSource> _exports = [];
    private (ulong Number, ISnapshotSource Source)? _captured;
    private ISnapshotSink? _sink;

    /// <inheritdoc cref="CommonServerOptions.SkipSetting"/>
    internal string SkipSetting { get; set; } = "SkipCommands";

    /// <summary>The server's data directory, quoted for a shell; <see langword="null"/> if it has none.</summary>
    internal string? QuotedDataDirectory { get; set; }

    /// <summary>The directory of an on-disk state.</summary>
    internal string StateDirectory { get; set; } = "";

    /// <summary>Syncs that directory (fsync), so that its entries are durable.</summary>
    internal Action<string>? SyncDirectory { get; set; }

    public SessionMachine Machine => machine;

    public static string ProblemOf(in AppliedEntry entry, Exception cause) =>
        $"the state machine failed at index {entry.Index}: {cause.Message.TrimEnd('.')}";

    public static string DescribeFailure(Exception cause) => $"the state machine failed: {cause.Message}";

    /// <summary>
    /// Applies one committed entry. Throws <see cref="InvariantException"/> if the state machine throws: its state is
    /// then unknown, so the server must stop, unless it undoes the command. It also throws that, without an inner exception, if
    /// the entry ends a replay that has changed the state.
    /// </summary>
    public ApplyResult Apply(in AppliedEntry entry)
    {
        ApplyResult result;
        try
        {
            result = machine.Apply(entry);
        }
        catch (Exception e) when (RejectsRestore(e, entry.Restore))
        {
            // The state has not changed, because it changes only when a restore is committed.
            return RejectRestore(entry.Index, e.Message);
        }
        catch (Exception e) when (IsFailure(e))
        {
            string advice = e is PartialCommandException ? "" : AdviceFor(entry);
            throw new InvariantException(ProblemOf(entry, e) + advice, e);
        }

        return machine.Replay?.AfterApply(entry) is { } change ? throw new InvariantException(change) : result;
    }

    /// <summary>After <see cref="Apply"/> has failed: describes the failure, unless it is no property of the command.</summary>
    internal ApplyFailure? DescribeIfAlone(in AppliedEntry entry, Exception cause) => MayFailAlone(entry, cause)
        ? new(Skip.Of(entry, wakeAt: null) with { Cause = SkipMap.CauseOf(cause) }, entry.Term, ProblemOf(entry, cause),
            SkipHint(entry))
        : null;

    /// <summary>Whether an exception is a failure of the state machine, and no signal to the caller.</summary>
    internal bool IsFailure(Exception exception) => isSignal is null || !isSignal(exception);

    /// <summary>Releases the parts of an operator's restore that is in progress.</summary>
    internal void EndOperatorRestore() => Release(machine.Restore.End());

    /// <summary>Rejects the restore in progress. Its sink is released immediately, because memory may have run out.</summary>
    internal ApplyResult RejectRestore(LogIndex index, string error)
    {
        Release(machine.Restore.TakeSink());
        return machine.Restore.Reject(index, error);
    }

    /// <summary>
    /// After <see cref="Apply"/> has failed: the <see cref="CommonServerOptions.SkipCommands"/> value that skips the failing
    /// call; <see langword="null"/> if it cannot be skipped. Earlier skips are included, because a server may not have stored
    /// them yet.
    /// </summary>
    internal string? SkipValueFor(in AppliedEntry entry)
    {
        LogIndex index = entry.Index;
        bool canSkip = machine.WakingAt is not null || (SessionMachine.IsForMachine(entry, default) && !Skip.OmitsCommand(entry));
        IEnumerable<Skip> earlier = (entry.Skips ?? []).Where(skip => skip.Index <= index && !skip.IsAutomatic);
        return canSkip ? Skip.Join(earlier.Append(Skip.Of(entry, machine.WakingAt))) : null;
    }

    /// <summary>Executes a query. A query changes nothing, so a failure affects only its client.</summary>
    public QueryResult Query(ReadOnlyMemory<byte> query) =>
        BeginQuery(query, out Func<QueryResult>? continuation) ?? continuation!();

    /// <summary>
    /// Executes a query, or returns <see langword="null"/> if it may run concurrently with commands.
    /// <paramref name="continuation"/> must then be called once, on any thread. It ends early once
    /// <paramref name="isAbandoned"/> returns true, if the state machine allows that.
    /// </summary>
    internal QueryResult? BeginQuery(
        ReadOnlyMemory<byte> query, out Func<QueryResult>? continuation, Func<bool>? isAbandoned = null)
    {
        continuation = null;
        _queryResult.ResetWrittenCount();
        try
        {
            if (machine.Inner.BeginQuery(query) is { } write)
            {
                continuation = () => FinishQuery(write, machine.Inner.CanAbandonQueries ? isAbandoned : null);
                return null;
            }

            machine.Inner.Query(query, _queryResult);
            return new QueryResult(_queryResult.WrittenSpan.ToArray(), "");
        }
        catch (Exception e) when (IsFailure(e))
        {
            return QueryFailed(e);
        }
    }

    /// <summary>
    /// Executes a step of taking or restoring a snapshot. Returns the result to report, including errors of the state machine;
    /// <see langword="null"/> for the steps that are not reported. Throws <see cref="InvariantException"/> if the state machine
    /// fails in one of those, or while it changes an on-disk state; the server must then stop.
    /// </summary>
    public SnapshotOpResult? CarryOut(in SnapshotOp op)
    {
        switch (op.Kind)
        {
            case SnapshotOpKind.Release when _captured?.Number == op.Number:
                Release(TakeCaptured());
                return null;
            case SnapshotOpKind.Release:
                Release(TakeExport(op.Number));
                return null;
            case SnapshotOpKind.Read:
                return Read(SourceOf(op.Number), op);
            case SnapshotOpKind.AbandonRestore:
                Release(TakeSink());
                return null;
            case SnapshotOpKind.Restore or SnapshotOpKind.CommitRestore:
                Invariant.Require(_sink is not null, "BeginRestore must be called before a snapshot is restored");
                break;
        }

        try
        {
            return Step(op);
        }
        catch (Exception e) when (IsFailure(e) && machine.Disk is not null
            && op.Kind is SnapshotOpKind.Persist or SnapshotOpKind.CommitRestore)
        {
            // No queued operation may run after this, because it could persist the state that the failure left behind.
            throw new InvariantException(
                $"the state machine failed to store its state of index {op.Through}: {e.Message.TrimEnd('.')}. Fix the cause, "
                + "and start the server again with its data",
                e);
        }
        catch (Exception e) when (IsFailure(e))
        {
            return Failed(op, e);
        }
    }

    /// <summary>Whether a captured state is an operator's export, as opposed to the server's own snapshot.</summary>
    internal bool IsExport(ulong number) => _exports.ContainsKey(number);

    /// <summary>Returns a captured state; <see langword="null"/> if it was released.</summary>
    internal ISnapshotSource? SourceOf(ulong number) =>
        _captured?.Number == number ? _captured.Value.Source : _exports.GetValueOrDefault(number);

    /// <summary>
    /// Executes a Read from <see cref="SourceOf"/>. It may run concurrently with anything except the release of that source.
    /// </summary>
    internal SnapshotOpResult Read(ISnapshotSource? source, in SnapshotOp op)
    {
        try
        {
            // The bytes of a state that was released in the meantime are no longer needed.
            return new SnapshotOpResult(op.Kind, source is null ? 0 : op.Fill(source));
        }
        catch (Exception e) when (IsFailure(e))
        {
            return Failed(op, e);
        }
    }

    /// <summary>
    /// Releases captured states, aborts a restore and closes an on-disk state before the runner is discarded. Throws
    /// <see cref="InvariantException"/> if the state machine fails to do so.
    /// </summary>
    public void Close()
    {
        try
        {
            ReleaseSnapshots();
        }
        finally
        {
            Release(machine.Disk?.TakeOpened(), "close its state");
        }
    }

    private void ReleaseSnapshots()
    {
        try
        {
            Release(TakeSink());
        }
        finally
        {
            Release(TakeCaptured());
            EndOperatorRestore();
            foreach (ulong number in _exports.Keys.ToArray())
            {
                Release(TakeExport(number));
            }
        }
    }

    private static QueryResult QueryFailed(Exception cause) => new(null, $"the state machine failed the query: {cause.Message}");

    private static SnapshotOpResult Failed(in SnapshotOp op, Exception cause) => new(op.Kind, 0, DescribeFailure(cause));

    // A lack of memory is no property of the command, and a command that this build cannot read was accepted by another one.
    private bool MayFailAlone(in AppliedEntry entry, Exception cause) =>
        cause is not (OutOfMemoryException or PartialCommandException) && IsFailure(cause) && machine.WakingAt is null
        && SkipValueFor(entry) is not null && !IsRejected(entry);

    // Every command in the log has passed ValidateCommand, so one that fails it now was accepted by another version. That version
    // has applied it, and skipping it would lose an acknowledged write.
    private string AdviceFor(in AppliedEntry entry) =>
        machine.WakingAt is null && SessionMachine.IsForMachine(entry, default) && IsRejected(entry)
            ? $"; {UpgradeAdvice}"
            : SkipHint(entry);

    private bool IsRejected(in AppliedEntry entry)
    {
        try
        {
            machine.Inner.ValidateCommand(entry.CommandFor(machine.Inner));
            return false;
        }
        catch (Exception e) when (IsFailure(e))
        {
            return e is not (OutOfMemoryException or AmbiguousValueException);
        }
    }

    private string SkipHint(in AppliedEntry entry) => SkipValueFor(entry) is { } value
        ? InspectHint(entry.Index) + "; for the steps, run raftsim help poison-command"
            + $"; if no server has applied it, skip {(machine.WakingAt is null ? "the command" : "this call of Wake")} by "
            + $"starting each server that stops with the setting {SkipSetting}={value}"
        : "";

    // The index is that of Raft's log, which inspect takes. The state machine sees a higher one after a restore or a recovery.
    private string InspectHint(LogIndex index) => machine.WakingAt is null && QuotedDataDirectory is { } directory
        ? $"; to see the command, run raftsim storage inspect --data-dir {directory} --entries {index}..{index} --content"
        : "";

    private QueryResult FinishQuery(Action<IBufferWriter<byte>> write, Func<bool>? isAbandoned)
    {
        ArrayBufferWriter<byte> result = new();
        try
        {
            write(isAbandoned is null ? result : new AbandonableResult(result, isAbandoned));
            return new QueryResult(result.WrittenMemory, "");
        }
        catch (OperationCanceledException) when (isAbandoned?.Invoke() == true)
        {
            return new QueryResult(null, AbandonableResult.Error);
        }
        catch (Exception e) when (IsFailure(e))
        {
            return QueryFailed(e);
        }
    }

    private SnapshotOpResult Step(in SnapshotOp op)
    {
        switch (op.Kind)
        {
            case SnapshotOpKind.Capture:
                TakeCaptured()?.Dispose();
                if (machine.Capture() is not { } source)
                {
                    return new SnapshotOpResult(op.Kind, -1, $"{machine.Inner.GetType().Name} does not support snapshots");
                }

                _captured = (op.Number, new ItemBufferingSource(source));
                return new SnapshotOpResult(op.Kind) { Checksum = machine.Checksums.Running };
            case SnapshotOpKind.CaptureCopy:
                if (machine.Capture() is not { } export)
                {
                    return new SnapshotOpResult(op.Kind, -1, $"{machine.Inner.GetType().Name} does not support snapshots");
                }

                _exports.Add(op.Number, new ItemBufferingSource(export));
                return new SnapshotOpResult(op.Kind) { Name = machine.ActiveMachine.SnapshotName };
            case SnapshotOpKind.BeginRestore:
                TakeSink()?.Dispose();
                _sink = machine.BeginRestore();
                break;
            case SnapshotOpKind.Restore:
                _sink!.Write(op.Buffer.Span);
                break;
            case SnapshotOpKind.CommitRestore:
                using (ISnapshotSink sink = TakeSink()!)
                {
                    machine.Commit(sink, op);
                }

                return new SnapshotOpResult(op.Kind) { WakeAt = machine.WakeAt };
            case SnapshotOpKind.Open:
                return machine.Disk!.Open(StateDirectory, SyncDirectory) with { WakeAt = machine.WakeAt };
            case SnapshotOpKind.Persist:
                return machine.Disk!.Persist(op.Checkpoint);
            default:
                throw new ArgumentOutOfRangeException(nameof(op), op.Kind, "not a snapshot step");
        }

        return new SnapshotOpResult(op.Kind);
    }

    // A saved state that is truncated within its sessions violates an invariant during verification. That is not a signal either.
    private bool RejectsRestore(Exception exception, RestoreStep? step)
    {
        bool isStateIntact = step is { Verb: < RestoreVerb.Commit } && exception is not StateLostException;
        bool failedVerification = step is { Verb: RestoreVerb.Verify } && exception is InvariantException;
        return isStateIntact && (IsFailure(exception) || failedVerification);
    }

    private ISnapshotSource? TakeExport(ulong number) =>
        _exports.Remove(number, out ISnapshotSource? export) ? export : null;

    private ISnapshotSource? TakeCaptured()
    {
        ISnapshotSource? source = _captured?.Source;
        _captured = null;
        return source;
    }

    private ISnapshotSink? TakeSink()
    {
        ISnapshotSink? sink = _sink;
        _sink = null;
        return sink;
    }

    private void Release(IDisposable? resource, string action = "release a snapshot")
    {
        try
        {
            resource?.Dispose();
        }
        catch (Exception e) when (IsFailure(e))
        {
            throw new InvariantException($"the state machine failed to {action}: {e.Message}", e);
        }
    }
}
