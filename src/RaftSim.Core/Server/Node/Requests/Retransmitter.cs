namespace RaftSim.Server;

// A retransmission is the same message to the same server. It is safe because a transport may duplicate any message, so leaders
// of every release accept a write at most once.
//
// A timer alone cannot tell a lost write from one that is queued on a slow link, where a copy would only add to the delay. So
// the backoff counts the round trips of a probe: a small read that queues behind the writes, in the same lane.

/// <summary>Retransmits forwarded writes that are not idempotent, in case the request or its reply was lost.</summary>
internal sealed class Retransmitter(ThisServer self, IdGenerator identities, ServerOutbox outbox, PendingRequests requests)
{
    // After one round trip, the write has arrived or is lost. The second one waits behind its entry and its reply.
    private const int RoundTripsMin = 2;

    private static readonly Duration _probeInterval = Duration.Milliseconds(250);

    // The leader serves this read without waiting for its state machine.
    private static readonly GetRaftConfigurationRequest _probeRequest = new(Stale: false);

    private (CommandId Id, MonoTime FirstSentAt)? _probe;
    private MonoTime _nextProbeAt;

    /// <summary>Probes the leader if a write has waited for a while. The same probe is repeated until it has a reply.</summary>
    public void ProbeIfDue(MonoTime now)
    {
        if (now < _nextProbeAt)
        {
            return;
        }

        PendingRequest? late =
            requests.Of(PendingStage.Forwarded).Find(pending => MayBeLost(pending) && now >= pending.SentAt + _probeInterval);
        if (late is null)
        {
            return;
        }

        _probe ??= (identities.NextCommand(self.Id), now);
        _nextProbeAt = now + _probeInterval;
        ForwardedRequest probe = new(_probe.Value.Id, _probeRequest) { Term = late.Term };
        outbox.SendToLeader(late.SentTo, Lane.Bulk, ServerMessage.Of(probe));
    }

    /// <summary>Retransmits the writes that are due, if the reply is for the probe.</summary>
    public void HandleReply(ForwardedReply message)
    {
        if (_probe is not { } probe || message.Command != probe.Id)
        {
            return;
        }

        _probe = null;
        foreach (PendingRequest pending in requests.Of(PendingStage.Forwarded))
        {
            if (MayBeLost(pending) && pending.SentAt < probe.FirstSentAt)
            {
                CountRoundTrip(pending);
            }
        }
    }

    private void CountRoundTrip(PendingRequest pending)
    {
        pending.RoundTrips++;
        int backoff = RoundTripsMin << pending.Retransmissions;
        if (pending.RoundTrips >= backoff
            && outbox.SendToLeader(pending.SentTo, Lane.Bulk, ServerMessage.Of(pending.Message!)))
        {
            pending.RoundTrips = 0;
            pending.Retransmissions++;
        }
    }

    // A committed write gets its result from this server's state machine. InDoubtWrites resolves those of earlier terms.
    private bool MayBeLost(PendingRequest pending) =>
        !pending.Request.IsRepeatable && !pending.IsCommitted && pending.Term == self.Raft.Term;
}
