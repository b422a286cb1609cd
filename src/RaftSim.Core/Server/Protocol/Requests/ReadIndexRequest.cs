namespace RaftSim.Server;

/// <summary>
/// Requests a read index from the leader: how far a follower must apply the log before it serves a query. Reply:
/// <see cref="ReadIndexReply"/>.
/// </summary>
internal sealed record ReadIndexRequest : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => false;
}

/// <summary>A read index that a majority has confirmed.</summary>
/// <param name="Index">An index in the log. It covers everything that was committed when the request was sent.</param>
internal sealed record ReadIndexReply(LogIndex Index) : ServerReply;
