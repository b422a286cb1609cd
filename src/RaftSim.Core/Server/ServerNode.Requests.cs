using RaftSim.Raft;

namespace RaftSim.Server;

// Handles the requests of callers, wherever the leader is. A request is sent to the leader once. It is sent again only
// if nothing was done for certain, or if doing it again changes nothing. So a caller always gets a true answer: done,
// refused, or outcome unknown.
public sealed partial class ServerNode
{
    private static readonly Duration _waitingCheck = Duration.Milliseconds(50);
    private static readonly Duration _answerCheck = Duration.Milliseconds(250);
    private static readonly Duration _repeatAfter = Duration.Seconds(1);

    private readonly CommandWindow _taken = new();
    private MonoTime _checkRequestsAt = MonoTime.Never;

    private void TakeRequest(ulong requestId, ServerRequest request, MonoTime now)
    {
        if (Objection(request, now) is ErrorReply objection)
        {
            _events.Reply(requestId, objection);
            return;
        }

        PendingRequest pending = new(_identities.NextCommand(_self.Id), request is LeaveRequest ? _departure.Begin() : request)
        {
            RequestId = requestId,
            IsLeave = request is LeaveRequest,
            HoldUntil = now + _options.RpcHoldTimeout,
            Deadline = now + _options.RequestTimeout,
        };
        Invariant.Require(_callers.Pending.TryAdd(pending));
        Advance(pending, now);
        ScheduleCheck(now);
    }

    private ErrorReply? Objection(ServerRequest request, MonoTime now)
    {
        if (_callers.Pending.Count >= Limits.PendingRequestsMax)
        {
            return new ErrorReply(ServerErrorKind.Busy, $"{_callers.Pending.Count} requests are waiting already");
        }

        if (request is LeaveRequest && !_self.IsStarted)
        {
            return new ErrorReply(ServerErrorKind.Refused, $"{_options.Name} has not read its data folder yet");
        }

        if ((SessionObjection(request) ?? ObjectionToFirstRecords(request, now)) is { } objection)
        {
            return objection;
        }

        return request.SizeProblem() is { } problem ? new ErrorReply(ServerErrorKind.Refused, problem) : null;
    }

    // The first records are the first token. It must not come from a cluster that an operator mistakes for the old one.
    private ErrorReply? ObjectionToFirstRecords(ServerRequest request, MonoTime now) =>
        request is WriteRecordsRequest && _applier.State.Records.Index == LogIndex.Zero
            ? _discovery.Strays.ObjectionOfFormerCluster(now)
            : null;

    // Takes the next step for a request: carries it out here, sends it to the leader, or leaves it waiting.
    private void Advance(PendingRequest pending, MonoTime now)
    {
        if (!_self.IsStarted || _log.IsForming)
        {
            return;
        }

        IConsensus raft = _self.Raft;
        if (pending.Request is GetAgentRequest)
        {
            _callers.Complete(pending, _reports.DescribeAgent(now));
        }
        else if (pending.Request is JoinRequest)
        {
            if (_discovery.Joining.Continue(pending, now) is { } joined)
            {
                _callers.Complete(pending, joined);
            }
        }
        else if (pending.Request.IsStale)
        {
            AnswerNow(pending);
        }
        else if (pending.ForwardedBy is { } by && (raft.Role != RaftRole.Leader || raft.Term != by.Term))
        {
            // This applies even if this server leads again: the server that forwarded the request relies on it being
            // proposed in that term only.
            _callers.Complete(pending, new ErrorReply(ServerErrorKind.NotLeader, "not the leader"));
        }
        else if (raft.Role == RaftRole.Leader)
        {
            Execute(pending, now);
        }
        else if (!raft.Leader.IsNone && _compatibility.ObjectionForLeader(pending.Request) is { } objection)
        {
            _callers.Complete(pending, objection);
        }
        else if (!raft.Leader.IsNone && !HasRefused(raft.Leader, raft.Term, pending))
        {
            ForwardedRequest forwarded = new(pending.Command, pending.Request) { Term = raft.Term };
            if (_outbox.SendToLeader(raft.Leader, Lane.Bulk, ServerMessage.Of(forwarded)))
            {
                _callers.Pending.MarkForwarded(pending, raft.Leader, raft.Term, now);
            }
        }
    }

