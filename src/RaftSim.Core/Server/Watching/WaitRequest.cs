namespace RaftSim.Server;

/// <summary>
/// Waits for the state machine of the server that receives it, for at most <see cref="ServerOptions.RequestTimeout"/>. It is
/// never forwarded. Answer: <see cref="WatchReply"/>, also when the time is up.
/// </summary>
internal abstract record WaitRequest : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;

    /// <inheritdoc/>
    public override bool IsStale => true;
}

/// <summary>Waits until the server has applied an index. The answer has no events.</summary>
/// <param name="Index">The index, as callers count.</param>
internal sealed record WaitForIndexRequest(LogIndex Index) : WaitRequest;

/// <summary>Waits for events.</summary>
/// <param name="After">The index up to which the caller knows everything, as callers count.</param>
internal sealed record WatchRequest(LogIndex After) : WaitRequest
{
    /// <summary>Whether it fails on a server that has had no leader for <see cref="ServerOptions.RpcHoldTimeout"/>.</summary>
    public bool NeedsLeader { get; init; }
}

/// <summary>The answer to a <see cref="WaitRequest"/>.</summary>
/// <param name="Through">An index that the server has applied. It may be lower than the one in the request.</param>
/// <param name="Batches">All events after the index of a watch, up to <paramref name="Through"/>.</param>
internal sealed record WatchReply(LogIndex Through, IReadOnlyList<EventBatch> Batches) : ServerReply
{
    /// <summary>Whether the server cannot say what has changed since the index of the watch. There are no events then.</summary>
    public bool IsLost { get; init; }
}
