namespace RaftSim.Server;

/// <summary>
/// Brings the receiving server and those at the addresses together in one cluster. A server that belongs to no cluster
/// asks them for admission, and a member invites them. Answer: <see cref="JoinReply"/>.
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
/// Removes the receiving server from its cluster for good, and stops it. Answer: <see cref="DoneReply"/>, or the reason
/// why the server stays.
/// </summary>
public sealed record LeaveRequest : ServerRequest
{
    /// <inheritdoc/>
    public override bool IsWrite => true;
}
