namespace RaftSim.Autopilot;

/// <summary>Applies actions to a copy of autopilot's inputs, each after the recheck that a real round makes.</summary>
internal sealed class RoundPreview
{
    private readonly AutopilotPromoter _promoter = new();

    /// <summary>Computes the state before the first action.</summary>
    /// <param name="inputs">The inputs, which must have a configuration and a leader.</param>
    /// <param name="previous">The state that says since when each server has been healthy.</param>
    public RoundPreview(AutopilotInputs inputs, AutopilotState previous)
    {
        Inputs = inputs;
        State = AutopilotEngine.ComputeState(inputs, previous, _promoter).State!;
    }

    /// <summary>The inputs after the actions so far.</summary>
    public AutopilotInputs Inputs { get; private set; }

    /// <summary>The state after the actions so far.</summary>
    public AutopilotState State { get; private set; }

    /// <summary>Plans promotions, demotions and transfers.</summary>
    public ReconcilePlan PlanChanges() => AutopilotEngine.Reconcile(Inputs, State, _promoter);

    /// <summary>Plans the removal of dead servers.</summary>
    public ReconcilePlan PlanRemovals() => AutopilotEngine.PruneDeadServers(Inputs, State, _promoter);

    /// <summary>Applies an action, unless a real round would drop it.</summary>
    public bool TryApply(AutopilotAction action, out DecisionReason refusal)
    {
        refusal = ActionRecheck.CheckAction(action, Inputs, State, _promoter);
        if (!refusal.IsNone)
        {
            return false;
        }

        Inputs = action.Kind switch
        {
            AutopilotActionKind.Promote => WithSuffrage(action.Server, RaftSuffrage.Voter),
            AutopilotActionKind.Demote => WithSuffrage(action.Server, RaftSuffrage.NonVoter),
            AutopilotActionKind.TransferLeadership => Inputs with { Leader = action.Server },
            _ => Inputs with { RaftServers = [.. Inputs.RaftServers.Where(server => server.Id != action.Server)] },
        };
        State = AutopilotEngine.ComputeState(Inputs, State, _promoter).State!;
        return true;
    }

    private AutopilotInputs WithSuffrage(ServerId id, RaftSuffrage suffrage) => Inputs with
    {
        RaftServers = [.. Inputs.RaftServers.Select(server => server.Id == id ? server with { Suffrage = suffrage } : server)],
    };
}
