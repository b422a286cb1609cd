using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// Serves chunks of the stored snapshot on request. It keeps no per-transfer state and sends only the requested chunks.
/// </summary>
internal sealed class SnapshotSender(
    ThisServer self, Identities identities, ServerOutbox outbox, SnapshotStore store, SnapshotSchedule schedule)
{
    // The limit on concurrent chunk reads for peers. Further requests are dropped, and the peers retry.
    private const int ServingMax = 64;

    private readonly SortedDictionary<ulong, (Envelope Asker, SnapshotChunk Answer)> _serving = [];
    private SnapshotId _whole;

    // Peers waiting for a snapshot to be taken: the index that each is missing, and when that record expires.
    private readonly SortedDictionary<ServerId, (LogIndex Lacks, MonoTime Until)> _waiting = [];

    /// <summary>Whether the stored snapshot may be sent. With on-disk state, it is usually a stub.</summary>
    public bool HasWhole => !self.HasStateOnDisk || store.Current?.Id == _whole;

    /// <summary>Whether another server needs a snapshot that has to be taken first.</summary>
    public bool IsWholeWanted { get; set; }

    /// <summary>Records that a full snapshot has just been stored.</summary>
    public void NoteWhole() => (_whole, IsWholeWanted) = (store.Current!.Value.Id, false);

    /// <summary>Whether a server waits for a snapshot that has yet to be taken, because its log ends before an index.</summary>
    public bool IsWaitingBefore(ServerId server, LogIndex index, MonoTime now) =>
        !HasWhole && _waiting.TryGetValue(server, out (LogIndex Lacks, MonoTime Until) known)
        && known.Lacks < index && now < known.Until;

    /// <summary>Stops serving the full snapshot of an on-disk state.</summary>
    public void Withdraw() => _whole = default;

    /// <summary>Begins to read a chunk that a peer has requested.</summary>
    public void Serve(in Envelope envelope, SnapshotRequest request, MonoTime now)
    {
        // The next leader will offer its own snapshot.
        if (self.IsOutvoted)
        {
            return;
        }

        // A delayed duplicate of a request must not trigger another snapshot.
        if (!HasWhole && request.Id.IsNone && !HasReached(envelope.From, request.Last.Index))
        {
            IsWholeWanted = true;
            _waiting[envelope.From] = (request.Last.Index, now + schedule.Patience);
        }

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
