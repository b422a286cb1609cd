using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// Serves chunks of the stored snapshot on request. It keeps no per-transfer state and sends only the requested chunks.
/// </summary>
internal sealed class SnapshotSender(
    ThisServer self, LocalChecksums checksums, IdGenerator identities, ServerOutbox outbox, SnapshotStore store,
    SnapshotSchedule schedule)
{
    // The limit on concurrent chunk reads for peers. Further requests are dropped, and the peers retry.
    private const int ServingMax = 64;

    private readonly SortedDictionary<ulong, (Envelope Requester, SnapshotChunk Response)> _serving = [];
    private SnapshotId _fullSnapshot;

    // Peers waiting for a snapshot to be taken: the index that each is missing, and when that record expires.
    private readonly SortedDictionary<ServerId, (LogIndex MissingIndex, MonoTime Until)> _waiting = [];

    /// <summary>Whether the stored snapshot may be sent. With on-disk state, it is usually metadata-only.</summary>
    public bool HasFullSnapshot => !self.HasStateOnDisk || store.Current?.Id == _fullSnapshot;

    /// <summary>Whether another server needs a snapshot that has to be taken first.</summary>
    public bool IsFullSnapshotNeeded { get; set; }

    /// <summary>Records that a full snapshot has just been stored.</summary>
    public void MarkFullSnapshotStored()
    {
        _fullSnapshot = store.Current!.Value.Id;
        IsFullSnapshotNeeded = false;
    }

    /// <summary>Whether a server waits for a snapshot that has yet to be taken, because its log ends before an index.</summary>
    public bool IsWaitingBefore(ServerId server, LogIndex index, MonoTime now) =>
        !HasFullSnapshot && _waiting.TryGetValue(server, out (LogIndex MissingIndex, MonoTime Until) waiting)
        && waiting.MissingIndex < index && now < waiting.Until;

    /// <summary>Stops serving the full snapshot of an on-disk state.</summary>
    public void StopServing() => _fullSnapshot = default;

    /// <summary>Begins to read a chunk that a peer has requested.</summary>
    public void Serve(in Envelope envelope, SnapshotRequest request, MonoTime now)
    {
        // The next leader will offer its own snapshot.
        if (checksums.HasDivergedSinceStart)
        {
            return;
        }

        // A delayed duplicate of a request must not trigger another snapshot.
        if (!HasFullSnapshot && request.Id.IsNone && !HasReached(envelope.From, request.Last.Index))
        {
            IsFullSnapshotNeeded = true;
            _waiting[envelope.From] = (request.Last.Index, now + schedule.PeerTimeout);
        }

        if (!HasFullSnapshot || store.Current is not { } current || !IsRequestFor(request, current))
        {
            StoredSnapshot unavailable = new(request.Id, self.Cluster, request.Last, 0);
            SendChunk(envelope, new SnapshotChunk(unavailable, request.Chunk, default, 0));
            return;
        }

        schedule.RecordRequest(envelope.From, now);
        if (_serving.Count < ServingMax && request.Chunk < store.CurrentChunks)
        {
            ulong tag = identities.NextNumber();
            SnapshotChunk response = new(current, request.Chunk, default, store.CurrentChunks);
            _serving.Add(tag, (envelope, response));
            store.Read(request.Chunk, tag);
        }
    }

    /// <summary>Sends a chunk that the store has read; an empty one if it could not.</summary>
    public void SendChunk(ulong tag, ReadOnlyMemory<byte> chunk)
    {
        if (_serving.Remove(tag, out (Envelope Requester, SnapshotChunk Response) served))
        {
            SendChunk(served.Requester, served.Response with { Bytes = chunk });
        }
    }

    private static bool IsRequestFor(SnapshotRequest request, StoredSnapshot snapshot) =>
        request.Last == snapshot.Last && (request.Id.IsNone || request.Id == snapshot.Id);

    private bool HasReached(ServerId server, LogIndex index) =>
        self.Raft.GetProgress().Any(progress => progress.Server == server && progress.Match >= index);

    private void SendChunk(in Envelope peer, SnapshotChunk chunk) => outbox.Respond(peer, Lane.Bulk, ServerMessage.Of(chunk));
}