    // A leader accepts or refuses a write once in a term, so it would not answer a second time. Another term will come.
    private static bool HasRefused(ServerId leader, Term term, PendingRequest pending) =>
        !pending.Request.IsRepeatable && pending.SentTo == leader && pending.Term == term;

    private void TakeForwarded(in Envelope envelope, ForwardedRequest forwarded, MonoTime now)
    {
        PendingRequest pending = new(forwarded.Command, forwarded.Request)
        {
            ForwardedBy = new ForwardOrigin(envelope.From, envelope.FromDisk, envelope.FromAddress, forwarded.Term),
            HoldUntil = now + _options.RpcHoldTimeout,
            Deadline = now + _options.RequestTimeout,
        };
        if (!forwarded.Request.IsRepeatable && !MayTake(forwarded))
        {
            return;
        }

        if (_self.Raft.Role != RaftRole.Leader || _self.Raft.Term != forwarded.Term)
        {
            _callers.Reply(pending, new ErrorReply(ServerErrorKind.NotLeader, "not the leader"));
            return;
        }

        if (Objection(forwarded.Request, now) is ErrorReply objection)
        {
            _callers.Reply(pending, objection);
            return;
        }

        if (!_callers.Pending.TryAdd(pending))
        {
            return;
        }

        Execute(pending, now);
        ScheduleCheck(now);
    }

    // A write is accepted, or refused as "not the leader" (and so tried elsewhere), at most once. A copy of a write
    // that was accepted before, perhaps before a restart of this server, must not be answered at all. No leader leads
    // the same term twice, so a write that is not accepted in its term never will be.
    private bool MayTake(ForwardedRequest forwarded) =>
        _taken.LedTerm == forwarded.Term && _taken.TryTake(forwarded.Command);

    private void TakeForwardedReply(ForwardedReply message, MonoTime now)
    {
        if (_callers.Pending.Find(message.Command) is not { Stage: PendingStage.Forwarded } pending
            || pending.Term != message.Term)
        {
            return;
        }

        // For a write that is sent only once, the leader's answer is conclusive, whatever a snapshot has hidden meanwhile.
        pending.MayBeDone &= pending.Request.IsRepeatable;
        switch (message.Reply)
        {
            case ErrorReply { Kind: ServerErrorKind.NotLeader } when pending.Request.IsRepeatable:
                _callers.Pending.MarkRepeated(pending);
                ScheduleCheck(now);
                break;
            case ErrorReply { Kind: ServerErrorKind.NotLeader }:
                _callers.Pending.MarkWaiting(pending);
                ScheduleCheck(now);
                break;
            case ErrorReply { Kind: not ServerErrorKind.SessionGone }
                when pending.Request is { IsRepeatable: true, IsWrite: true }:
                // Whatever this answer says, a copy of the message may still be accepted, so only a result ends the
                // request. The leader may be busy, so it is asked again no sooner than if it had not answered.
                pending.MayBeDone = true;
                break;
            case ErrorReply error:
                _callers.Complete(pending, error with { Forwarded = true });
                break;
            default:
                _callers.Complete(pending, message.Reply);
                break;
        }
    }

    private void ScheduleCheck(MonoTime now)
    {
        if (_callers.Pending.Count == 0)
        {
            _checkRequestsAt = MonoTime.Never;
            return;
        }

        MonoTime due = now + (_callers.Pending.WaitingCount > 0 ? _waitingCheck : _answerCheck);
        due = _lostWrites.OverdueAt > now ? MonoTime.Min(due, _lostWrites.OverdueAt) : due;

        // A check that is already due stays due. Otherwise a server that always has inputs would never check.
        _checkRequestsAt = MonoTime.Min(_checkRequestsAt, due);
    }

