using RaftSim.Raft;

namespace RaftSim.Server;

// Transfers snapshots between servers (dissertation §5.3). Deviation: the server that needs a snapshot pulls it chunk
// by chunk, so the leader keeps no state about the transfer and never sends more than was asked for.
public sealed partial class ServerNode
{
    // How many chunks may be read for other servers at a time. Further requests are not answered, and the servers ask again.
    private const int ServingMax = 64;

    private readonly SortedDictionary<ulong, (Envelope Asker, SnapshotChunk Answer)> _serving = [];
    private SnapshotOffer? _offered;
    private SnapshotFetch? _fetch;
    private MonoTime _servedUntil;
    private MonoTime _fetchNotBefore;

    // How long the server that has the snapshot waits for another request.
    private Duration SnapshotPatience => _options.ElectionTimeout * 10;

    // ---- The server that has the snapshot ----

    private void ServeSnapshot(in Envelope envelope, SnapshotRequest request, MonoTime now)
    {
        if (_snapshots.Current is not { } current
            || current.Last != request.Last
            || (!request.Id.IsNone && request.Id != current.Id))
        {
            StoredSnapshot gone = new(request.Id, _self.Cluster, request.Last, 0);
            SendChunk(envelope, new SnapshotChunk(gone, request.Chunk, default, 0));
            return;
        }

        _servedUntil = now + SnapshotPatience;
        if (_serving.Count < ServingMax && request.Chunk < _snapshots.CurrentChunks)
        {
            ulong tag = _identities.NextNumber();
            SnapshotChunk answer = new(current, request.Chunk, default, _snapshots.CurrentChunks);
            _serving.Add(tag, (envelope, answer));
            _snapshots.Read(request.Chunk, tag);
        }
    }

    private void SendChunk(ulong tag, ReadOnlyMemory<byte> chunk)
    {
        if (_serving.Remove(tag, out (Envelope Asker, SnapshotChunk Answer) served))
        {
            SendChunk(served.Asker, served.Answer with { Bytes = chunk });
        }
    }

    private void SendChunk(in Envelope asker, SnapshotChunk chunk) =>
        _outbox.Answer(asker, Lane.Bulk, ServerMessage.Of(chunk));

    // ---- The server that needs the snapshot ----

    private void TakeOffer(MonoTime now)
    {
        if (_offered is not { } offer)
        {
            return;
        }

        _offered = null;
        bool isKnown = _fetch is not null && _fetch.From == offer.From && _fetch.Last == offer.Last;
        if (isKnown || _restore is not null || now < _fetchNotBefore)
        {
            return;
        }

        if (_taking is not null)
        {
            // The leader's snapshot is newer.
            EndTaking();
        }

        if (_fetch is { } fetch && fetch.Last == offer.Last && fetch.Snapshot is not null)
        {
            // Another server may have the same snapshot. If it does not, its first answer shows that.
            fetch.From = offer.From;
            fetch.GoesOn(now, hasArrived: false);
            fetch.AskAgain();
        }
        else
        {
            AbandonFetch();
            _fetch = new SnapshotFetch(offer.From, offer.Last, _options.ElectionTimeout, now);
        }

        AskForChunks(now);
    }

    private void AskForChunks(MonoTime now)
    {
        SnapshotFetch fetch = _fetch!;
        fetch.HasAsked(now);
        while (fetch.TryNextToAsk(out ulong chunk))
        {
            SnapshotRequest request = new(fetch.Snapshot?.Id ?? default, fetch.Last, chunk);
            _outbox.SendToLeader(fetch.From, Lane.Control, ServerMessage.Of(request));
        }
    }

    private void RetryFetchIfDue(MonoTime now)
    {
        if (_fetch is not { } fetch || now < fetch.RetryAt)
        {
            return;
        }

        if (now >= fetch.GiveUpAt || _self.Raft.Commit >= fetch.Last.Index)
        {
            AbandonFetch();
            return;
        }

        fetch.AskAgain();
        AskForChunks(now);
    }

    private void TakeChunk(in Envelope envelope, SnapshotChunk chunk, MonoTime now)
    {
        if (_fetch is not { } fetch || envelope.From != fetch.From || chunk.Snapshot.Last != fetch.Last)
        {
            return;
        }

        ulong taken = fetch.Taken;
        if (chunk.Snapshot.Cluster != _self.Cluster || !fetch.TryTake(chunk))
        {
            // The sender has another snapshot by now, and its next offer is for that one.
            AbandonFetch();
            return;
        }

        if (!_snapshots.IsWriting && fetch.Snapshot is { } snapshot)
        {
            _snapshots.Create(snapshot);
        }

        // A server that only repeats itself does not extend the deadline.
        if (fetch.Taken > taken)
        {
            fetch.GoesOn(now, hasArrived: true);
            WriteArrived(fetch);
            AskForChunks(now);
        }
    }

    private void WriteFetched(MonoTime now)
    {
        if (_fetch is { } fetch)
        {
            fetch.Written();
            fetch.GoesOn(now, hasArrived: false);
            WriteArrived(fetch);
            AskForChunks(now);
        }
    }

    private void WriteArrived(SnapshotFetch fetch)
    {
        if (fetch.TryNextToWrite(out ReadOnlyMemory<byte> chunk))
        {
            _snapshots.Write(chunk);
        }
    }

    private void AbandonFetch()
    {
        if (_fetch is not null)
        {
            _fetch = null;
            _snapshots.Abandon();
        }
    }

    private void FinishFetch()
    {
        _fetch = null;
        Restore();
    }
}
