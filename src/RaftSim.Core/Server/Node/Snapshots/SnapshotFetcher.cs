using RaftSim.Raft;
using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// Fetches a snapshot from the leader into the store. Deviation from dissertation §5.3: the leader only offers a snapshot, and
/// the server that needs it pulls it chunk by chunk.
/// </summary>
internal sealed class SnapshotFetcher(ThisServer self, Reporter events, ServerOutbox outbox, SnapshotStore store)
{
    private SnapshotFetch? _fetch;
    private MonoTime _notBefore;

    public bool IsFetching => _fetch is not null;

    public MonoTime NextDeadline => _fetch?.RetryAt ?? MonoTime.Never;

    /// <summary>Whether an offer is new, and this server is ready for it.</summary>
    public bool ShouldFetch(in SnapshotOffer offer, MonoTime now) =>
        now >= _notBefore && (_fetch is null || _fetch.From != offer.From || _fetch.Last != offer.Last);

    /// <summary>Begins to fetch an offered snapshot, or continues to fetch it from another server.</summary>
    public void Begin(in SnapshotOffer offer, MonoTime now)
    {
        if (_fetch is { } fetch && fetch.Last == offer.Last && fetch.Snapshot is not null)
        {
            // Another server may have the same snapshot. If it does not, its first response shows that.
            fetch.From = offer.From;
            fetch.RecordProgress(now, hasArrived: false);
            fetch.RewindRequests();
        }
        else
        {
            Abort();
            _fetch = new SnapshotFetch(offer.From, offer.Last, self.Options.ElectionTimeout, now) { Listening = self.Listening };
        }

        RequestChunks(now);
    }

    /// <summary>Retries missing chunks, or aborts after the timeout.</summary>
    public void RetryIfDue(MonoTime now)
    {
        if (_fetch is not { } fetch || now < fetch.RetryAt)
        {
            return;
        }

        if (now >= fetch.AbortAt || self.Raft.Commit >= fetch.Last.Index)
        {
            Abort();
            return;
        }

        fetch.RewindRequests();
        RequestChunks(now);
    }

    /// <summary>Handles a chunk that has arrived.</summary>
    public void HandleChunk(in Envelope envelope, SnapshotChunk chunk, MonoTime now)
    {
        if (_fetch is not { } fetch || envelope.From != fetch.From || chunk.Snapshot.Last != fetch.Last)
        {
            return;
        }

        ulong accepted = fetch.AcceptedChunks;
        if (chunk.Snapshot.Cluster != self.Cluster || !fetch.TryAccept(chunk))
        {
            // The sender has another snapshot by now, and its next offer is for that one.
            Abort();
            return;
        }

        if (!store.IsWriting && fetch.Snapshot is { } snapshot)
        {
            store.Create(snapshot);
        }

        if (fetch.AcceptedChunks > accepted)
        {
            fetch.RecordProgress(now, hasArrived: true);
            WriteArrived(fetch);
            RequestChunks(now);
        }
        else if (fetch.HasAccepted(chunk.Number))
        {
            fetch.RecordDuplicate(now);
        }
    }

    /// <summary>Continues with the next chunk, because the store has written the last one.</summary>
    public void HandleWritten(MonoTime now)
    {
        if (_fetch is { } fetch)
        {
            fetch.MarkWritten();
            fetch.RecordProgress(now, hasArrived: false);
            WriteArrived(fetch);
            RequestChunks(now);
        }
    }

    /// <summary>Ends the fetch, because the snapshot is durable.</summary>
    public void Finish() => _fetch = null;

    /// <summary>Aborts the fetch and backs off briefly, because the disk is full.</summary>
    public void HandleFullDisk(MonoTime now)
    {
        if (_fetch is { } fetch)
        {
            // The backoff is shorter than for a local snapshot, because the server is useless to the cluster without this one.
            _fetch = null;
            _notBefore = now + DurableLog.DiskFullBackoff;
            events.Raise(ServerEventKind.Snapshot, new(EventAction.FetchSnapshot, EventPhase.Failed, ReasonCode.DiskFull),
                $"no snapshot of index {fetch.Last.Index} was fetched: the disk is full");
        }
    }

    /// <summary>Aborts the fetch in progress, if any.</summary>
    public void Abort()
    {
        if (_fetch is not null)
        {
            _fetch = null;
            store.Abandon();
        }
    }

    private void RequestChunks(MonoTime now)
    {
        SnapshotFetch fetch = _fetch!;
        fetch.MarkRequested(now);
        while (fetch.TryNextToRequest(out ulong chunk))
        {
            SnapshotRequest request = new(fetch.Snapshot?.Id ?? default, fetch.Last, chunk);
            outbox.SendToLeader(fetch.From, Lane.Control, ServerMessage.Of(request));
        }
    }

    private void WriteArrived(SnapshotFetch fetch)
    {
        if (fetch.TryNextToWrite(out ReadOnlyMemory<byte> chunk))
        {
            store.Write(chunk);
        }
    }
}
