namespace RaftSim.Server;

// Proposes the commands of client sessions. They carry the cluster time and may be repeated, and repeated ones are answered
// from what the session remembers (dissertation §6.3). The sessions themselves are in the apply stage: SessionMachine.
public sealed partial class ServerNode
{
    // The latest cluster time, when it was determined, and the term that this server leads and for which it is valid.
    private Duration _clusterTime;
    private MonoTime _clusterTimeAt;
    private Term _clusterTimeIn;

    private void ProposeInSession(PendingRequest pending, MonoTime now)
    {
        Duration time = ClusterTimeAt(now);
        (SessionUse use, ReadOnlyMemory<byte> payload) = pending.Request switch
        {
            OpenSessionRequest open => (new SessionUse(SessionVerb.Open, default, open.Lifetime, time), default),
            KeepSessionRequest keep => (Of(SessionVerb.Keep, new SessionNumber(keep.Session, 0, keep.OldestOpen)), default),
            CloseSessionRequest close => (Of(SessionVerb.Close, new SessionNumber(close.Session, 0, 0)), default),
            ProposeRequest { Session: { } command } propose => (Of(SessionVerb.Propose, command), propose.Payload),
            _ => throw new InvariantException($"{pending.Request.GetType().Name} concerns no session"),
        };
        Propose(pending, new SessionCommand(use, payload) { Id = pending.Command, Time = _self.WallTimeAt(now) }, now);

        SessionUse Of(SessionVerb verb, in SessionNumber target) => new(verb, target, Duration.Zero, time)
        {
            ForgetsGaps = verb == SessionVerb.Propose && !_compatibility.IsKnownToAll(ClusterCommand.SessionGapsLevel),
        };
    }

    // Continues from the committed cluster time by this leader's clock. Until this leader is ready, the result may be too low.
    private Duration ClusterTimeAt(MonoTime now)
    {
        if (_self.Raft.Term != _clusterTimeIn)
        {
            // The server has just become the leader. The time without a leader does not count. The first command may
            // come in the very step in which this server was elected.
            (_clusterTimeIn, _clusterTime, _clusterTimeAt) = (_self.Raft.Term, _applier.State.ClusterTime, now);
        }

        Duration time = _clusterTime + (now - _clusterTimeAt);
        _clusterTime = _applier.State.ClusterTime > time ? _applier.State.ClusterTime : time;
        _clusterTimeAt = now;
        return _clusterTime;
    }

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
            if (pending.Request.IsRepeatable && pending.ForwardedBy is null && pending.Term != _leadingTerm)
            {
                _callers.Pending.MarkRepeated(pending);
            }
        }
    }
}
