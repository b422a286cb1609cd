namespace RaftSim.Server;

/// <summary>
/// Uniquely identifies a request: by the server that accepted it, the incarnation of that server, and a sequence number. The
/// command in the log carries this identity, so that its origin recognizes the command when it is applied.
/// </summary>
/// <param name="Origin">The server that received the request from the client.</param>
/// <param name="Incarnation">A random number chosen when that server started.</param>
/// <param name="Sequence">1, 2, 3, … within the incarnation.</param>
internal readonly record struct CommandId(ServerId Origin, ulong Incarnation, ulong Sequence)
{
    /// <summary>
    /// Incarnations are random, so they distinguish origins as well as ids do. The hash is not stable: use it only for lookups.
    /// </summary>
    public override int GetHashCode() => unchecked((int)(Prng.Hash(Incarnation, Sequence) >> 32));
}
