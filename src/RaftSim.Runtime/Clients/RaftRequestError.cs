namespace RaftSim.Runtime;

/// <summary>Why a request of a <see cref="RaftClient"/> failed. New members may be added.</summary>
public enum RaftRequestError
{
    /// <summary>The cluster or the state machine rejected the request; the message gives the reason. It had no effect.</summary>
    Refused,

    /// <summary>The request is larger than <see cref="Limits.CommandBytesMax"/>. It had no effect.</summary>
    TooLarge,

    /// <summary>No leader was found in time, as during an election or without a quorum. The request had no effect.</summary>
    NoLeader,

    /// <summary>The server is not running, is unreachable, or has diverged. The request had no effect.</summary>
    Unavailable,

    /// <summary>There are too many pending requests, open sessions or live idempotency keys. The request had no effect.</summary>
    Busy,

    /// <summary>
    /// The leader timed out or was lost. The command may have been applied, or may still be. A retry is safe with the same
    /// <see cref="Server.IdempotencyKey"/>, or in a <see cref="ClientSession"/>.
    /// </summary>
    OutcomeUnknown,

    /// <summary>
    /// The client session has expired. A command that was sent before may have been applied. Either the cluster has not heard
    /// from the session for its <see cref="ClientSessionOptions.Lifetime"/>, or the session has repeated a command whose result
    /// the cluster has dropped. The cluster stores about 1 MiB of results for each session, so keep results small. The injected
    /// session reopens by itself for the next command. In place of any other, open a new one.
    /// </summary>
    SessionExpired,

    /// <summary>
    /// A watch cannot continue: the server no longer has the next events, or the state was replaced. Read the state again, and
    /// watch from its index.
    /// </summary>
    EventsLost,

    /// <summary>
    /// The idempotency key belongs to another command, which has been executed. This command was not applied. With a new key, it
    /// would be applied in addition to the first.
    /// </summary>
    KeyReused = 40,

    /// <summary>
    /// The command was applied before, with the same idempotency key, but its result was larger than
    /// <see cref="Limits.IdempotencyResultBytesMax"/>, and was not kept. Treat it as a success, and do not retry.
    /// </summary>
    AlreadyApplied = 41,
}
