using RaftSim.Autopilot;

namespace RaftSim.Server;

// Records what the leader's autopilot has reported, and lets it explain itself.
public sealed partial class ServerNode
{
    private readonly AutopilotHistory _history = new();

    // The name is stored now, because the server can no longer be named after it is removed and forgotten.
    private void Remember(AutopilotEvent told, MonoTime now)
    {
        string name = told.Server.IsNone ? "" : _members.Names.At(_members.AddressOf(told.Server));
        _history.Add(new(_self.WallTimeAt(now), told.Kind, told.Server, name, told.Text));
    }

    /// <summary>The state that the leader's autopilot would use at this moment. Reading it changes nothing.</summary>
    internal AutopilotState? AutopilotStateAt(MonoTime now) => _autopilot.IsRunning ? _autopilot.StateBy(Look(now)) : null;

    private AutopilotExplanationReply Explain(MonoTime now)
    {
        AutopilotExplanation explanation = _autopilot.Explain(Look(now), now);
        return new(explanation with
        {
            Problem = ProblemOf(explanation),
            Servers = [.. explanation.Servers.Select(server => _reports.IsDiskFull(server.Id)
                ? server with { HealthReason = $"{server.HealthReason}; its disk is full" }
                : server)],
            Events = _history.Events,
        });
    }

    private string ProblemOf(AutopilotExplanation explanation)
    {
        List<string> problems = explanation.Problem.Length > 0 ? [explanation.Problem] : [];
        if (!_self.HasNonVoters && _applier.State.Autopilot is { } settings)
        {
            const string NoEffect = "has no effect: the engine has no servers without a vote";
            problems.AddRange(settings.EnableRedundancyZones ? [$"{nameof(settings.EnableRedundancyZones)} {NoEffect}"] : []);
            problems.AddRange(settings.EnableCustomUpgrades ? [$"{nameof(settings.EnableCustomUpgrades)} {NoEffect}"] : []);
        }

        return string.Join("; ", problems);
    }

    // All other requests get Nomad's text. A request for an explanation is answered with the reason why there is no leader.
    private ErrorReply NoLeaderFor(PendingRequest pending, MonoTime now) =>
        pending.Request is GetAutopilotExplanationRequest && _self.IsStarted ? _reports.ExplainNoLeader(now) : Callers.NoLeader;
}
