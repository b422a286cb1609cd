using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>Identifies a command across its retries, in a session or with an idempotency key.</summary>
/// <param name="Session">Its session; 0 with a key.</param>
/// <param name="Key">Its key; <see langword="null"/> in a session.</param>
/// <param name="Command">Its number in the session, or with a key the digest of its bytes.</param>
internal readonly record struct RetryId(LogIndex Session, string? Key, ulong Command)
{
    /// <summary>Returns <see langword="null"/> for a request that the cluster does not deduplicate.</summary>
    public static RetryId? Of(ServerRequest request) => request switch
    {
        ProposeRequest { Session: { } number } => new(number.Session, null, number.Number),
        ProposeRequest { Key: { } key } command => new(LogIndex.Zero, key.Value, Digest.Of(command.Payload.Span)),
        _ => null,
    };
}
