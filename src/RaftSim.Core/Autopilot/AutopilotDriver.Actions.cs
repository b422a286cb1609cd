namespace RaftSim.Autopilot;

// Runs the reconcile and prune rounds: first the policy's changes, then dead server cleanup.
public sealed partial class AutopilotDriver
{
    private readonly Queue<AutopilotAction> _planned = new();

    // Servers that the current round has removed. The membership layer may execute a removal later; until then the server must
    // not be counted again.
    private readonly SortedSet<ServerId> _removed = [];

    // The refusals already reported by the current kind of round.
    private ReportedRefusals _roundRefusals;
    private MonoTime _nextReconcile = MonoTime.Never;
    private bool _reconcileDue;
    private bool _pruneDue;

    // Not reset between runs, so that a stale completion from an earlier run is recognized.
    private ulong _lastActionId;
    private AutopilotAction? _inFlight;
    private AutopilotAction? _toIssue;

    /// <summary>
    /// Reports that an action has completed. Every action taken from the driver must be reported exactly once, unless the driver
    /// was stopped in between. A failure ends the round, except when removing a failed server, which is best-effort. Unknown IDs
    /// are ignored.
    /// </summary>
    /// <param name="actionId">The ID of the action.</param>
    /// <param name="succeeded">Whether the action succeeded.</param>
    /// <param name="detail">The human-readable reason for a failure.</param>
    /// <param name="now">The time.</param>
    public void ActionCompleted(ulong actionId, bool succeeded, string detail, MonoTime now)
    {
        if (_inFlight is not { } action || action.Id != actionId)
        {
            return;
        }

        _inFlight = null;
        _wakeAt = now;
        RaiseCompleted(action, succeeded, detail);
        if (succeeded && action.Kind is AutopilotActionKind.RemoveStale or AutopilotActionKind.RemoveFailed)
        {
            _removed.Add(action.Server);
        }
        else if (!succeeded && action.Kind != AutopilotActionKind.RemoveFailed)
        {
            _planned.Clear();
        }
    }

    // Continues until an action is in flight or nothing is left to do. A failed round does not prevent the next one.
    private void RunActions(AutopilotInputs view)
    {
        while (_inFlight is null)
        {
            if (_planned.TryDequeue(out AutopilotAction? action))
            {
                IssueOrDrop(action, view);
            }
            else if (_reconcileDue)
            {
                _reconcileDue = false;
                AutopilotInputs inputs = FillInputs(view, _stateLogEnd, []);
                Plan(AutopilotEngine.Reconcile(inputs, RefreshState(inputs), _promoter), _reconcileRefusals);
            }
            else if (_pruneDue)
            {
                _pruneDue = false;
                AutopilotInputs inputs = FillInputs(view, _stateLogEnd, []);
                Plan(OnlyReportedDead(AutopilotEngine.PruneDeadServers(inputs, RefreshState(inputs), _promoter)), _pruneRefusals);
            }
            else
            {
                return;
            }
        }
    }

    // Postpones the removal of servers that no published state has shown as dead. Observers of the cluster's health must see a
    // server fail before it disappears. A server that has rejoined since counts as a new one.
    private ReconcilePlan OnlyReportedDead(ReconcilePlan plan)
    {
        var confirmed = new List<AutopilotAction>();
        var refusals = new List<AutopilotRefusal>(plan.Refusals);
        AutopilotState? state = RetainedState;
        foreach (AutopilotAction action in plan.Actions)
        {
            if (state?.Find(action.Server) is { Server.NodeStatus: not NodeStatus.Alive })
            {
                confirmed.Add(action);
            }
            else
            {
                refusals.Add(new(action.Server, ActionOf(action.Kind), ReasonCode.NotShown,
                    $"kept {NameOf(action)}: no health check has confirmed yet that it is dead"));
            }
        }

        return plan with { Actions = confirmed, Refusals = refusals };
    }

    private void Plan(ReconcilePlan plan, ReportedRefusals reported)
    {
        _removed.Clear();
        _roundRefusals = reported;
        reported.BeginRound();
        foreach (AutopilotAction action in plan.Actions)
        {
            _planned.Enqueue(action);
        }

        RaiseRefusals(plan);
    }

    private void IssueOrDrop(AutopilotAction planned, AutopilotInputs view)
    {
        AutopilotInputs inputs = FillInputs(view, _stateLogEnd, []) with
        {
            RaftServers = [.. view.RaftServers.Where(server => !_removed.Contains(server.Id))],
        };
        DecisionReason reason = ActionRecheck.CheckAction(planned, inputs, RefreshState(inputs), _promoter);
        if (!reason.IsNone)
        {
            RaiseDropped(planned, reason);
            return;
        }

        _lastActionId++;
        _inFlight = planned with { Id = _lastActionId };
        _toIssue = _inFlight;
        RaiseIssued(_inFlight);
    }

    /// <summary>Returns the state that the next action would be checked against.</summary>
    internal AutopilotState? CurrentState(AutopilotInputs view) => RefreshState(FillInputs(view, _stateLogEnd, []));

    // Updates the latest state with the current membership and Raft configuration. The stats remain those of the last round,
    // compared with the log end of that round.
    private AutopilotState? RefreshState(AutopilotInputs inputs) =>
        State is null ? null : AutopilotEngine.ComputeState(inputs, RetainedState, _promoter).State;

    private void ResetActions()
    {
        _planned.Clear();
        _removed.Clear();
        _reconcileDue = false;
        _pruneDue = false;
        _inFlight = null;
        _toIssue = null;
    }
}
