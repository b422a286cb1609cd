namespace RaftSim.Server;

/// <summary>
/// A blocking query on the receiving server's state machine. It waits for at most
/// <see cref="CommonServerOptions.RequestTimeout"/>. It is never forwarded. Reply: <see cref="WatchReply"/>, also on timeout.
/// </summary>
internal abstract record WaitRequest : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => true;
}

/// <summary>Waits until the server has applied an index. The reply has no events.</summary>
/// <param name="Index">The index, including <see cref="ClusterState.RestoreIndexOffset"/>.</param>
internal sealed record WaitForIndexRequest(LogIndex Index) : WaitRequest;

/// <summary>Waits for events.</summary>
/// <param name="After">The client's cursor: the last index that it has seen, including the restore index offset.</param>
internal sealed record WatchRequest(LogIndex After) : WaitRequest
{
    /// <summary>
    /// Whether it fails on a server that has diverged, or has had no leader for <see cref="CommonServerOptions.RpcHoldTimeout"/>.
    /// </summary>
    public bool NeedsLeader { get; init; }
}

/// <summary>The reply to a <see cref="WaitRequest"/>.</summary>
/// <param name="Through">An index that the server has applied. It may be lower than the one in the request.</param>
/// <param name="Batches">All events after the index of a watch, up to <paramref name="Through"/>.</param>
internal sealed record WatchReply(LogIndex Through, IReadOnlyList<EventBatch> Batches) : ServerReply
{
    /// <summary>Whether changes after the watch's index are no longer available. The reply then has no events.</summary>
    public bool IsLost { get; init; }
}
