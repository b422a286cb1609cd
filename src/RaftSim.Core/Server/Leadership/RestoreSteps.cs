using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Server;

// Each step of a restore is a command in the log, and the state changes when the last step is applied. So consensus itself is
// unchanged: the state changes on every server at the same index, or on none. Failure modes, and why they cannot occur:
// 1. State machine safety, if one server committed a restore and another did not. The outcome depends only on the log: the steps,
//    and the term of each (LogRestore). The leader proposes the commit only after its own state machine has accepted the whole
//    state, so a server that cannot accept it is faulty and halts.
// 2. A restart or a snapshot mid-restore. No server takes a snapshot during a restore, so a server that restarts replays all
//    steps. An idle restore is aborted by its leader, or by the next leader's first entry. So snapshots and log compaction
//    resume.
// 3. Exactly-once semantics. Client sessions are left unchanged, so a retried command is not applied again.
// 4. A server on an older version would halt at such a command. So no restore starts while the cluster has one.

/// <summary>Proposes the steps by which an operator replaces the replicated state with a saved one.</summary>
internal sealed class RestoreSteps(
    ThisServer self, IdGenerator identities, MemberDirectory members, ClientRequests clients, RestoreProgress restores,
    Compatibility compatibility, Proposer proposer)
{
    // The source cluster kept running after the state was saved, and its clients know those indexes as fencing tokens and watch
    // positions. So this cluster continues far above them.
    private const ulong IndexGap = 1_000_000_000;

    private LogIndex _lastStep;

    /// <summary>When an idle restore is aborted.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>Proposes a step, leaves the request waiting, or refuses it.</summary>
    public void Propose(PendingRequest pending, RestoreSnapshotRequest request, MonoTime now)
    {
        if (request.Step.Verb == RestoreVerb.Begin && compatibility.IsWaitingForVersions(pending))
        {
            return;
        }

        if (request.Step.Verb == RestoreVerb.Begin && CheckFreeSpace(request.Step.Bytes, now) is { } spaceError)
        {
            clients.Complete(pending, new ErrorReply(ServerErrorKind.Refused, spaceError));
            return;
        }

        if (request.Step.Verb == RestoreVerb.Begin && VoterNeedingSnapshot() is { } voter)
        {
            pending.BlockedReason = $"{members.DisplayName(voter)} may need a snapshot, and would get none during the restore: "
                + "wait until it has caught up, or remove it";
            return;
        }

        if (request.Step.Verb == RestoreVerb.Commit
            && !restores.IsVerified(request.Step.Restore, request.Step.Number, out ErrorReply? refusal))
        {
            // The verify step may be among the committed entries that have not reached the applier yet.
            if (refusal is not null && !self.Raft.HasApplyBacklog)
            {
                clients.Complete(pending, refusal);
            }

            return;
        }

        bool commits = request.Step.Verb == RestoreVerb.Commit && restores.IsOpen(request.Step.Restore);
        LogIndex saved = request.Step.SavedIndex + (commits && IsFromOtherCluster(restores.Current!.Manifest) ? IndexGap : 0);
        RestoreCommand step = new(request.Step with { SavedIndex = saved }, request.Payload)
        {
            Id = pending.Command,
            Time = self.WallTimeAt(now),
            RequiredVersion = commits ? restores.Current!.Manifest?.UsedVersion ?? 0 : 0,
        };
        proposer.Propose(pending, step, now);
    }

    /// <summary>Leader only: aborts an idle restore. A client that has disconnected must not block log compaction.</summary>
    public bool AbortIfIdle(MonoTime now)
    {
        if (restores.Current is not { } restore)
        {
            NextDeadline = MonoTime.Never;
            return false;
        }

        if (_lastStep != restore.LastStep || NextDeadline == MonoTime.Never || restores.IsVerifying)
        {
            _lastStep = restore.LastStep;
            NextDeadline = now + SnapshotExports.IdleTimeout;
        }

        if (now < NextDeadline)
        {
            return false;
        }

        NextDeadline = now + SnapshotExports.IdleTimeout;
        restores.ReportDropped("it paused for too long");
        RestoreCommand abort = new(new RestoreStep(RestoreVerb.Abandon, restore.Id), default)
        {
            Id = identities.NextCommand(self.Id),
            Time = self.WallTimeAt(now),
        };
        return proposer.ProposeInternal(abort, now) is not null;
    }

    /// <summary>Stops watching the restore, because the term has ended.</summary>
    public void Stop() => NextDeadline = MonoTime.Never;

    private bool IsFromOtherCluster(SnapshotManifest? saved)
    {
        try
        {
            return !WireCodec.Configurations.Decode(saved?.Configuration ?? default).Servers.ToArray().Any(
                savedServer =>
                    self.Raft.Configuration.TryFind(savedServer.Id, out ConfiguredServer now) && now.Disk == savedServer.Disk);
        }
        catch (InvariantException)
        {
            return true;
        }
    }

    // An on-disk state cannot be snapshotted during a restore. If the quorum came to depend on a voter that needs a snapshot, the
    // restore could never finish.
    private ServerId? VoterNeedingSnapshot() => self.HasStateOnDisk
        ? self.Raft.GetProgress()
            .Where(other => other.Match < self.Raft.LogStart.Index && other.Server != self.Id)
            .Select(static other => (ServerId?)other.Server).FirstOrDefault(id => self.Raft.Configuration.IsVoter(id!.Value))
        : null;

    // The free space reported by a failed server may be stale.
    private string? CheckFreeSpace(long bytes, MonoTime now)
    {
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            long? reported = members.IsAlive(server, now) ? members.Find(server)?.FreeBytes : null;
            long? free = server.Id == self.Id ? self.FreeBytes() : reported;
            if (RestoreSpace.Check(members.DisplayName(server.Id), bytes, free) is { } problem)
            {
                return problem;
            }
        }

        return null;
    }
}
