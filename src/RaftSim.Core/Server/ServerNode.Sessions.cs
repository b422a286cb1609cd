namespace RaftSim.Server;

// Proposes the commands of client sessions. They carry the cluster time and may be repeated, and repeated ones are answered
// from what the session remembers (dissertation §6.3). The sessions themselves are in the apply stage: SessionMachine.
public sealed partial class ServerNode
{
    private static ErrorReply? SessionObjection(ServerRequest request) => request switch
    {
        OpenSessionRequest open when open.Lifetime < OpenSessionRequest.LifetimeMin
            || open.Lifetime > OpenSessionRequest.LifetimeMax => new ErrorReply(
            ServerErrorKind.Refused,
            $"lifetime {open.Lifetime} of a session: must be {OpenSessionRequest.LifetimeMin} to "
                + $"{OpenSessionRequest.LifetimeMax}"),
        ProposeRequest { Session: { } command } when command.OldestOpen < 1 || command.OldestOpen > command.Number
            || command.Number - command.OldestOpen >= Limits.SessionWindow => new ErrorReply(
            ServerErrorKind.Refused,
            $"number {command.Number} of session {command.Session} with {command.OldestOpen} as the oldest open one: that "
                + $"must be 1 to {command.Number}, and less than {Limits.SessionWindow} behind"),
        _ => null,
    };

    // Repeats commands that this server has proposed for its own callers in earlier terms: it cannot finish them, but
    // the next leader can. Commands that it proposed in the very step in which it was elected are still under way.
    private void RepeatProposed()
    {
        foreach (PendingRequest pending in _callers.Pending.Of(PendingStage.Proposed))
        {
            if (pending.Request.IsRepeatable && pending.ForwardedBy is null && pending.Term != _leadership.Term)
            {
                _callers.Pending.MarkRepeated(pending);
            }
        }
    }
}
