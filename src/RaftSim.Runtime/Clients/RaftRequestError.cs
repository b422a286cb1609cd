namespace RaftSim.Runtime;

/// <summary>Why a request of a <see cref="RaftClient"/> has no result. New members may be added.</summary>
public enum RaftRequestError
{
    /// <summary>The cluster or the state machine refused the request, and the message says why. Nothing was done.</summary>
    Refused,

    /// <summary>The request is larger than <see cref="Limits.CommandBytesMax"/>. Nothing was done.</summary>
    TooLarge,

    /// <summary>No leader was found in time, as during an election or without a majority. Nothing was done.</summary>
    NoLeader,

    /// <summary>The server that was asked does not run, or cannot be reached. Nothing was done.</summary>
    Unavailable,

    /// <summary>Too many requests are waiting, or too many client sessions are open. Nothing was done.</summary>
    Busy,

    /// <summary>
    /// The leader did not answer in time, or was lost. The command may have been applied, or may still be. A
    /// <see cref="ClientSession"/> repeats commands safely.
    /// </summary>
    OutcomeUnknown,

    /// <summary>
    /// The client session has expired. A command that was sent before may have been applied. Open a new session.
    /// </summary>
    SessionExpired,

    /// <summary>
    /// A watch cannot continue: the server no longer has the next events, or the state was replaced. Read the state again, and
    /// watch from its index.
    /// </summary>
    EventsLost,
}
