namespace RaftSim.Server;

/// <summary>Holds the requests that have not been answered yet, and gives each caller its one answer.</summary>
internal sealed class Callers(Reporter events, ServerOutbox outbox, Departure departure)
{
    /// <summary>
    /// The stages of requests that have begun on this server. Their outcome depends on the log, the majority or the state
    /// machine.
    /// </summary>
    public static ReadOnlySpan<PendingStage> UnderWay =>
        [PendingStage.Proposed, PendingStage.Reading, PendingStage.Querying, PendingStage.Transferring, PendingStage.CatchingUp];

    /// <summary>The answer when no leader was found. The text is Nomad's.</summary>
    public static ErrorReply NoLeader => new(ServerErrorKind.NoLeader, "No cluster leader");

    /// <summary>The answer to a write that may or may not have been carried out.</summary>
    public static ErrorReply OutcomeUnknown => new(ServerErrorKind.OutcomeUnknown,
        "outcome unknown: the leader did not answer in time, the change may or may not be made");

    public PendingRequests Pending { get; } = new();

    /// <summary>Answers a pending request and forgets it.</summary>
    public void Complete(PendingRequest pending, ServerReply reply)
    {
        Pending.Remove(pending);
        reply = pending.IsLeave ? departure.Settle(reply) : reply;
        bool saysNothingDone = reply is ErrorReply { Kind: not (ServerErrorKind.OutcomeUnknown or ServerErrorKind.SessionGone) };
        Reply(pending, pending.MayBeDone && saysNothingDone ? OutcomeUnknown : reply);
    }

    /// <summary>Answers a request that is not pending, here or through the server that forwarded it.</summary>
    public void Reply(PendingRequest pending, ServerReply reply)
    {
        if (reply is ErrorReply { Kind: ServerErrorKind.Refused } refusal)
        {
            reply = refusal with { Text = RefusalText.OneLine(refusal.Text) };
        }

        if (pending.RequestId is ulong requestId)
        {
            events.Reply(requestId, reply);
        }
        else if (pending.ForwardedBy is { } by)
        {
            outbox.Send(by.Id, by.Disk, by.Address, Lane.Bulk,
                ServerMessage.Of(new ForwardedReply(pending.Command, reply) { Term = by.Term }));
        }
    }

    /// <summary>
    /// Answers all callers of this server because it stops. Requests that were neither sent nor proposed have certainly
    /// changed nothing. Other servers get no answer for theirs: they ask the next leader, or learn the outcome from their own
    /// log.
    /// </summary>
    public void AnswerAll()
    {
        foreach (PendingStage stage in (ReadOnlySpan<PendingStage>)[PendingStage.Waiting, PendingStage.Forwarded, .. UnderWay])
        {
            foreach (PendingRequest pending in Pending.Of(stage))
            {
                if (pending.ForwardedBy is null)
                {
                    bool mayBeDone = stage != PendingStage.Waiting && pending.Request.IsWrite;
                    Complete(pending, mayBeDone ? OutcomeUnknown : NoLeader);
                }
            }
        }
    }
}
