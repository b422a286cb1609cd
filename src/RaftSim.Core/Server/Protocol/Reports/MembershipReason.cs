namespace RaftSim.Server;

/// <summary>The kinds of <see cref="MembershipReason"/>, most urgent first. Their names are part of the HTTP API.</summary>
internal enum MembershipReasonKind
{
    /// <summary>Another process runs on a copy of this server's data directory.</summary>
    Copy,

    /// <summary>The leader has removed this server, and does not admit it again.</summary>
    Removed,

    /// <summary>A server that this one has asked refuses it, or cannot form a cluster with it.</summary>
    Refused,

    /// <summary>
    /// One cluster has become two: some servers have missed a recovery, or this one runs a second cluster at a member's address.
    /// </summary>
    Split,

    /// <summary>This server has no data, has found no cluster, and no operator has asked for a new one.</summary>
    Empty,

    /// <summary>A server that this one has asked is silent, or cannot admit it yet.</summary>
    Waiting,

    /// <summary>This server refuses another one.</summary>
    Stranger,
}

/// <summary>Why a server is outside its cluster, and what an operator can do about it.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Address">The address of the other server.</param>
/// <param name="Message">The cause.</param>
/// <param name="Remedy">The remedy, in whole sentences.</param>
internal sealed record MembershipReason(MembershipReasonKind Kind, ServerAddress Address, string Message, string Remedy);
