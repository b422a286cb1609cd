using RaftSim.Raft;

namespace RaftSim.Server;

// A command for which Apply throws fails alone, if all members fail at it. docs/internals/FAILED_COMMANDS.md has the argument.
//
// Invariants, and the rules that keep them:
// 1. An acknowledged command is never skipped automatically. Only a server that is a member at an entry acknowledges it
//    (Applier). The leader proposes the skip only if no member was removed since the entry, and all have promised
//    (SkipAgreement).
// 2. A server promises only a command that it has never completed, in any process. It applies only entries that are durable in
//    its log, so an entry that it has completed before a restart is in the log at startup. It promises none of those, unless
//    a record shows that no process has reached them: its latest promise, or that of a graceful stop (Promises).
// 3. A promise is kept. It is durable before it is announced, and blocks the command in every later process, whatever its build.
// 4. A promise is withdrawn only if it can no longer lead to a skip: a member has completed the command, or was removed.
// 5. Nothing sees a half-changed state. The executor holds all work from the failure on (ApplyExecutor), and goes on only
//    after the state is rebuilt (StateRebuilder, ApplyQueue).
// 6. All servers skip the same commands, with the same result. Only a committed SkipCommand skips, and it names the exception.
//    A server that was no member, and has completed the command, stops before it uses a later result (SkipTracker).

/// <summary>Makes and withdraws this server's promise not to complete a command for which its state machine has thrown.</summary>
internal sealed class FailedCommands(
    ThisServer self, SkipState skips, MemberDirectory members, Shutdown shutdown, Applier applier, Snapshots snapshots)
{
    // The error with which to stop once the withdrawal is durable.
    private string? _stopError;

    /// <summary>Handles an exception in Apply: rebuilds the state before the command, or stops the server.</summary>
    public void HandleFailure(ApplyFailure failure)
    {
        applier.Queue.BeginRebuild(failure);
        bool needsPromise = skips.Failed is not null;
        if (needsPromise && !skips.Promises.IsFirstAttempt(failure.Position))
        {
            shutdown.Fail(failure.Describe($"{self.Options.Name} may have applied it before its restart"));
        }
        else if (snapshots.TryRebuild(failure) is { } obstacle)
        {
            shutdown.Fail(failure.Describe(obstacle));
        }
        else
        {
            // The others would reach the command only with the next heartbeat.
            applier.AnnounceCommit();
        }
    }

    /// <summary>Handles the announcement of a server of this cluster, which may show that the awaited command stands.</summary>
    public void HandleAnnouncement(in Envelope envelope, Announcement announcement)
    {
        if (skips.AwaitedByPromise is null)
        {
            return;
        }

        // A member that was added after the skip proves nothing. Its addition is committed only if the skip is, too.
        applier.Queue.Release();
        if (skips.AwaitedByPromise is not { } skip)
        {
            return;
        }

        if (announcement.HasCompleted(skip) && IsCommittedMember(envelope))
        {
            Withdraw(skip, skips.Failed?.DescribeAsCompletedBy(announcement.Name));
        }
        else if (announcement.SkipFloor >= skip.Index && snapshots.IsWaitingToInstall(skip.Index))
        {
            // No server remembers the skip, and the snapshot is queued behind the command.
            shutdown.Fail($"{self.Options.Name} has fetched a snapshot while it waited at {skip.Description}: start it again");
        }
    }

    /// <summary>Runs pending work. The apply queue must have released what it can.</summary>
    public void Advance()
    {
        if (_stopError is not null)
        {
            return;
        }

        if (skips.AwaitedByPromise is { } skip)
        {
            WithdrawIfUseless(skip);
        }
        else if (skips.Failed is { } failure && !skips.Promises.Skips.Contains(failure.Skip))
        {
            skips.Promises.Make(failure.Skip);
        }
    }

    /// <summary>Ends the work of the state machine in a graceful stop. Returns whether there is a record to write.</summary>
    public bool TryRecordStop()
    {
        if (applier.Queue.Halt() is not { } last || !shutdown.NeedsStopRecord)
        {
            return false;
        }

        skips.Promises.Stop(last);
        return true;
    }

    /// <summary>Stops the server once its withdrawal of a promise is durable, if its state machine has thrown there.</summary>
    public void StopIfWithdrawn()
    {
        if (_stopError is not null && skips.Promises.IsDurable && !self.IsFailed)
        {
            shutdown.Fail(_stopError);
        }
    }

    private void WithdrawIfUseless(Skip skip)
    {
        if (skips.Members.FindRemovedAfter(skip.Index, IsCommitted) is { } removed)
        {
            string name = members.DisplayName(removed);
            Withdraw(skip, skips.Failed?.Describe($"{name} was removed from the cluster, and may have applied it"));
        }
        else if (skips.Lookahead.LatestFailed > skip.Index)
        {
            // All members have passed this command, and its skip would precede that of the later one.
            Withdraw(skip, skips.Failed?.DescribeAsCompletedBy("another server"));
        }
    }

    // A process that has only found the promise in its log may have a build that applies the command, so it goes on.
    private void Withdraw(Skip skip, string? error)
    {
        skips.Promises.Withdraw(skip);
        _stopError = error;
    }

    private bool IsCommitted(LogPosition entry) =>
        entry.Index <= self.Raft.KnownCommit && self.Raft.IsOfTerm(entry.Index, entry.Term);

    private bool IsCommittedMember(in Envelope sender) =>
        skips.Members.LastWhere(IsCommitted).TryFind(sender.From, out ConfiguredServer server)
        && server.Disk == sender.FromDisk && members.Addresses.IsAt(server, sender.FromAddress);
}
