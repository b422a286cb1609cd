using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Routes client requests to the leader. A request is retried in another term only if it definitely had no effect or is
/// idempotent. So a client always gets an accurate reply: done, refused, or outcome unknown.
/// </summary>
internal sealed class RequestRouter(
    ThisServer self, DivergenceGate divergence, Reporter events, IdGenerator identities, ServerOutbox outbox,
    ClientRequests clients, GracefulLeave leave, DurableLog log, Applier applier, InDoubtWrites inDoubtWrites,
    Compatibility compatibility, Reads reads, RequestTable table, FollowerReads followerReads)
{
    // A retransmitted write must still be in the window, after all reads and writes that its origin has numbered meanwhile.
    private const int WindowWidth = 1 << 24;
    private const int LargeCommandBytes = 16 << 10;

    private static readonly Duration _waitingCheck = Duration.Milliseconds(50);
    private static readonly Duration _replyCheck = Duration.Milliseconds(250);
    private static readonly Duration _retryAfter = Duration.Seconds(1);

    private readonly CommandWindow _accepted = new(WindowWidth);
    private readonly Retransmitter _retransmitter = new(self, identities, outbox, clients.Pending);
    private MonoTime _checkAt = MonoTime.Never;

    /// <summary>When <see cref="Check"/> is due.</summary>
    public MonoTime NextDeadline => clients.Pending.Count > 0 ? _checkAt : MonoTime.Never;

    /// <summary>Accepts a local client's request.</summary>
    public void Accept(ulong requestId, ServerRequest request, MonoTime now)
    {
        if (RejectionReason(request, now) is ErrorReply rejection)
        {
            events.Reply(requestId, rejection);
            return;
        }

        LeaveAttempt? attempt = request is LeaveRequest ? leave.Begin(isRetry: false) : null;
        Advance(Add(requestId, attempt?.Removal ?? request, attempt, now + self.Options.RequestTimeout, now), now);
        ScheduleCheck(now);
    }

    /// <summary>Accepts a request that another server has sent to this one as its leader.</summary>
    public void AcceptForwarded(in Envelope envelope, ForwardedRequest forwarded, MonoTime now)
    {
        PendingRequest pending = new(forwarded.Command, forwarded.Request)
        {
            ForwardedBy = new ForwardOrigin(envelope.From, envelope.FromDisk, envelope.FromAddress, forwarded.Term),
            ReceivedAt = now,
            Deadline = now + self.Options.RequestTimeout,
        };
        if (!forwarded.Request.IsRepeatable && !TryAcceptOnce(forwarded))
        {
            clients.RepeatReply(envelope, forwarded);
            return;
        }

        if (self.Raft.Role != RaftRole.Leader || self.Raft.Term != forwarded.Term)
        {
            clients.Reply(pending, new ErrorReply(ServerErrorKind.NotLeader, "not the leader"));
            return;
        }

        if (RejectionReason(forwarded.Request, now) is ErrorReply rejection)
        {
            clients.Reply(pending, rejection);
            return;
        }

        if (!clients.Pending.TryAdd(pending))
        {
            return;
        }

        table.Execute(pending, now);
        ScheduleCheck(now);
    }

    /// <summary>Handles the leader's reply to a forwarded request.</summary>
    public void HandleReply(ForwardedReply message, MonoTime now)
    {
        _retransmitter.HandleReply(message);
        if (followerReads.MatchReply(message) is { } queries)
        {
            foreach (PendingRequest query in queries)
            {
                HandleReply(query, message, now);
            }
        }
        else if (clients.Pending.Find(message.Command) is { Stage: PendingStage.Forwarded } pending
            && pending.Term == message.Term)
        {
            HandleReply(pending, message, now);
        }
    }

    private PendingRequest Add(ulong requestId, ServerRequest request, LeaveAttempt? attempt, MonoTime deadline, MonoTime now)
    {
        PendingRequest pending = new(identities.NextCommand(self.Id), request)
        {
            RequestId = requestId,
            Leave = attempt,
            ReceivedAt = now,
            Deadline = deadline,
        };
        Invariant.Require(clients.Pending.TryAdd(pending));
        self.Options.OnRequestAccepted?.Invoke(requestId, pending.Command);
        return pending;
    }

    // A removed server soon knows no leader, so it asks the one that has just replied.
    private void RetryLeave(PendingRequest previous, MonoTime now)
    {
        clients.Pending.Remove(previous);
        LeaveAttempt attempt = leave.Begin(isRetry: true);
        PendingRequest retry = Add(previous.RequestId!.Value, attempt.Removal, attempt, previous.Deadline, now);
        Send(retry, attempt.Removal, previous.SentTo, previous.Term, now);
        ScheduleCheck(now);
    }

    private void HandleReply(PendingRequest pending, ForwardedReply message, MonoTime now)
    {
        // For a write that is accepted only once, the leader's reply is authoritative, even after a snapshot was installed.
        pending.MayBeApplied &= pending.Request.IsRepeatable;
        switch (message.Reply)
        {
            case ErrorReply { Kind: ServerErrorKind.NotLeader } when pending.Request.IsRepeatable:
                clients.Pending.MarkForRetry(pending);
                ScheduleCheck(now);
                break;
            case ErrorReply { Kind: ServerErrorKind.NotLeader }:
                clients.Pending.MarkWaiting(pending);
                ScheduleCheck(now);
                break;
            case ErrorReply { Kind: not ServerErrorKind.SessionGone, Reason: not ReasonCode.CommandRefused }
                and not ErrorReply { Reason: ReasonCode.CommandSkipped }
                when pending.Request is { IsRepeatable: true, IsWrite: true }:
                // Despite this error, a duplicate of the message may still be accepted, so only a result completes the request.
                // The leader may be overloaded, so the retry waits as long as if there had been no reply.
                pending.MayBeApplied = true;
                break;
            case var reply when pending.Leave is { } attempt && leave.IsOutdated(attempt, reply):
                RetryLeave(pending, now);
                break;
            case ErrorReply error:
                clients.Complete(pending, error with { Forwarded = true });
                break;
            case ReadIndexReply read:
                followerReads.Await(pending, read.Index, message.Term);
                break;
            default:
                clients.Complete(pending, message.Reply);
                break;
        }
    }

    /// <summary>Retries the requests whose retry interval has elapsed, and fails those that have timed out.</summary>
    public void Check(MonoTime now)
    {
        foreach (PendingRequest pending in clients.Pending.Of(PendingStage.Forwarded))
        {
            // An idempotent request may be retried. Any other write can only be retransmitted.
            if (IsTimedOut(pending, now))
            {
                clients.Complete(
                    pending, pending.Request.IsStateRead ? TimedOut("the leader has not responded") : OutcomeOf(pending, now));
            }
            else if (pending.Request.IsRepeatable && now >= pending.SentAt + RetryIntervalOf(pending))
            {
                clients.Pending.MarkForRetry(pending);
            }
        }

        foreach (PendingStage stage in ClientRequests.InProgress)
        {
            foreach (PendingRequest pending in clients.Pending.Of(stage))
            {
                if (IsTimedOut(pending, now))
                {
                    clients.Complete(pending, stage switch
                    {
                        PendingStage.Querying => TimedOut("the state machine has not responded"),
                        PendingStage.CatchingUp => TimedOut($"{self.Options.Name} has not caught up with the leader"),
                        _ => OutcomeOf(pending, now),
                    });
                }
            }
        }

        _retransmitter.ProbeIfDue(now);
        AdvanceWaiting(now);
        _checkAt = MonoTime.Never;
        ScheduleCheck(now);
    }

    /// <summary>Serves the reads that a majority has confirmed.</summary>
    public void ServeConfirmedReads()
    {
        while (reads.NextConfirmed(applier.Submitted) is { } pending)
        {
            table.ServeRead(pending);
        }
    }

    /// <summary>Starts the timeout for writes sent to earlier leaders, once this server knows the leader of a new term.</summary>
    public void RecordLeader(MonoTime now)
    {
        if (inDoubtWrites.RecordLeader(now))
        {
            ScheduleCheck(now);
        }
    }

    /// <summary>Reroutes the requests, because this server now leads the given term, or no longer leads.</summary>
    public void OnLeadershipChanged(Term? leads, MonoTime now)
    {
        if (leads is { } term)
        {
            _accepted.Begin(term);
        }

        reads.RequeueAll();
        RetryProposed(leads);
        if (AdvanceWaiting(now))
        {
            ScheduleCheck(now);
        }
    }

    /// <summary>
    /// Retries writes that were definitely not applied on the next leader. Returns whether any request was waiting.
    /// </summary>
    public bool ResolveInDoubtWrites(MonoTime now)
    {
        if (!inDoubtWrites.TryResolve(applier.Submitted))
        {
            return false;
        }

        bool hasWaiting = AdvanceWaiting(now);
        ScheduleCheck(now);
        return hasWaiting;
    }

    /// <summary>Takes the next step for each waiting request. Returns whether there was one.</summary>
    public bool AdvanceWaiting(MonoTime now)
    {
        bool hasWaiting = clients.Pending.WaitingCount > 0;

        // Of() returns a shared buffer, so this list does not change when Advance completes or moves a request.
        foreach (PendingRequest pending in clients.Pending.Of(PendingStage.Waiting))
        {
            if (now < WaitDeadline(pending) || table.HasNoTimeout(pending))
            {
                Advance(pending, now);
            }
            else
            {
                clients.Complete(pending, TimeoutReply(pending, now));
            }
        }

        return hasWaiting;
    }

    // Copies of a large command would fill a slow link, so its interval doubles while the leader stays the same.
    private Duration RetryIntervalOf(PendingRequest pending)
    {
        Duration waited = pending.SentAt - pending.ReceivedAt;
        bool isLarge = pending.Request is ProposeRequest { Payload.Length: > LargeCommandBytes };
        return isLarge && pending.Term == self.Raft.Term && waited > _retryAfter ? waited : _retryAfter;
    }

    private ErrorReply? RejectionReason(ServerRequest request, MonoTime now) =>
        clients.Pending.RejectionReason(request)
        ?? table.RejectionReason(request, now)
        ?? (request.SizeProblem() is { } problem ? new ErrorReply(ServerErrorKind.Refused, problem) : null);

    // Executes a request locally, forwards it to the leader, or leaves it waiting.
    private void Advance(PendingRequest pending, MonoTime now)
    {
        if (!self.IsStarted || log.IsBootstrapping)
        {
            return;
        }

        IConsensus raft = self.Raft;
        if (pending.Request.IsStale)
        {
            table.ServeLocally(pending, now);
        }
        else if (pending.ForwardedBy is null && divergence.Check(pending.Request) is { } refusal)
        {
            clients.Complete(pending, refusal);
        }
        else if (table.ReplyToForeignSession(pending.Request) is { } reply)
        {
            clients.Complete(pending, reply);
        }
        else if (pending.ForwardedBy is { } by && (raft.Role != RaftRole.Leader || raft.Term != by.Term))
        {
            // This applies even if this server leads again: the server that forwarded the request relies on it being
            // proposed in that term only.
            clients.Complete(pending, new ErrorReply(ServerErrorKind.NotLeader, "not the leader"));
        }
        else if (raft.Role == RaftRole.Leader)
        {
            table.Execute(pending, now);
        }
        else if (!raft.Leader.IsNone && applier.CommandTypes.MayForward(pending.Request, applier.Submitted, applier.IsReplaying))
        {
            Forward(pending, now);
        }
    }

    private void Forward(PendingRequest pending, MonoTime now)
    {
        IConsensus raft = self.Raft;
        ServerRequest request = pending.Request;
        ErrorReply? rejection = CommandGate.Check(self, ref request) ?? compatibility.CheckLeaderSupport(request);
        if (rejection is not null)
        {
            clients.Complete(pending, rejection);
        }
        else if (!HasRefused(raft.Leader, raft.Term, pending) && !compatibility.IsWaitingForLeader(request)
            && !followerReads.TryBegin(pending, now))
        {
            Send(pending, request, raft.Leader, raft.Term, now);
        }
    }

    private void Send(PendingRequest pending, ServerRequest request, ServerId leader, Term term, MonoTime now)
    {
        ForwardedRequest forwarded = new(pending.Command, request) { Term = term };
        if (outbox.SendToLeader(leader, Lane.Bulk, ServerMessage.Of(forwarded)))
        {
            clients.Pending.MarkForwarded(pending, leader, term, now);
            pending.Message = forwarded;
        }
    }

    // A leader accepts or refuses a write once per term, so it would only repeat its refusal. The write waits for the next term.
    private static bool HasRefused(ServerId leader, Term term, PendingRequest pending) =>
        !pending.Request.IsRepeatable && pending.SentTo == leader && pending.Term == term;

    // A write is accepted, or refused as "not the leader" (and so retried elsewhere), at most once. A duplicate of a write that
    // was accepted before, perhaps before a restart of this server, must get no other reply. No server leads the same term
    // twice, so a write that is not accepted in its term never will be.
    private bool TryAcceptOnce(ForwardedRequest forwarded) =>
        _accepted.LedTerm == forwarded.Term && _accepted.TryTake(forwarded.Command);

    // Retries commands that this server proposed for its local clients in earlier terms: it cannot finish them, but the next
    // leader can. Commands that it proposed in the same step in which it was elected are still in progress.
    private void RetryProposed(Term? leads)
    {
        foreach (PendingRequest pending in clients.Pending.Of(PendingStage.Proposed))
        {
            if (pending.Request.IsRepeatable && pending.ForwardedBy is null && pending.Term != leads)
            {
                clients.Pending.MarkForRetry(pending);
            }
        }
    }

    private void ScheduleCheck(MonoTime now)
    {
        if (clients.Pending.Count == 0)
        {
            _checkAt = MonoTime.Never;
            return;
        }

        MonoTime due = now + (clients.Pending.WaitingCount > 0 ? _waitingCheck : _replyCheck);
        if (inDoubtWrites.OverdueAt > now)
        {
            due = MonoTime.Min(due, inDoubtWrites.OverdueAt);
        }

        // A check that is already due stays due. Otherwise a server that always has inputs would never check.
        _checkAt = MonoTime.Min(_checkAt, due);
    }

    private bool IsTimedOut(PendingRequest pending, MonoTime now) =>
        (now >= pending.Deadline && !table.HasNoTimeout(pending)) || inDoubtWrites.IsOverdue(pending, applier.Submitted, now);

    // The hold timeout limits only the search for a leader. Once one is found, a query or snapshot save may take longer.
    private MonoTime WaitDeadline(PendingRequest pending)
    {
        bool isSentQuery = pending.Request.IsStateRead && !pending.SentTo.IsNone;
        MonoTime hold = (isSentQuery ? pending.SentAt : pending.ReceivedAt) + self.Options.RpcHoldTimeout;

        // With a custom engine, a leader that is to be removed transfers leadership first, which may exceed the hold timeout.
        bool awaitsSuccessor = pending.Request is RemoveServerRequest
            && self is { HasCustomEngine: true, IsStarted: true, Raft.Role: not RaftRole.Leader };
        return pending.MayBeApplied || pending.IsDeferred || awaitsSuccessor
            ? pending.Deadline
            : MonoTime.Min(hold, pending.Deadline);
    }

    private ServerReply TimeoutReply(PendingRequest pending, MonoTime now)
    {
        if (table.PartialResult(pending) is { } result)
        {
            return result;
        }

        bool leads = self.IsStarted && self.Raft.Role == RaftRole.Leader;
        if (!leads)
        {
            return table.NoLeaderFor(pending, now);
        }

        return pending.BlockedReason is string reason
            ? new ErrorReply(ServerErrorKind.Refused, reason)
            : new ErrorReply(ServerErrorKind.NotReady, "Not ready to serve consistent reads");
    }

    private ErrorReply TimedOut(string what) =>
        new(ServerErrorKind.NoLeader, $"{what} within {self.Options.RequestTimeout}") { Reason = ReasonCode.Silent };

    private ErrorReply OutcomeOf(PendingRequest pending, MonoTime now) =>
        pending.Request.IsWrite ? ClientRequests.OutcomeUnknown : table.NoLeaderFor(pending, now);
}
