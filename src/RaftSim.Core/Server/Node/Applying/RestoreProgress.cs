using System.Text;

namespace RaftSim.Server;

/// <summary>
/// Tracks an operator's restore through the log, and holds the verdict of this server's state machine on the saved state.
/// </summary>
internal sealed class RestoreProgress(ThisServer self, Reporter events, ReplicatedState replicated, IApplyStage apply)
{
    // A status must fit into a small message.
    private const int ErrorBytesMax = 500;

    // The verdict of this server's own state machine on a restore, after all its parts are written. A client on another server
    // may receive the verdict of that server's state machine first, and then request the commit too early. A verdict applies to a
    // specific part count: it is void if more parts were written since.
    private ((LogIndex Restore, ulong Parts) State, LogIndex Index) _verifying;
    private (LogIndex Restore, ulong Parts) _verified;
    private string? _error;

    // The state machine's first rejection of a step of a restore.
    private (LogIndex Restore, string? Error) _rejected;

    /// <summary>The restore that is in progress; <see langword="null"/> for none.</summary>
    public LogRestore? Current => replicated.Restoring;

    /// <summary>Whether the state machine is verifying the saved state.</summary>
    public bool IsVerifying => _verifying.Index > LogIndex.Zero;

    /// <summary>How many restores were committed since startup.</summary>
    public int CompletedCount { get; private set; }

    /// <summary>The reply to a step of a restore that is no longer in progress.</summary>
    public ErrorReply AbortedReply => new(ServerErrorKind.Refused, Current?.Error
        ?? "the restore was aborted, because leadership changed, another restore began or it paused for too long");

    /// <summary>Whether the given restore is in progress.</summary>
    public bool IsOpen(LogIndex restore) => Current?.Id == restore;

    /// <summary>
    /// Whether the state machine has accepted the saved state. If not, <paramref name="rejection"/> is the reason, or
    /// <see langword="null"/> while the verdict is pending.
    /// </summary>
    public bool IsVerified(LogIndex restore, ulong parts, out ErrorReply? rejection)
    {
        rejection = null;
        if ((restore, parts) == _verified)
        {
            return true;
        }

        if (!IsOpen(restore))
        {
            rejection = AbortedReply;
        }
        else if (_error is not null)
        {
            rejection = new ErrorReply(ServerErrorKind.Refused, _error);
        }
        else if (_verifying.State != (restore, parts))
        {
            // A new leader may not know yet that the Verify step was committed. Its first entry drops the restore anyway.
            rejection = Current!.Term < self.Raft.Term
                ? AbortedReply
                : new ErrorReply(ServerErrorKind.Refused, $"restore {restore} was not verified");
        }

        return false;
    }

    /// <summary>Returns this server's status, for a leader that asks about a restore.</summary>
    public RestoreStatus Report(LogIndex asked, LogIndex applied, LogIndex submitted)
    {
        if (asked > LogIndex.Zero)
        {
            apply.RecordRestorePoll(asked);
        }

        return new(Current?.Id ?? LogIndex.Zero, applied)
        {
            IsApplying = applied < submitted,
            VerifiedParts = IsOpen(_verified.Restore) ? _verified.Parts : 0,
            Error = IsOpen(_rejected.Restore) ? _rejected.Error : null,
        };
    }

    /// <summary>Records a committed step, whose client may be waiting on this server.</summary>
    public void RecordStep(RestoreCommand command, LogIndex index, PendingRequest? pending)
    {
        if (command.Step.Verb == RestoreVerb.Verify)
        {
            // The state machine may reject a state that it has accepted before, so only the latest verification counts.
            _verifying = ((command.Step.Restore, command.Step.Number), index);
            _verified = default;
            _error = null;
        }
        else if (command.Step.Verb == RestoreVerb.Commit)
        {
            TokenChanges tokens = RecordCompleted(index);
            pending?.TokenChanges = tokens.IsEmpty ? null : tokens;
        }
    }

    /// <summary>Looks for the verdict among the results of the state machine.</summary>
    public void RecordApplied(LogIndex through, IReadOnlyList<ApplyResult> results)
    {
        RecordRejection(results);
        if (!IsVerifying || _verifying.Index > through)
        {
            return;
        }

        foreach (ApplyResult result in results)
        {
            if (result.Index == _verifying.Index)
            {
                bool isRejected = result.Outcome == ApplyOutcome.RestoreRefused;
                if (!isRejected)
                {
                    _verified = _verifying.State;
                }

                _error = isRejected ? Encoding.UTF8.GetString(result.Result.Span) : null;
            }
        }

        _verifying = default;
    }

    /// <summary>Reports that the restore has ended without effect.</summary>
    public void ReportDropped(string reason) => events.Raise(
        ServerEventKind.Snapshot,
        new(EventAction.RestoreState, EventPhase.Dropped),
        $"an unfinished restore was aborted: {reason}");

    private void RecordRejection(IReadOnlyList<ApplyResult> results)
    {
        if (Current is not { } restore || _rejected.Restore == restore.Id)
        {
            return;
        }

        foreach (ApplyResult result in results)
        {
            if (result.Outcome == ApplyOutcome.RestoreRefused && result.Index > restore.Id)
            {
                ReadOnlySpan<byte> error = result.Result.Span;
                _rejected = (restore.Id, Encoding.UTF8.GetString(error[..Math.Min(error.Length, ErrorBytesMax)]));
                return;
            }
        }
    }

    private TokenChanges RecordCompleted(LogIndex index)
    {
        CompletedCount++;
        (SnapshotManifest saved, TokenChanges tokens) = replicated.TakeCompletedRestore();
        if (!ArchiveOrigin.IsOwn(saved, self.Cluster, self.Raft.Configuration))
        {
            // The tokens of another cluster are new here.
            tokens = tokens with { Revived = [] };
        }

        if (index > self.RecoveredThrough)
        {
            ReportCompleted(index, tokens);
        }

        return tokens;
    }

    private void ReportCompleted(LogIndex index, TokenChanges tokens)
    {
        string[] dropped = [.. tokens.Dropped.Select(static token => token.Accessor)];
        events.Raise(ServerEventKind.Snapshot, new(EventAction.RestoreState, EventPhase.Done),
            $"the replicated state was replaced by a saved one at index {index}"
            + (dropped.Length > 0 ? $", which has dropped these tokens: {TokenChanges.Abbreviate(dropped)}" : ""));
        if (tokens.Revived.Count > 0)
        {
            events.Raise(ServerEventKind.Refused, new(EventAction.RestoreState, EventPhase.Refused, ReasonCode.OlderRelease),
                TokenChanges.DescribeRevived(TokenChanges.Abbreviate(tokens.Revived)));
        }
    }
}
