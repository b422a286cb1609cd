namespace RaftSim.Server;

/// <summary>Holds the pending client requests, and sends exactly one reply for each.</summary>
internal sealed class ClientRequests(
    ThisServer self, DivergenceGate divergence, Reporter events, ServerOutbox outbox, GracefulLeave leave)
{
    private readonly ReplyCache _sentReplies = new();

    /// <summary>
    /// The stages of requests that are executing on this server. Their outcome depends on the log, the quorum or the state
    /// machine.
    /// </summary>
    public static ReadOnlySpan<PendingStage> InProgress =>
        [PendingStage.Proposed, PendingStage.Reading, PendingStage.Querying, PendingStage.Transferring, PendingStage.CatchingUp];

    /// <summary>The reply when no leader was found. The message is Nomad's.</summary>
    public static ErrorReply NoLeader => new(ServerErrorKind.NoLeader, ErrorPrefix.NoLeader);

    /// <summary>The reply to a write that may or may not have been executed.</summary>
    public static ErrorReply OutcomeUnknown => new(ServerErrorKind.OutcomeUnknown,
        $"{ErrorPrefix.OutcomeUnknown}: the leader did not respond in time, the change may or may not be made");

    public PendingRequests Pending { get; } = new(self.Options.RequestBytesMax);

    /// <summary>Replies to a pending request and removes it.</summary>
    public void Complete(PendingRequest pending, ServerReply reply)
    {
        ErrorReply? withheld = divergence.Withhold(pending, reply);
        Pending.Remove(pending);
        if (withheld is not null && pending is { ForwardedBy: not null, Request.IsWrite: true })
        {
            // The server that has forwarded the command takes the result from its own state machine.
            return;
        }

        reply = withheld ?? reply;
        if (pending.Leave is { } attempt)
        {
            reply = leave.Complete(leave.IsOutdated(attempt, reply) ? OutcomeUnknown : reply);
        }

        bool reportsNoEffect = reply is ErrorReply { Kind: not (ServerErrorKind.OutcomeUnknown or ServerErrorKind.SessionGone) }
            and not ErrorReply { Reason: ReasonCode.CommandSkipped };
        bool mayBeApplied = pending.MayBeApplied || pending.Leave is { IsRetry: true };
        Reply(pending, mayBeApplied && reportsNoEffect ? OutcomeUnknown : reply);
    }

    /// <summary>Replies to a request that is not pending, locally or through the server that forwarded it.</summary>
    public void Reply(PendingRequest pending, ServerReply reply)
    {
        if (reply is ErrorReply { Kind: ServerErrorKind.Refused } refusal)
        {
            reply = refusal with { Text = RefusalMessage.OneLine(refusal.Text) };
        }

        if (pending.RequestId is ulong requestId)
        {
            events.Reply(requestId, reply is SessionReply opened ? opened with { Cluster = self.Cluster } : reply);
        }
        else if (pending.ForwardedBy is { } by)
        {
            ForwardedReply message = new(pending.Command, reply) { Term = by.Term };
            outbox.Send(by.Id, by.Disk, by.Address, Lane.Bulk, ServerMessage.Of(message));
            if (!pending.Request.IsRepeatable)
            {
                _sentReplies.Add(message);
            }
        }
    }

    /// <summary>Sends the reply to a forwarded write again, if it has one that is still cached.</summary>
    public void RepeatReply(in Envelope envelope, ForwardedRequest duplicate)
    {
        bool isWithheld = divergence.IsWithholding && duplicate.Request is ProposeRequest;
        if (!isWithheld && _sentReplies.Find(duplicate) is { } reply)
        {
            outbox.Respond(envelope, Lane.Bulk, ServerMessage.Of(reply));
        }
    }

    /// <summary>
    /// Fails all local requests because the server is stopping. Requests that were neither forwarded nor proposed have definitely
    /// had no effect. Requests forwarded by other servers get no reply: those servers retry on the next leader, or learn the
    /// outcome from their own log.
    /// </summary>
    public void FailAll()
    {
        foreach (PendingStage stage in (ReadOnlySpan<PendingStage>)[PendingStage.Waiting, PendingStage.Forwarded, .. InProgress])
        {
            foreach (PendingRequest pending in Pending.Of(stage))
            {
                if (pending.ForwardedBy is null)
                {
                    bool mayBeApplied = stage != PendingStage.Waiting && pending.Request.IsWrite;
                    Complete(pending, mayBeApplied ? OutcomeUnknown : NoLeader);
                }
            }
        }
    }
}
