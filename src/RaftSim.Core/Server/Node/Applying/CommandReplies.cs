using System.Text;

namespace RaftSim.Server;

/// <summary>Turns the results of the apply stage into replies for clients.</summary>
internal static class CommandReplies
{
    /// <summary>Returns what the reply adds to the index of an entry.</summary>
    public static ulong OffsetOf(in AppliedEntry entry) => entry switch
    {
        { Restore: not null } => 0,
        { Session: { Verb: SessionVerb.Open } use } => use.IdOffset,
        _ => entry.RestoreIndexOffset,
    };

    /// <summary>Returns the reply to a request whose entry has been applied.</summary>
    public static ServerReply Of(ServerRequest request, in ApplyResult result, ulong offset) => (result.Outcome, request) switch
    {
        (ApplyOutcome.Applied, OpenSessionRequest) => new SessionReply(result.Index + offset),
        (ApplyOutcome.Applied, KeepSessionRequest) => new DoneReply(),
        (not ApplyOutcome.Repeated, CloseSessionRequest) => new DoneReply(),
        (ApplyOutcome.Applied, _) => new CommandReply(result.Index + offset, result.Result),
        (ApplyOutcome.Repeated, _) => new CommandReply(result.RepeatOf, result.Result),
        (ApplyOutcome.RestoreRefused, _) => new ErrorReply(
            ServerErrorKind.Refused, Encoding.UTF8.GetString(result.Result.Span)),
        (ApplyOutcome.Skipped, _) => new ErrorReply(ServerErrorKind.Refused, DescribeSkip(result.Result.Span))
        {
            Reason = ReasonCode.CommandSkipped,
        },
        (ApplyOutcome.TooManySessions, _) => new ErrorReply(
            ServerErrorKind.Busy, $"{Limits.SessionsMax} sessions are already open"),
        (_, KeepSessionRequest keep) => SessionGone(ReasonCode.SessionNotOpen,
            $"session {keep.Session} is not open: it expired, was closed, or never existed"),
        (ApplyOutcome.SessionNotOpen, ProposeRequest { Session: { } command }) => SessionGone(
            ReasonCode.SessionNotOpen,
            $"session {command.Session} is not open: it expired, was closed, or never existed; a command sent in it "
                + "before may have been applied"),
        (ApplyOutcome.Forgotten, ProposeRequest { Session: { } command }) => SessionGone(
            ReasonCode.NumberForgotten,
            $"session {command.Session} has evicted command {command.Number}: it was completed or abandoned, or the cached "
                + "results exceeded their size limit"),
        _ => KeyReplies.Of(result) ?? throw new InvariantException($"{request.GetType().Name} cannot end as {result.Outcome}"),
    };

    private static string DescribeSkip(ReadOnlySpan<byte> cause) => cause.IsEmpty
        ? "the command was not applied: it stopped the servers, and an operator had it skipped"
        : $"the command was not applied: the state machine has thrown {Encoding.UTF8.GetString(cause)}; see the servers' logs";

    private static ErrorReply SessionGone(ReasonCode reason, string message) =>
        new(ServerErrorKind.SessionGone, message) { Reason = reason };
}
