namespace RaftSim.Server;

/// <summary>Passes a server's events and answers to its shell.</summary>
internal sealed class Reporter(ThisServer self, IServerEvents shell)
{
    private const int RefusalsMax = 1_000;

    private readonly SortedSet<string> _refusals = new(StringComparer.Ordinal);

    /// <summary>Delivers the one answer to a caller on this server.</summary>
    public void Reply(ulong requestId, ServerReply reply) => shell.Replied(requestId, reply);

    /// <summary>Reports something that an operator would want to know.</summary>
    public void Raise(ServerEventKind kind, in EventCode code, string text, ServerId subject = default) =>
        shell.Raised(new ServerEvent(kind, text, subject, self.HasConsensus ? self.Raft.Term : Term.Zero) { Code = code });

    /// <summary>Reports a refusal once in each incarnation, because a refused peer tries again every second.</summary>
    public void RefuseOnce(EventAction action, ReasonCode reason, string text, ServerId subject)
    {
        if (_refusals.Count < RefusalsMax && _refusals.Add(text))
        {
            Raise(ServerEventKind.Refused, new(action, EventPhase.Refused, reason), text, subject);
        }
    }
}
