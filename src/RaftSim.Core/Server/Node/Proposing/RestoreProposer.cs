using RaftSim.Raft;

namespace RaftSim.Server;

// Each step of a restore is a command in the log, and the state changes when the last step is applied. So consensus itself is
// unchanged: the state changes on every server at the same index, or on none. Failure modes, and why they cannot occur:
// 1. State machine safety, if one server committed a restore and another did not. The outcome depends only on the log: the steps,
//    and the term of each (LogRestore). The leader proposes the commit only after the whole state was accepted by its own state
//    machine, by a majority, and by every follower that keeps up (RestorePoll). Any other server that cannot accept it halts.
// 2. A restart or a snapshot mid-restore. No server takes a snapshot during a restore, so a server that restarts replays all
//    steps. An idle restore is aborted by its leader, or by the next leader's first entry. So snapshots and log compaction
//    resume.
// 3. Exactly-once semantics. Client sessions are left unchanged, so a retried command is not applied again.
// 4. Indexes fall, because the source cluster kept running after the state was saved. The commit raises them (ClientIndexes).
// 5. A deleted token is valid again. The commit of this cluster's own archive keeps it deleted (RestoredTokens).
//
// The next snapshot is taken right after the commit.

/// <summary>Proposes the steps by which an operator replaces the replicated state with a saved one.</summary>
internal sealed class RestoreProposer(
    ThisServer self, WatchedDisk disk, WallClock wallClock, Reporter events, IdGenerator identities, MemberDirectory members,
    ServerOutbox outbox, ClientRequests clients, ClusterState state, RestoreProgress restores, CommandGate gate,
    Proposer proposer, RevocationGate revocations)
{
    // How long a new leader waits for the free space of a server. A longer wait would exceed the default RpcHoldTimeout.
    private static readonly Duration _statsTimeout = Duration.Seconds(1);

    private LogIndex _lastStep;
    private RestorePoll? _poll;

    /// <summary>When an idle restore is aborted.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    private LogIndex LastClientIndex => self.Raft.LastIndex + state.RestoreIndexOffset;

    /// <summary>Proposes a step, leaves the request waiting, or refuses it.</summary>
    public void Propose(PendingRequest pending, RestoreSnapshotRequest request, MonoTime now)
    {
        if (request.Step is { Verb: RestoreVerb.Begin, Bytes: > 0 } && AwaitsStats(now))
        {
            pending.BlockedReason = "the new leader does not know the free disk space of all servers yet: try again";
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

        if (request.Step.Verb is RestoreVerb.Write or RestoreVerb.Commit && !CheckFollowers(pending, request.Step, now))
        {
            return;
        }

        bool commits = request.Step.Verb == RestoreVerb.Commit && restores.IsOpen(request.Step.Restore);
        SnapshotManifest? manifest = commits ? restores.Current!.Manifest : null;
        RestoreStep step = request.Step;
        if (manifest is not null && IsFromOtherCluster(manifest, step) && !TryRaiseIndexes(pending, manifest, ref step, now))
        {
            return;
        }

        RestoreCommand command = new(manifest is null ? step : revocations.Approve(step, manifest), request.Payload)
        {
            Id = pending.Command,
            Time = wallClock.At(now),
            RequiredVersion = manifest?.UsedVersion ?? 0,
        };
        proposer.Propose(pending, command, now);
    }

    /// <summary>Handles a server's response to a stats request. Returns whether waiting steps should be retried.</summary>
    public bool HandleStats(in Envelope envelope, StatsReply reply, MonoTime now)
    {
        members.SenderOf(envelope)!.StatsTerm = self.Raft.Term;
        return reply is { Round: 0, Restore: { } status } && _poll?.Record(envelope, status, now) == true;
    }

    /// <summary>Leader only: aborts an idle restore. A client that has disconnected must not block log compaction.</summary>
    public bool AbortIfIdle(MonoTime now)
    {
        if (restores.Current is not { } restore)
        {
            Stop();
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
            Time = wallClock.At(now),
        };
        return proposer.ProposeInternal(abort, now) is not null;
    }

    /// <summary>Stops watching the restore, because the term has ended.</summary>
    public void Stop()
    {
        NextDeadline = MonoTime.Never;
        _poll = null;
    }

    // Returns whether a step may be proposed. Otherwise refuses the request, or leaves it waiting.
    private bool CheckFollowers(PendingRequest pending, RestoreStep step, MonoTime now)
    {
        // A step of any other restore has no effect.
        if (restores.Current is not { } restore || restore.Id != step.Restore || restore.Term != self.Raft.Term)
        {
            return true;
        }

        if (_poll?.Restore != restore)
        {
            _poll = new RestorePoll(self, members, outbox, restore);
        }

        _poll.Send(step.Verb, now);

        // An older state machine may fail to read the state, but the version explains that better.
        string? error = _poll.FindRejection();
        if (error is not null && gate.VersionRefusal(pending.Request, restore.Manifest?.UsedVersion ?? 0) is { } tooOld)
        {
            clients.Complete(pending, tooOld);
            return false;
        }

        if (error is null && step.Verb == RestoreVerb.Commit)
        {
            if (_poll.IsPending(step.Number, now))
            {
                NextDeadline = now + SnapshotExports.IdleTimeout;
                return false;
            }

            error = _poll.CheckMajority(step.Number);
        }

        if (error is not null)
        {
            clients.Complete(pending, new ErrorReply(ServerErrorKind.Refused, error));
        }

        return error is null;
    }

    private bool AwaitsStats(MonoTime now) => self.Listening.Elapsed(members.LeaderSince, now) < _statsTimeout
        && self.Raft.Configuration.Servers.ToArray().Any(
            server => server.Id != self.Id && members.Find(server)?.StatsTerm != self.Raft.Term);

    // Returns whether the commit may be proposed. Otherwise refuses the request.
    private bool TryRaiseIndexes(PendingRequest pending, SnapshotManifest saved, ref RestoreStep commit, MonoTime now)
    {
        WallTime time = wallClock.At(now);
        if (ClientIndexes.CheckDate(time.ToDateTimeOffset(), $"the leader {self.Options.Name}") is { } wrongDate)
        {
            clients.Complete(pending, new ErrorReply(ServerErrorKind.Refused, wrongDate));
            return false;
        }

        LogIndex savedIndex = saved.ClientIndexOf(commit.SavedIndex);
        LogIndex known = LogIndex.Max(savedIndex, LastClientIndex);
        if (ClientIndexes.WarnIfAheadOfClock(known, time) is { } warning)
        {
            events.ReportRefusal(EventAction.RestoreState, ReasonCode.None, warning, default);
        }

        // Every server adds the saved offset again.
        commit = commit with
        {
            SavedIndex = commit.SavedIndex + (ClientIndexes.AboveLost(known, time) - savedIndex),
            RaisesIndexes = true,
        };
        return true;
    }

    // The cluster's id does not tell: a recovered copy of a data directory has that of its original, but issues its own indexes.
    private bool IsFromOtherCluster(SnapshotManifest saved, RestoreStep commit) =>
        saved.ClientIndexOf(commit.SavedIndex) > LastClientIndex || !ArchiveOrigin.SharesMember(saved, self.Raft.Configuration);

    // An on-disk state cannot be snapshotted during a restore. If the quorum came to depend on a voter that needs a snapshot, the
    // restore could never finish.
    private ServerId? VoterNeedingSnapshot() => self.HasStateOnDisk
        ? self.Raft.GetProgress()
            .Where(other => other.Match < self.Raft.LogStart.Index && other.Server != self.Id)
            .Where(other => self.Raft.Configuration.IsVoter(other.Server))
            .Select(static other => (ServerId?)other.Server).FirstOrDefault()
        : null;

    // The free space reported by a failed server may be stale.
    private string? CheckFreeSpace(long bytes, MonoTime now)
    {
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            long? reported = members.IsAlive(server, now) ? members.Find(server)?.FreeBytes : null;
            long? free = server.Id == self.Id ? disk.FreeBytes : reported;
            if (RestoreSpace.Check(members.DisplayName(server.Id), bytes, free) is { } problem)
            {
                return problem;
            }
        }

        return null;
    }
}
