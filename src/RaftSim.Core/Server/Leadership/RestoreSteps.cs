using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Server;

// Each step of a restore is a command in the log, and the state changes when the last step is applied. So consensus itself
// works as always: the state changes on every server at the same index, or on none. What could break, and why it does not:
// 1. State machine safety, if one server committed a restore and another did not. Only the log decides: the steps, and
//    the term of each (LogRestore). The leader proposes the commit only after its own state machine has accepted the
//    whole state, so a server that cannot accept it is defective and stops.
// 2. A restart or a snapshot in the middle. No server takes a snapshot during a restore, so a server that restarts
//    applies all steps again. If a restore is not continued, its leader drops it, or the first entry of the next leader
//    does. So snapshots continue, and with them the compaction of the log.
// 3. Exactly once: client sessions stay as they are, so a repeated command is not applied again.
// 4. A server of an older version would stop at such a command. So no restore begins while the cluster has one.

/// <summary>Proposes the steps by which an operator replaces the replicated state with a saved one.</summary>
internal sealed class RestoreSteps(
    ThisServer self, Identities identities, MemberDirectory members, Callers callers, RestoreProgress restores,
    Compatibility compatibility, Proposer proposer)
{
    // Another cluster has gone on after the state was saved. Its callers know those indexes, as fencing numbers and as places in
    // a watch. So this cluster continues far above them.
    private const ulong IndexGap = 1_000_000_000;

    private LogIndex _lastStep;

    /// <summary>When an idle restore is dropped.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>Proposes a step, lets the request wait, or refuses it.</summary>
    public void Propose(PendingRequest pending, RestoreSnapshotRequest request, MonoTime now)
    {
        if (request.Step.Verb == RestoreVerb.Begin && compatibility.IsWaitingForVersions(pending))
        {
            return;
        }

        if (request.Step.Verb == RestoreVerb.Begin && LackOfSpace(request.Step.Bytes, now) is { } lack)
        {
            callers.Complete(pending, new ErrorReply(ServerErrorKind.Refused, lack));
            return;
        }

        if (request.Step.Verb == RestoreVerb.Begin && VoterWithoutState() is { } voter)
        {
            pending.Obstacle = $"{members.Display(voter)} may need a snapshot, and would get none during the restore: "
                + "wait until it has caught up, or remove it";
            return;
        }

        if (request.Step.Verb == RestoreVerb.Commit
            && !restores.IsVerified(request.Step.Restore, request.Step.Number, out ErrorReply? refusal))
        {
            // The step that verifies may be among committed entries that wait to be handed out.
            if (refusal is not null && !self.Raft.IsHoldingCommitted)
            {
                callers.Complete(pending, refusal);
            }

            return;
        }

        bool commits = request.Step.Verb == RestoreVerb.Commit && restores.IsOpen(request.Step.Restore);
        LogIndex saved = request.Step.SavedIndex + (commits && IsOfOtherCluster(restores.Current!.Manifest) ? IndexGap : 0);
        RestoreCommand step = new(request.Step with { SavedIndex = saved }, request.Payload)
        {
            Id = pending.Command,
            Time = self.WallTimeAt(now),
            RequiredVersion = commits ? restores.Current!.Manifest?.UsedVersion ?? 0 : 0,
        };
        proposer.Propose(pending, step, now);
    }

    /// <summary>
    /// Drops an idle restore, on the leader. A caller that has gone away must not prevent the compaction of the log.
    /// </summary>
    public bool AbandonIfIdle(MonoTime now)
    {
        if (restores.Current is not { } restore)
        {
            NextDeadline = MonoTime.Never;
            return false;
        }

        if (_lastStep != restore.LastStep || NextDeadline == MonoTime.Never || restores.IsVerifying)
        {
            _lastStep = restore.LastStep;
            NextDeadline = now + StateCopies.OperatorPatience;
        }

        if (now < NextDeadline)
        {
            return false;
        }

        NextDeadline = now + StateCopies.OperatorPatience;
        restores.ReportDropped("it paused for too long");
        RestoreCommand abandon = new(new RestoreStep(RestoreVerb.Abandon, restore.Name), default)
        {
            Id = identities.NextCommand(self.Id),
            Time = self.WallTimeAt(now),
        };
        return proposer.ProposeOwn(abandon, now) is not null;
    }

    /// <summary>Stops watching the restore, because the term has ended.</summary>
    public void Stop() => NextDeadline = MonoTime.Never;

    private bool IsOfOtherCluster(SnapshotManifest? saved)
    {
        try
        {
            return !WireCodec.Configurations.Decode(saved?.Configuration ?? default).Servers.ToArray().Any(
                then => self.Raft.Configuration.TryFind(then.Id, out ConfiguredServer now) && now.Disk == then.Disk);
        }
        catch (InvariantException)
        {
            return true;
        }
    }

    // A state on disk cannot be copied during a restore. If the majority came to need such a voter, the restore could never end.
    private ServerId? VoterWithoutState() => self.HasStateOnDisk
        ? self.Raft.GetProgress()
            .Where(other => other.Match < self.Raft.LogStart.Index && other.Server != self.Id)
            .Select(static other => (ServerId?)other.Server).FirstOrDefault(id => self.Raft.Configuration.IsVoter(id!.Value))
        : null;

    // What a failed server has reported may no longer be true.
    private string? LackOfSpace(long bytes, MonoTime now)
    {
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            long? reported = members.IsAlive(server, now) ? members.Find(server)?.FreeBytes : null;
            long? free = server.Id == self.Id ? self.FreeBytes() : reported;
            if (RestoreSpace.Problem(members.Display(server.Id), bytes, free) is { } problem)
            {
                return problem;
            }
        }

        return null;
    }
}
