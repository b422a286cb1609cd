using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// Sends chunks of the stored snapshot to servers that ask for them. It keeps no state about a transfer, and never sends more
/// than was asked for.
/// </summary>
internal sealed class SnapshotSender(
    ThisServer self, Identities identities, ServerOutbox outbox, SnapshotStore store, SnapshotSchedule schedule)
{
    // How many chunks may be read for other servers at a time. Further requests are not answered, and the servers ask again.
    private const int ServingMax = 64;

    private readonly SortedDictionary<ulong, (Envelope Asker, SnapshotChunk Answer)> _serving = [];
    private SnapshotId _whole;

    /// <summary>Whether the stored snapshot may be sent. With a state on disk, it is usually a stub.</summary>
    public bool HasWhole => !self.HasStateOnDisk || store.Current?.Id == _whole;

    /// <summary>Whether another server needs a snapshot that has to be taken first.</summary>
    public bool IsWholeWanted { get; set; }

    /// <summary>Notes that a whole snapshot has just been stored.</summary>
    public void NoteWhole() => (_whole, IsWholeWanted) = (store.Current!.Value.Id, false);

    /// <summary>Stops sending the whole snapshot of a state on disk.</summary>
    public void Withdraw() => _whole = default;

    /// <summary>Begins to read a chunk that another server asks for.</summary>
    public void Serve(in Envelope envelope, SnapshotRequest request, MonoTime now)
    {
        // A late copy of a request must not cause another snapshot.
        IsWholeWanted |= !HasWhole && request.Id.IsNone && !HasReached(envelope.From, request.Last.Index);
        if (!HasWhole
            || store.Current is not { } current
            || current.Last != request.Last
            || (!request.Id.IsNone && request.Id != current.Id))
        {
            StoredSnapshot gone = new(request.Id, self.Cluster, request.Last, 0);
            SendChunk(envelope, new SnapshotChunk(gone, request.Chunk, default, 0));
            return;
        }

        schedule.NoteRequest(envelope.From, now);
        if (_serving.Count < ServingMax && request.Chunk < store.CurrentChunks)
        {
            ulong tag = identities.NextNumber();
            SnapshotChunk answer = new(current, request.Chunk, default, store.CurrentChunks);
            _serving.Add(tag, (envelope, answer));
            store.Read(request.Chunk, tag);
        }
    }

    /// <summary>Sends a chunk that the store has read; an empty one if it could not.</summary>
    public void SendChunk(ulong tag, ReadOnlyMemory<byte> chunk)
    {
        if (_serving.Remove(tag, out (Envelope Asker, SnapshotChunk Answer) served))
        {
            SendChunk(served.Asker, served.Answer with { Bytes = chunk });
        }
    }

    private bool HasReached(ServerId server, LogIndex index) =>
        self.Raft.GetProgress().Any(progress => progress.Server == server && progress.Match >= index);

    private void SendChunk(in Envelope asker, SnapshotChunk chunk) => outbox.Answer(asker, Lane.Bulk, ServerMessage.Of(chunk));
}
