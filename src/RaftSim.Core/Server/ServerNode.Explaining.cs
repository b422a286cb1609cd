namespace RaftSim.Server;

// Records what the leader's autopilot has reported, and lets it explain itself.
public sealed partial class ServerNode
{
    // All other requests get Nomad's text. A request for an explanation is answered with the reason why there is no leader.
    private ErrorReply NoLeaderFor(PendingRequest pending, MonoTime now) =>
        pending.Request is GetAutopilotExplanationRequest && _self.IsStarted ? _reports.ExplainNoLeader(now) : Callers.NoLeader;
}
