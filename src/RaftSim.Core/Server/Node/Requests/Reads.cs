using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Makes reads linearizable: the result was current at some point between the request and the reply (dissertation §6.4).
/// </summary>
internal sealed class Reads(ThisServer self, IdGenerator identities, MemberDirectory members, PendingRequests requests)
{
    private readonly Lookup<ulong, PendingRequest> _reads = new();
    private readonly Queue<ReadReady> _confirmed = new();

    // Confirmed reads that wait for committed entries, which are delivered only as fast as they are applied.
    private readonly Queue<PendingRequest> _awaitingApply = new();

    /// <summary>Starts a read on the leader. A majority has to confirm it.</summary>
    public void Begin(PendingRequest pending, MonoTime now)
    {
        ulong number = identities.NextNumber();
        ProposeResult result = pending is { Request: ReadIndexRequest, ForwardedBy: { } by }
            && IsFromEffectiveAddress(by) && self.BuiltIn is { } raft
                ? raft.RequestReadFor(by.Id, number, now)
                : self.Raft.RequestRead(number, now);
        if (result == ProposeResult.Accepted)
        {
            requests.MarkInProgress(pending, PendingStage.Reading);
            _reads.Add(number, pending);
            if (pending is { Request: ReadIndexRequest, ForwardedBy: { } follower })
            {
                // The follower's queries wait until it learns that the index is committed.
                self.BuiltIn?.AnnounceCommit(follower.Id);
            }
        }
        else
        {
            // The read waits for an entry of this term, or for another leader.
            pending.BlockedReason = null;
        }
    }

    /// <summary>Records that a majority has confirmed reads.</summary>
    public void Confirm(ReadOnlySpan<ReadReady> reads)
    {
        foreach (ref readonly ReadReady read in reads)
        {
            _confirmed.Enqueue(read);
        }
    }

    /// <summary>
    /// Returns the next confirmed read that is still pending and can be served, given the last entry delivered to the applier;
    /// <see langword="null"/> if there is none.
    /// </summary>
    public PendingRequest? NextConfirmed(LogIndex submitted)
    {
        while (_awaitingApply.TryPeek(out PendingRequest? waiting)
            && (waiting.Index <= submitted || waiting.Stage != PendingStage.Reading))
        {
            _awaitingApply.Dequeue();
            if (waiting.Stage == PendingStage.Reading)
            {
                return waiting;
            }
        }

        while (_confirmed.TryDequeue(out ReadReady read))
        {
            if (_reads.TryTake(read.Context, out PendingRequest pending) && pending.Stage == PendingStage.Reading)
            {
                pending.Index = read.Index;
                if (read.Index <= submitted || !ReadsState(pending.Request))
                {
                    return pending;
                }

                _awaitingApply.Enqueue(pending);
            }
        }

        return null;
    }

    /// <summary>
    /// Requeues all reads. Reads have no side effects, so they can be retried on the next leader when leadership is lost.
    /// </summary>
    public void RequeueAll()
    {
        requests.Of(PendingStage.Reading).ForEach(requests.MarkWaiting);
        _reads.Clear();
        _confirmed.Clear();
        _awaitingApply.Clear();
    }

    private static bool ReadsState(ServerRequest request) => request is not (ReadIndexRequest or GetRaftConfigurationRequest);

    // As with a heartbeat response, neither a server with a new disk nor a clone may stand in for the configured server.
    private bool IsFromEffectiveAddress(in ForwardOrigin by) =>
        self.Raft.Configuration.TryFind(by.Id, out ConfiguredServer server)
        && server.Disk == by.Disk && members.Addresses.IsAt(server, by.Address);
}
