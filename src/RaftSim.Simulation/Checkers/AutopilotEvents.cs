using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that an operator who reads only a leader's events knows which servers are unhealthy, how healthy the
/// cluster is, what autopilot does and why, and how each action has ended. Source: docs/AUTOPILOT.md, "Asking why".
/// </summary>
/// <param name="model">The model of autopilot.</param>
/// <param name="nodeOf">Returns a running server, by its number.</param>
internal sealed class AutopilotEvents(AutopilotModel model, Func<int, ServerNode> nodeOf) : IChecker
{
    /// <summary>The name under which autopilot's events are judged.</summary>
    public const string Checker = "autopilot-events";

    private readonly PerServer<Told> _told = new(_ => new Told(Term.Zero));

    /// <inheritdoc/>
    public string Name => "autopilot-events";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>Returns the event of the action that a leader has begun and not ended, or null.</summary>
    public ServerEvent? UnderWay(int server, Term term) => Of(server, term).Action;

    /// <inheritdoc/>
    public void Stopped(int server) => _told[server] = new(Term.Zero);

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        bool isTrue = raised.Code.Action == EventAction.JudgeHealth
            ? raised.Kind == ServerEventKind.HealthChanged && TellsHealth(Of(server, raised.Term), raised)
            : !AutopilotModel.IsAction(raised) || TellsAction(Of(server, raised.Term), raised, nodeOf(server).Raft!.Status);
        if (!isTrue)
        {
            throw new ViolationException(Name, $"server {server} reports what is not true, or not new: {raised.Text}");
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (model.Step is not { } step || Of(step.Leader, step.Term) is not { Action: { Code: var code } } told)
        {
            return;
        }

        told.IsCarriedOut = true;
        if (code.Action != ActionOf(step.Act) || code.Reason == ReasonCode.None)
        {
            throw step.Wrong(Name, $"but reported {code.Action} with the reason {code.Reason}");
        }

        // The reason of a later action is that of the moment when its round was planned.
        if (!step.BeginsRound)
        {
            return;
        }

        step.Require(Name, (view, subject) =>
            IsReason(view, subject, step.Act, code.Reason) ? null : $"but not for the reported reason {code.Reason}");
        if (step.Act == AutopilotAct.Removal
            && nodeOf(step.Leader).AutopilotState?.Find(step.Subject.Id) is not { Server.NodeStatus: NodeStatus.Failed })
        {
            throw step.Wrong(Name, "before a state had shown it as dead");
        }
    }

    /// <summary>Compares a leader's new state with what it has reported.</summary>
    public void Judge(int server, AutopilotState state, in RaftStatus status)
    {
        Told told = Of(server, status.Term);
        HasJudged = true;
        if (FindUntold(told, state) is { } untold)
        {
            throw new ViolationException(Name, $"the events of server {server} do not say {untold}");
        }

        // A server that returns is reported again.
        told.Unhealthy.RemoveWhere(id => state.Find(id) is null);
        (told.Cluster, told.OfCluster) = ((state.Healthy, state.FailureTolerance), (0, told.OfCluster.IsHealthy));
        told.IsOver = told.Action is not null && status.ConfigurationIndex <= status.Commit && status.TransferTarget.IsNone;
    }

    private static string? FindUntold(Told told, AutopilotState state)
    {
        if (state.Servers.FirstOrDefault(one => told.Unhealthy.Contains(one.Server.Id) == one.Health.Healthy) is { } other)
        {
            return $"that {other.Server.Id} is {(other.Health.Healthy ? "healthy" : "unhealthy")}";
        }

        // One step may compute two states, and the second may undo the first.
        bool isSame = told.Cluster == (state.Healthy, state.FailureTolerance);
        if (told.OfCluster.Count == (isSame ? 1 : 0) || told.OfCluster.IsHealthy != state.Healthy)
        {
            return "each change of the cluster's health once";
        }

        return told.IsOver ? "how the last action has ended" : null;
    }

