using System.Globalization;

namespace RaftSim.Autopilot;

// Raises the human-readable events. They are edge-triggered: a reason that stays the same is reported once.
public sealed partial class AutopilotDriver
{
    // Servers last reported as unhealthy. A server without any report counts as healthy.
    private readonly SortedSet<ServerId> _reportedUnhealthy = [];
    private readonly ReportedRefusals _reconcileRefusals = new();
    private readonly ReportedRefusals _pruneRefusals = new();
    private (bool Healthy, int FailureTolerance)? _reportedClusterHealth;
    private string _reportedStateFailure = "";
    private List<AutopilotEvent> _events = [];

    private void RaiseStateFailure(string reason)
    {
        if (!string.Equals(reason, _reportedStateFailure, StringComparison.Ordinal))
        {
            _reportedStateFailure = reason;
            Add(AutopilotEventKind.Refusal, default,
                $"cannot update the autopilot state: {reason}", EventAction.ComputeState, EventPhase.Failed);
        }
    }

    private void RaiseHealth(AutopilotInputs inputs, AutopilotState state)
    {
        _reportedStateFailure = "";
        var unhealthy = new List<string>();
        var ids = new SortedSet<ServerId>();
        foreach (AutopilotServerState server in state.Servers)
        {
            ServerId id = server.Server.Id;
            string name = AutopilotEngine.NameOf(server.Server);
            ids.Add(id);
            if (!server.Health.Healthy)
            {
                unhealthy.Add(name);
            }

            if (server.Health.Healthy && _reportedUnhealthy.Remove(id))
            {
                Add(AutopilotEventKind.Health, id, $"{name} is healthy", EventAction.JudgeHealth, EventPhase.Done);
            }
            else if (!server.Health.Healthy && _reportedUnhealthy.Add(id))
            {
                EventReason reason = AutopilotEngine.HealthReasonOf(inputs, server);
                ReasonCode code = server.Stats.Divergence.IsDetected ? ReasonCode.StateDiffers : ReasonCode.Unhealthy;
                _events.Add(new(AutopilotEventKind.Health, id, $"{name} is unhealthy: {reason.Text}")
                {
                    Code = new(EventAction.JudgeHealth, EventPhase.Failed, code),
                    Reason = reason,
                });
            }
        }

        // A server that returns later is reported again.
        _reportedUnhealthy.IntersectWith(ids);
        if (_reportedClusterHealth != (state.Healthy, state.FailureTolerance))
        {
            _reportedClusterHealth = (state.Healthy, state.FailureTolerance);
            string health = state.Healthy ? "healthy" : "unhealthy";
            string text = string.Create(
                CultureInfo.InvariantCulture, $"the cluster is {health}: failure tolerance {state.FailureTolerance}");
            string list = unhealthy.Count > 0 ? $", unhealthy: {string.Join(", ", unhealthy)}" : "";
            Add(AutopilotEventKind.Health, default, text + list,
                EventAction.JudgeHealth, state.Healthy ? EventPhase.Done : EventPhase.Failed);
        }
    }

    private void RaiseRefusals(ReconcilePlan plan)
    {
        foreach (AutopilotRefusal refusal in plan.Refusals)
        {
            RaiseRefusal(refusal);
        }

        if (plan.Error.Length > 0)
        {
            RaiseRefusal(new(default, EventAction.PlanRound, ReasonCode.None, plan.Error));
        }
    }

    private void RaiseRefusal(AutopilotRefusal refusal)
    {
        if (_roundRefusals.TryAdd(refusal.Reason))
        {
            _events.Add(new(AutopilotEventKind.Refusal, refusal.Server, refusal.Reason) { Code = refusal.Code });
        }
    }

    private void RaiseIssued(AutopilotAction action) => _events.Add(
        new(AutopilotEventKind.Action, action.Server, $"{VerbForms(action.Kind).Doing} {NameOf(action)}: {action.Reason}")
        {
            Code = new(ActionOf(action.Kind), EventPhase.Issued, action.ReasonCode),
            Reason = new(action.Reason),
        });

    private void RaiseDropped(AutopilotAction action, DecisionReason reason) =>
        RaiseRefusal(new(action.Server, $"did not {VerbForms(action.Kind).Do} {NameOf(action)}: {reason.Text}")
        {
            Code = new(ActionOf(action.Kind), EventPhase.Dropped, reason.Code),
        });

    private void RaiseCompleted(AutopilotAction action, bool succeeded, string detail)
    {
        (string toDo, _, string done) = VerbForms(action.Kind);
        RaiseAction(
            action,
            succeeded ? $"{done} {NameOf(action)}" : $"could not {toDo} {NameOf(action)}: {detail}",
            succeeded ? EventPhase.Done : EventPhase.Failed,
            succeeded ? action.ReasonCode : ReasonCode.None);
    }

    private void RaiseAction(AutopilotAction action, string text, EventPhase phase, ReasonCode reason) =>
        Add(AutopilotEventKind.Action, action.Server, text, ActionOf(action.Kind), phase, reason);

    private void Add(
        AutopilotEventKind kind, ServerId server, string text,
        EventAction action, EventPhase phase, ReasonCode reason = ReasonCode.None) =>
        _events.Add(new(kind, server, text) { Code = new(action, phase, reason) });

    private void ResetEvents()
    {
        _reportedUnhealthy.Clear();
        _reconcileRefusals.Clear();
        _pruneRefusals.Clear();
        _reportedClusterHealth = null;
        _reportedStateFailure = "";
        _events = [];
    }

    private static string NameOf(AutopilotAction action) =>
        action.Name.Length > 0 ? action.Name : action.Server.ToString();

    private static EventAction ActionOf(AutopilotActionKind kind) => kind switch
    {
        AutopilotActionKind.Promote => EventAction.Promote,
        AutopilotActionKind.Demote => EventAction.Demote,
        AutopilotActionKind.RemoveStale => EventAction.RemoveStale,
        AutopilotActionKind.RemoveFailed => EventAction.RemoveFailed,
        _ => EventAction.TransferLeadership,
    };

    internal static (string Do, string Doing, string Done) VerbForms(AutopilotActionKind kind) => kind switch
    {
        AutopilotActionKind.Promote => ("promote", "promoting", "promoted"),
        AutopilotActionKind.Demote => ("demote", "demoting", "demoted"),
        AutopilotActionKind.RemoveStale => ("remove stale server", "removing stale server", "removed stale server"),
        AutopilotActionKind.RemoveFailed => ("remove failed server", "removing failed server", "removed failed server"),
        _ => ("transfer leadership to", "transferring leadership to", "transferred leadership to"),
    };

    // Deduplicates the refusals of one kind of round (reconcile or prune) against the current and the previous round.
    private sealed class ReportedRefusals
    {
        private SortedSet<string> _previous = new(StringComparer.Ordinal);
        private SortedSet<string> _current = new(StringComparer.Ordinal);

        public void BeginRound()
        {
            (_previous, _current) = (_current, _previous);
            _current.Clear();
        }

        // Records a refusal. Returns false if this round or the previous one has reported it.
        public bool TryAdd(string text) => _current.Add(text) && !_previous.Contains(text);

        public void Clear()
        {
            _previous.Clear();
            _current.Clear();
        }
    }
}
