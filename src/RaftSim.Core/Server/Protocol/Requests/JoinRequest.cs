namespace RaftSim.Server;

/// <summary>
/// Joins the receiving server and the servers at the addresses into one cluster. A server that belongs to no cluster requests
/// admission from them, and a member invites them. Reply: <see cref="JoinReply"/>.
/// </summary>
/// <param name="Addresses">Raft addresses.</param>
public sealed record JoinRequest(IReadOnlyList<ServerAddress> Addresses) : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => true;

    /// <inheritdoc/>
    public override bool IsStale => true;
}

/// <summary>The result of a <see cref="JoinRequest"/>.</summary>
/// <param name="Joined">How many of the addressed servers are in one cluster with the receiving one, or will be soon.</param>
/// <param name="Error">Why no server has joined; empty if one has.</param>
/// <param name="Warning">What else went wrong; empty if nothing did.</param>
public sealed record JoinReply(int Joined, string Error, string Warning) : ServerReply;

/// <summary>
/// Removes the receiving server from its cluster, and stops it. It returns only by a <see cref="JoinRequest"/>, or with an empty
/// data directory. Reply: <see cref="DoneReply"/>, or the reason why the server stays.
/// </summary>
public sealed record LeaveRequest : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => true;
}
