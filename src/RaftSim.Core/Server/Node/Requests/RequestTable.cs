namespace RaftSim.Server;

/// <summary>
/// Dispatches each kind of request to the component that serves it, and holds the kind-specific rules.
/// <see cref="RequestRouter"/> treats all kinds alike. A new read needs a case in <see cref="ServeRead"/>, a new write one in
/// <see cref="Execute"/>.
/// </summary>
internal sealed class RequestTable(
    ThisServer self, WallClock wallClock, ClientRequests clients, StatusReports reports, Applier applier,
    SnapshotExports exports, Compatibility compatibility, Discovery discovery, Leadership leadership, Reads reads,
    Queries queries, StopChecks stopChecks)
{
    // By the first four words, HTTP clients of every release know that nothing was done, and try their next address.
    private ErrorReply Replaying => new(
        ServerErrorKind.NoLeader,
        $"Not ready to serve: {self.Options.Name} has not applied its log since its start"
            + (self.Raft.Leader.IsNone ? ", and knows no leader" : "") + "; retry, or use another server")
    {
        Reason = ReasonCode.Unavailable,
    };

    /// <summary>Returns why a request is refused before anything is done; <see langword="null"/> if it is not.</summary>
    public ErrorReply? RejectionReason(ServerRequest request, MonoTime now) => request switch
    {
        _ when FindInvalidMember(request) is { } problem =>
            new ErrorReply(ServerErrorKind.Refused, $"{request.GetType().Name}.{problem}"),
        LeaveRequest when !self.IsStarted =>
            new ErrorReply(ServerErrorKind.Refused, $"{self.Options.Name} has not read its data directory yet"),

        // The first record written is the bootstrap token. It must not be issued by a cluster that an operator mistakes for the
        // old one.
        WriteRecordsRequest when applier.State.AclRecords.Index == LogIndex.Zero => discovery.Misrouted.CheckClusterConflict(now),
        ProposeRequest { Key: { } key } => key.Problem(self.Options.StateLimits.KeyLifetimeSecondsMin) is { } problem
            ? new ErrorReply(ServerErrorKind.Refused, problem)
            : null,
        _ => ValidateSession(request),
    };

    /// <summary>
    /// Returns the reply to a request in a session of another cluster, which is not open here; otherwise <see langword="null"/>.
    /// A server that has no cluster yet has no leader either, so its requests wait until this can be decided.
    /// </summary>
    public ServerReply? ReplyToForeignSession(ServerRequest request) => request switch
    {
        _ when request.SessionCluster.IsNone || self.Cluster.IsNone || request.SessionCluster == self.Cluster => null,
        CloseSessionRequest => new DoneReply(),
        _ => new ErrorReply(
            ServerErrorKind.SessionGone,
            $"the session was opened in cluster {request.SessionCluster}, but {self.Options.Name} is in cluster {self.Cluster}: "
                + "open a new session; a command sent in the old one may have been applied")
        {
            Reason = ReasonCode.SessionNotOpen,
        },
    };

    /// <summary>Serves a request that needs no leader.</summary>
    public void ServeLocally(PendingRequest pending, MonoTime now)
    {
        switch (pending.Request)
        {
            case GetAgentRequest { StopCheck: { } check }:
                if (stopChecks.Continue(pending, check, now) is { } decided)
                {
                    clients.Complete(pending, decided);
                }

                break;
            case GetAgentRequest:
                clients.Complete(pending, reports.DescribeAgent(now) with { Reasons = discovery.Reasons.List(now) });
                break;
            case JoinRequest:
                if (discovery.OperatorJoins.Continue(pending, now) is { } joined)
                {
                    clients.Complete(pending, joined);
                }

                break;
            case QueryRequest when discovery.Init.IsAwaited:
                // The empty state is no earlier state of the cluster whose data this server lacks.
                break;
            case QueryRequest when applier.IsReplaying:
                // It waits, as any read waits for a leader.
                break;
            case GetAutopilotConfigRequest or GetRecordsRequest { IsCacheComplete: false } when applier.IsReplaying:
                // A status and a token check begin with these, and must not wait for them.
                clients.Complete(pending, Replaying);
                break;
            default:
                ServeRead(pending);
                break;
        }
    }

    /// <summary>Serves a request on the leader. One that cannot be served yet stays waiting.</summary>
    public void Execute(PendingRequest pending, MonoTime now)
    {
        if (pending.IsDeferred || !TryApproveLevel(pending))
        {
            return;
        }

        Proposer proposer = leadership.Proposer;
        CommandId id = pending.Command;
        WallTime time = wallClock.At(now);
        switch (pending.Request)
        {
            case ProposeRequest { Session: null } propose:
                KeyUse? key = propose.Key is null
                    ? null
                    : KeyUse.Of(propose.Key, self.Options.IdempotencyKeysMax, self.Options.StateLimits);
                proposer.Propose(pending, new UserCommand(propose.Payload) { Id = id, Time = time, Key = key }, now);
                break;
            case ProposeRequest or OpenSessionRequest or KeepSessionRequest or CloseSessionRequest:
                proposer.ProposeInSession(pending, now);
                break;
            case SetAutopilotConfigRequest { IsCasClientIndex: true } when !self.HasAppliedEarlierTerms:
                // An entry of an earlier term may still raise the offset that converts its index.
                break;
            case SetAutopilotConfigRequest set:
                proposer.Propose(pending, new SetAutopilotCommand(set.Config, CasOf(set)) { Id = id, Time = time }, now);
                break;
            case WriteRecordsRequest write:
                proposer.Propose(pending, new WriteRecordsCommand(write.Writes) { Id = id, Time = time }, now);
                break;
            case RemoveServerRequest remove:
                leadership.Removals.Remove(pending, remove, now);
                break;
            case TransferLeadershipRequest transfer:
                leadership.Transfers.Begin(pending, transfer, now);
                break;
            case RestoreSnapshotRequest restore:
                leadership.RestoreProposer.Propose(pending, restore, now);
                break;
            case SaveSnapshotRequest { Save: > 0 }:
                ServeRead(pending);
                break;
            case GetAutopilotHealthRequest:
                clients.Complete(pending, leadership.Autopilot.ReportHealth(now));
                break;
            case GetAutopilotExplanationRequest:
                MembershipReason[] removed = discovery.Reasons.ListRemovedServers(now);
                clients.Complete(pending, leadership.Autopilot.Explain(now) with { RemovedServers = removed });
                break;
            case GetAutopilotConfigRequest when applier.State.Autopilot is null:
                // A new cluster's leader is about to write the first one.
                break;
            case { IsWrite: false }:
                reads.Begin(pending, now);
                break;
            default:
                throw new InvariantException($"no part serves a {pending.Request.GetType().Name}");
        }
    }

    /// <summary>
    /// Serves a read from the current state: after leadership is confirmed, or for a client that accepts stale data.
    /// </summary>
    public void ServeRead(PendingRequest pending)
    {
        ClusterState state = applier.State;
        switch (pending.Request)
        {
            case ReadIndexRequest:
                clients.Complete(pending, new ReadIndexReply(pending.Index));
                break;
            case QueryRequest query:
                queries.Begin(pending, query);
                break;
            case SaveSnapshotRequest { Stale: false } when reports.Checksums.HasDiverged:
                clients.Complete(pending, new ErrorReply(
                    ServerErrorKind.Refused, $"the state of the leader {self.Options.Name} differs from that of the majority"));
                break;
            case SaveSnapshotRequest save:
                exports.Save(pending, save);
                break;
            case GetRaftConfigurationRequest:
                clients.Complete(pending, reports.DescribeConfiguration());
                break;
            case GetAutopilotConfigRequest:
                clients.Complete(pending, state.Autopilot is null
                    ? new ErrorReply(ServerErrorKind.NotFound, "autopilot config not initialized yet")
                    : new AutopilotConfigReply(state.Autopilot, state.CreateIndex, state.ModifyIndex)
                    {
                        RestoreIndexOffset = state.RestoreIndexOffset,
                    });
                break;
            case GetRecordsRequest get:
                clients.Complete(pending, state.AclRecords.Read(get) with
                {
                    RestoreIndexOffset = state.RestoreIndexOffset, IndexFloor = state.ReadFloor,
                });
                break;
            default:
                throw new InvariantException($"{pending.Request.GetType().Name} cannot be served locally");
        }
    }

    /// <summary>
    /// Whether a request is exempt from its deadline. A state machine may take a long time to verify a large state for a restore.
    /// The result eventually arrives, unless the restore ends or the leader is lost. A stop check has its own timeout.
    /// </summary>
    public bool HasNoTimeout(PendingRequest pending) => IsReadingStateOnDisk(pending) || IsEndingRestore(pending)
        || (pending.Request is GetAgentRequest { StopCheck: not null } && self.IsStarted);

    // Returns whether every member can apply the command of a request. Otherwise refuses the request, or leaves it waiting.
    private bool TryApproveLevel(PendingRequest pending) =>
        pending.Request is not { Level: > ClusterCommand.OldestLevel, Entry: EntryKind.Command }
        || !compatibility.RefuseOrHoldIfUnsupported(pending);

    // An on-disk state may have to be copied before its first part can be read. A follower leaves the timeout to the leader, and
    // keeps retrying.
    private bool IsReadingStateOnDisk(PendingRequest pending) => pending.Request is SaveSnapshotRequest && self.HasStateOnDisk
        && (pending.Stage == PendingStage.Querying ? !applier.Queue.IsBlocked : WasSentToCurrentLeader(pending));

    private bool IsEndingRestore(PendingRequest pending) => pending.Request is RestoreSnapshotRequest restore
        && (pending.IsCommitted || (EndsOpenRestore(restore.Step) && StillHasLeader(pending)));

    private bool EndsOpenRestore(RestoreStep step) =>
        step.Verb is RestoreVerb.Verify or RestoreVerb.Commit && applier.Restores.IsOpen(step.Restore);

    private bool StillHasLeader(PendingRequest pending) =>
        self.HasConsensus && !self.Raft.Leader.IsNone && (pending.SentTo.IsNone || WasSentToCurrentLeader(pending));

    private bool WasSentToCurrentLeader(PendingRequest pending) =>
        !pending.SentTo.IsNone && pending.SentTo == self.Raft.Leader && pending.Term == self.Raft.Term;

    /// <summary>Returns the partial result of a request that has timed out; <see langword="null"/> for most kinds.</summary>
    public ServerReply? PartialResult(PendingRequest pending) => pending switch
    {
        { Join: { } attempt } => discovery.OperatorJoins.Finish(attempt),
        { IsDeferred: true } => Proposer.Busy,
        { Request: QueryRequest { Stale: true } } when self.IsStarted && applier.IsReplaying => Replaying,
        _ => null,
    };

    /// <summary>
    /// Returns the no-leader error: Nomad's message, plus the causes if only an operator can help, or if the client requested an
    /// explanation.
    /// </summary>
    public ErrorReply NoLeaderFor(PendingRequest pending, MonoTime now) => discovery.Reasons.OutsideError
        ?? (pending.Request is GetAutopilotExplanationRequest && self.IsStarted
            ? reports.ExplainNoLeader(now)
            : ClientRequests.NoLeader);

    // Converts the check-and-set index to a log index. One below the restore index offset becomes 0, which matches no entry.
    private ulong? CasOf(SetAutopilotConfigRequest set) =>
        set is { IsCasClientIndex: true, Cas: { } cas } ? cas - Math.Min(cas, applier.State.RestoreIndexOffset) : set.Cas;

    private static string? FindInvalidMember(ServerRequest request) => request switch
    {
        SetAutopilotConfigRequest { Config: null } => "Config: must not be null",
        JoinRequest { Addresses: null } => "Addresses: must not be null",
        JoinRequest join when join.Addresses.Any(static address => address.IsNone) => "Addresses: must not have an empty one",
        RestoreSnapshotRequest { Step: null } => "Step: must not be null",
        RestoreSnapshotRequest { Step.Verb: var verb } when !Enum.IsDefined(verb) => $"Step.Verb {verb}: must be a RestoreVerb",
        GetRecordsRequest { Prefix: null } => "Prefix: must not be null",
        WriteRecordsRequest { Writes: null } => "Writes: must not be null",
        WriteRecordsRequest write when write.Writes.Any(static one => one?.Name is null) => "Writes: each must have a name",
        _ => null,
    };

    private static bool IsInWindow(SessionNumber command) =>
        command.OldestOpen >= 1 && command.OldestOpen <= command.Number
        && command.Number - command.OldestOpen < Limits.SessionWindow;

    private static ErrorReply? ValidateSession(ServerRequest request) => request switch
    {
        OpenSessionRequest open when open.Lifetime < OpenSessionRequest.LifetimeMin
            || open.Lifetime > OpenSessionRequest.LifetimeMax => new ErrorReply(
            ServerErrorKind.Refused,
            $"lifetime {open.Lifetime} of a session: must be {OpenSessionRequest.LifetimeMin} to "
                + $"{OpenSessionRequest.LifetimeMax}"),
        ProposeRequest { Session: { } command } when !IsInWindow(command) => new ErrorReply(
            ServerErrorKind.Refused,
            $"number {command.Number} of session {command.Session} with {command.OldestOpen} as the oldest open one: that "
                + $"must be 1 to {command.Number}, and less than {Limits.SessionWindow} behind"),
        _ => null,
    };
}
