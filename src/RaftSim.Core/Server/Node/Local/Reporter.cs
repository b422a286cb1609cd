using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>Delivers a server's events and replies to its host.</summary>
internal sealed class Reporter(ThisServer self, IServerEvents host)
{
    private const int RefusalsMax = 1_000;

    private readonly SortedSet<string> _refusals = new(StringComparer.Ordinal);

    /// <summary>Delivers the single reply to a local client's request.</summary>
    public void Reply(ulong requestId, ServerReply reply) => host.Replied(requestId, reply);

    /// <summary>Raises an operator-facing event.</summary>
    public void Raise(
        ServerEventKind kind, in EventCode code, string text, ServerId subject = default, EventReason? reason = null) =>
        host.Raised(new(kind, text, subject, self.HasConsensus ? self.Raft.Term : Term.Zero) { Code = code, Reason = reason });

    /// <summary>Reports each distinct refusal once per incarnation, because a refused peer retries every second.</summary>
    public void ReportRefusal(EventAction action, ReasonCode reason, string text, ServerId subject)
    {
        if (_refusals.Count < RefusalsMax && _refusals.Add(text))
        {
            Raise(ServerEventKind.Refused, new(action, EventPhase.Refused, reason), text, subject);
        }
    }
}
