using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the replies in which a server describes its current state: the Raft configuration, the agent's status, autopilot's
/// explanation, a read index, and that it has no settings or no health yet.
/// </summary>
internal sealed class StatusReplyChecker(SettingsHistory settings) : IReplyChecker
{
    private readonly PerServer<List<(Term Term, ServerId Subject)>> _events = new(_ => []);

    /// <inheritdoc/>
    public string Name => "status-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        // Events about a server's own checksums and state machine do not come from autopilot.
        if (raised.Kind is ServerEventKind.Autopilot or ServerEventKind.HealthChanged
            && raised.Code.Action != EventAction.CompareState && raised.Code.Reason != ReasonCode.ApplyStalled)
        {
            _events[server].Add((raised.Term, raised.Subject));
        }
    }

    /// <inheritdoc/>
    public string? CheckProduced(TrackedCall call, ServerReply reply)
    {
        HasJudged = true;
        RaftStatus now = call.Status;
        return reply switch
        {
            RaftConfigurationReply reported => FindError(reported, now),
            AgentReply agent when !IsAccurate(call, agent, now) => "that is not its status",
            ReadIndexReply read when read.Index < call.Committed || read.Index > now.LastIndex =>
                $"index {read.Index} is not between {call.Committed}, which was committed before, and the end of its log",
            AutopilotHealthReply or AutopilotExplanationReply when now.Role != RaftRole.Leader => "it does not lead",
            AutopilotHealthReply { State: null } when call.Server.Node!.AutopilotState is not null => "autopilot has a state",
            AutopilotExplanationReply { Explanation: var explanation } => FindError(call, explanation, now),
            ErrorReply when settings.AsOf(call.Before.Applied) is not null => "it has applied settings",
            _ => null,
        };
    }

    private static string? FindError(RaftConfigurationReply reported, RaftStatus now)
    {
        bool HasSameServers() => reported.Servers.Select(static one => (one.Id, one.Address, one.Suffrage, one.IsLeader))
            .SequenceEqual(
                now.Configuration.Servers.ToArray().Select(one => (one.Id, one.Address, one.Suffrage, one.Id == now.Leader)));
        bool HasSameAbsent() => reported.Absent.Select(static one => (one.Id, one.Address))
            .SequenceEqual(now.Configuration.Absent.Where(one => !now.Configuration.Contains(one.Id))
                .Reverse().DistinctBy(static one => one.Id).Reverse().Select(static one => (one.Id, one.Address)));
        return reported.Index == now.ConfigurationIndex && reported.Commit == now.Commit && HasSameServers() && HasSameAbsent()
            ? null : $"that is not its configuration of index {now.ConfigurationIndex}, its leader or its commit index";
    }

    private string? FindError(TrackedCall call, AutopilotExplanation explanation, RaftStatus now)
    {
        if (!explanation.Events.Select(one => (now.Term, one.Server))
            .SequenceEqual(_events[call.Server.Number].Where(one => one.Term == now.Term).TakeLast(Limits.AutopilotEventsMax)))
        {
            return "those are not the latest events of its autopilot in this term";
        }

        AutopilotState? state = call.Server.Node!.AutopilotState;
        if (state is not null && !HasValidTimes(explanation, state, call.Server.Options.AutopilotReconcileInterval))
        {
            return "its times are not those of autopilot's first state, latest state and next round";
        }

        IEnumerable<(ServerId, RaftState)> servers = state is null
            ? []
            : now.Configuration.Servers.ToArray().OrderBy(static one => one.Id).Select(one => (one.Id, StateOf(one)));
        return explanation.Servers.Select(static one => (one.Id, one.State)).SequenceEqual(servers)
            ? null
            : $"it does not show the servers and votes of its configuration of index {now.ConfigurationIndex}";

        RaftState StateOf(ConfiguredServer server) => server.Suffrage switch
        {
            _ when server.Id == now.Self => RaftState.Leader,
            Suffrage.Voter => RaftState.Voter,
            _ => RaftState.NonVoter,
        };
    }

    private static bool HasValidTimes(AutopilotExplanation explanation, AutopilotState state, Duration interval) =>
        explanation.FirstStateTime == state.FirstStateTime
        && state.FirstStateTime <= explanation.StateTime && explanation.StateTime <= explanation.Time
        && explanation.Time <= explanation.NextRound && explanation.NextRound <= explanation.Time + interval;

    private static bool IsAccurate(TrackedCall call, AgentReply agent, RaftStatus now) => agent.Status == now
        && agent.LeaderContact == call.Now - now.LeaderContact && (agent.Leader.IsNone || !now.Leader.IsNone);
}
