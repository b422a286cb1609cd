using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// A request to the cluster failed. <see cref="Error"/> gives the reason, and whether it may have taken effect.
/// </summary>
public sealed class RaftRequestException : Exception
{
    /// <summary>Creates a <see cref="RaftRequestError.Refused"/> exception without a message.</summary>
    public RaftRequestException()
    {
    }

    /// <summary>Creates a <see cref="RaftRequestError.Refused"/> exception.</summary>
    /// <param name="message">The reason.</param>
    public RaftRequestException(string message)
        : base(message)
    {
    }

    /// <summary>Creates a <see cref="RaftRequestError.Refused"/> exception with an inner exception.</summary>
    /// <param name="message">The reason.</param>
    /// <param name="inner">The cause.</param>
    public RaftRequestException(string message, Exception inner)
        : base(message, inner)
    {
    }

    /// <summary>Creates an exception, for tests of code that handles it.</summary>
    /// <param name="error">The kind of failure.</param>
    /// <param name="message">The reason.</param>
    public RaftRequestException(RaftRequestError error, string message)
        : base(message) => Error = error;

    /// <summary>The kind of failure.</summary>
    public RaftRequestError Error { get; }

    /// <summary>
    /// Whether the request had no effect and may succeed if retried later. That includes a command that is
    /// <see cref="RaftRequestError.Refused"/> until every server is upgraded.
    /// </summary>
    public bool IsTransient =>
        AwaitsUpgrade || Error is RaftRequestError.NoLeader or RaftRequestError.Unavailable or RaftRequestError.Busy;

    /// <summary>
    /// The HTTP status with which a web service should respond. It is 500 if the outcome of the command is unknown. For
    /// <see cref="RaftRequestError.AlreadyApplied"/> it is 208, a success, so that the client does not send the command again.
    /// </summary>
    public int HttpStatus => Error switch
    {
        _ when IsTransient => 503,
        RaftRequestError.AlreadyApplied => 208,
        RaftRequestError.Refused => 400,
        RaftRequestError.EventsLost => 410,
        RaftRequestError.TooLarge => 413,
        RaftRequestError.KeyReused => 422,
        _ => 500,
    };

    private bool AwaitsUpgrade { get; init; }

    internal static RaftRequestException Of(ErrorReply reply) => new(
        reply.Kind switch
        {
            ServerErrorKind.NoLeader or ServerErrorKind.NotLeader or ServerErrorKind.NotReady => RaftRequestError.NoLeader,
            ServerErrorKind.OutcomeUnknown => RaftRequestError.OutcomeUnknown,
            ServerErrorKind.Busy => RaftRequestError.Busy,
            ServerErrorKind.SessionGone => RaftRequestError.SessionExpired,
            ServerErrorKind.KeyReused => RaftRequestError.KeyReused,
            ServerErrorKind.AlreadyApplied => RaftRequestError.AlreadyApplied,
            _ when reply.Reason == ReasonCode.Unavailable => RaftRequestError.Unavailable,
            _ => RaftRequestError.Refused,
        },
        reply.Text)
    {
        AwaitsUpgrade = reply.AwaitsUpgrade,
    };
}
