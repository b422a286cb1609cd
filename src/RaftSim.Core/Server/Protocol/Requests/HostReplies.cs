namespace RaftSim.Server;

/// <summary>The replies that clients get when their server is not running.</summary>
internal static class HostReplies
{
    /// <summary>The reply to a request that was not accepted: nothing was done.</summary>
    public static ErrorReply Unavailable(string message) =>
        new(ServerErrorKind.Refused, message) { Reason = ReasonCode.Unavailable };

    /// <summary>
    /// The reply to a request that was accepted before the server stopped. A read has had no effect, but a write may have been
    /// executed, or may still be.
    /// </summary>
    public static ErrorReply Stopped(ServerRequest request, string reason) => request.IsWrite
        ? new ErrorReply(ServerErrorKind.OutcomeUnknown, $"{reason}: the outcome is unknown")
        : Unavailable(reason);
}