    private void CheckRequests(MonoTime now)
    {
        foreach (PendingRequest pending in _callers.Pending.Of(PendingStage.Forwarded))
        {
            // A repeatable request may be sent again. Any other write can only wait for its answer.
            if (IsLate(pending, now) || _lostWrites.IsOverdue(pending, _applier.Submitted, now))
            {
                _callers.Complete(pending, pending.Request.IsQuestion ? NoAnswer("leader") : OutcomeOf(pending, now));
            }
            else if (pending.Request.IsRepeatable && now >= pending.SentAt + _repeatAfter)
            {
                _callers.Pending.MarkRepeated(pending);
            }
        }

        foreach (PendingStage stage in Callers.UnderWay)
        {
            foreach (PendingRequest pending in _callers.Pending.Of(stage))
            {
                if (IsLate(pending, now) || _lostWrites.IsOverdue(pending, _applier.Submitted, now))
                {
                    _callers.Complete(
                        pending, stage == PendingStage.Querying ? NoAnswer("state machine") : OutcomeOf(pending, now));
                }
            }
        }

        AdvanceWaiting(now);
        _checkRequestsAt = MonoTime.Never;
        ScheduleCheck(now);
    }

    private bool IsLate(PendingRequest pending, MonoTime now) => now >= pending.Deadline && !IsStateChecked(pending);

    // A state machine may need long to check a large state that is to be restored. The result comes, unless the restore ends or
    // the leader is lost.
    private bool IsStateChecked(PendingRequest pending) => pending.Request is RestoreSnapshotRequest restore
        && (pending.IsCommitted || (restore.Step.Verb == RestoreVerb.Commit && _applier.Restores.IsOpen(restore.Step.Restore)
            && _self.HasConsensus && _self.Raft is { Leader.IsNone: false } raft
            && (pending.SentTo.IsNone || (pending.SentTo == raft.Leader && pending.Term == raft.Term))));

    private void AdvanceWaiting(MonoTime now)
    {
        // Of() returns a shared buffer, so this list does not change when Advance answers or moves a request.
        foreach (PendingRequest pending in _callers.Pending.Of(PendingStage.Waiting))
        {
            if (now < GiveUpAt(pending) || IsStateChecked(pending))
            {
                Advance(pending, now);
            }
            else
            {
                _callers.Complete(pending, GiveUp(pending, now));
            }
        }
    }

    // The hold time is for finding a leader. One that was found may work on a question for longer.
    private MonoTime GiveUpAt(PendingRequest pending)
    {
        bool isQuestion = pending.Request.IsQuestion && !pending.SentTo.IsNone;
        MonoTime hold = isQuestion ? pending.SentAt + _options.RpcHoldTimeout : pending.HoldUntil;
        return pending.MayBeDone ? pending.Deadline : MonoTime.Min(hold, pending.Deadline);
    }

    private ServerReply GiveUp(PendingRequest pending, MonoTime now)
    {
        if (pending.Join is { } attempt)
        {
            return _discovery.Joining.Conclude(attempt);
        }

        bool leads = _self.IsStarted && _self.Raft.Role == RaftRole.Leader;
        if (!leads)
        {
            return NoLeaderFor(pending, now);
        }

        return pending.Obstacle is string obstacle
            ? new ErrorReply(ServerErrorKind.Refused, obstacle)
            : new ErrorReply(ServerErrorKind.NotReady, "Not ready to serve consistent reads");
    }

    private ErrorReply NoAnswer(string subject) =>
        new(ServerErrorKind.NoLeader, $"the {subject} has not answered within {_options.RequestTimeout}");

    private ErrorReply OutcomeOf(PendingRequest pending, MonoTime now) =>
        pending.Request.IsWrite ? Callers.OutcomeUnknown : NoLeaderFor(pending, now);
}