    private static bool TellsHealth(Told told, in ServerEvent raised)
    {
        if (!raised.Subject.IsNone)
        {
            ServerId id = raised.Subject;
            return raised.Code.Phase == EventPhase.Done ? told.Unhealthy.Remove(id) : told.Unhealthy.Add(id);
        }

        told.OfCluster = (told.OfCluster.Count + 1, raised.Code.Phase == EventPhase.Done);
        return true;
    }

    private static bool TellsAction(Told told, in ServerEvent raised, in RaftStatus now)
    {
        ServerEvent? open = told.Action;
        if (raised.Code.Phase is EventPhase.Refused or EventPhase.Dropped)
        {
            return raised.Code.Reason != ReasonCode.None;
        }

        if (raised.Code.Phase == EventPhase.Issued)
        {
            (told.Action, told.Index, told.IsCarriedOut) = (raised, now.LastIndex.Next, false);
            return open is null;
        }

        // A leader commits its own entries or loses its term. A transfer that ends under the same leader has failed.
        bool isChange = told.IsCarriedOut && raised.Code.Action != EventAction.TransferLeadership;
        (told.Action, told.IsOver) = (null, false);
        return open is { } begun && (begun.Subject, begun.Code.Action) == (raised.Subject, raised.Code.Action)
            && (raised.Code.Phase == EventPhase.Done
                ? isChange && now.Commit >= told.Index && raised.Code.Reason == begun.Code.Reason
                : !isChange && (!told.IsCarriedOut || now.TransferTarget.IsNone));
    }

    private static EventAction ActionOf(AutopilotAct act) => act switch
    {
        AutopilotAct.Removal => EventAction.RemoveFailed,
        AutopilotAct.Promotion => EventAction.Promote,
        AutopilotAct.Demotion => EventAction.Demote,
        _ => EventAction.TransferLeadership,
    };

    // The servers of a zone are in the order of voters, so the first one that is ready gets its vote or keeps it.
    private static bool IsReason(Electorate view, Elector subject, AutopilotAct act, ReasonCode reason) => (act, reason) switch
    {
        (AutopilotAct.Removal, ReasonCode.Silent) => true,
        (AutopilotAct.Promotion, ReasonCode.Stable) => subject.Zone.Length == 0,
        (AutopilotAct.Promotion, ReasonCode.ZoneWithoutVoter) =>
            Array.Find(view.ZoneOf(subject), one => one.IsReady && one.IsBehind == subject.IsBehind) == subject,
        (AutopilotAct.Promotion, ReasonCode.StandsInForZone) =>
            Array.Exists(view.Zones, static zone => zone.All(static one => !one.IsHealthy)),
        (AutopilotAct.Demotion, ReasonCode.ReadReplica) => subject.IsReplica,
        (AutopilotAct.Demotion, ReasonCode.Upgrade) => view.IsOlder(subject),
        (AutopilotAct.Demotion, ReasonCode.Unhealthy) => !subject.IsHealthy,
        (AutopilotAct.Demotion, ReasonCode.ZoneIsLost) => subject.Zone.Length > 0 && Electorate.IsLost(view.ZoneOf(subject)),
        (AutopilotAct.Demotion, ReasonCode.ZoneHasVoter) => subject.IsHealthy && view.ZoneOf(subject) is [var first, ..]
            && first != subject,
        (AutopilotAct.Transfer, ReasonCode.ReadReplica) => view.Leader is { IsReplica: true },
        (AutopilotAct.Transfer, ReasonCode.Upgrade) => view.Leader is { IsBehind: true },
        _ => false,
    };

    private Told Of(int server, Term term) => _told[server].Term == term ? _told[server] : _told[server] = new(term);

    // What the events of one term have said.
    private sealed record Told(Term Term)
    {
        public SortedSet<ServerId> Unhealthy { get; } = [];

        // The cluster in the latest state, how many events were about it since, and what the last one said.
        public (bool IsHealthy, int Tolerance)? Cluster { get; set; }

        public (int Count, bool IsHealthy) OfCluster { get; set; }

        public ServerEvent? Action { get; set; }

        // The index that the entry of the action gets.
        public LogIndex Index { get; set; }

        public bool IsCarriedOut { get; set; }

        // Whether the action had nothing left to wait for at the latest state.
        public bool IsOver { get; set; }
    }
}
