namespace RaftSim.Autopilot;

/// <summary>
/// Revalidates each planned action just before it is issued, because the cluster may have changed since the round was planned. It
/// can only drop actions. This is stricter than raft-autopilot, which issues everything that it planned: see
/// docs/internals/decisions/0015-differences-from-raft-autopilot.md.
/// </summary>
internal static class ActionRecheck
{
    /// <summary>Returns why an action must no longer be issued; none if it is still valid.</summary>
    /// <param name="action">The action.</param>
    /// <param name="view">The current inputs, without the servers that this round has already removed.</param>
    /// <param name="state">The latest state, updated with the view; <see langword="null"/> before the first one.</param>
    /// <param name="promoter">The policy.</param>
    public static DecisionReason CheckAction(
        AutopilotAction action, AutopilotInputs view, AutopilotState? state, IPromoter promoter)
    {
        if (!view.ReconciliationEnabled || view.Config is null)
        {
            return new(ReasonCode.SwitchedOff, "reconciliation is off");
        }

        if (action.Kind is AutopilotActionKind.RemoveStale or AutopilotActionKind.RemoveFailed)
        {
            return CheckRemoval(action, view, state, promoter);
        }

        if (state?.Find(action.Server) is not { } server)
        {
            return new(ReasonCode.NotInConfiguration, "it is no longer in the Raft configuration");
        }

        DecisionReason reason = action.Kind switch
        {
            AutopilotActionKind.Promote => CheckPromotion(view, server),
            AutopilotActionKind.Demote => CheckDemotion(server, VoterCounts.Of(view, state)),
            _ => CheckTransfer(view, server),
        };
        if (!reason.IsNone)
        {
            return reason;
        }

        // The policy decides last: it may apply more than the rules above, such as stability.
        foreach (AutopilotAction planned in AutopilotEngine.Reconcile(view, state, promoter).Actions)
        {
            if (planned.Kind == action.Kind && planned.Server == action.Server)
            {
                return DecisionReason.None;
            }

            // Another voter has failed since the plan was made, so it is demoted first. Demoting the healthy voter first would
            // temporarily lower the failure tolerance. This adds little delay: whenever the unhealthy voter cannot be demoted,
            // the healthy one cannot be either.
            bool areBothDemotions = action.Kind == AutopilotActionKind.Demote && planned.Kind == AutopilotActionKind.Demote;
            if (areBothDemotions && server.Health.Healthy && state.Find(planned.Server) is { Health.Healthy: false } failed)
            {
                return new(
                    ReasonCode.AnotherFirst,
                    $"{AutopilotEngine.NameOf(failed.Server)} is unhealthy and is demoted first");
            }
        }

        return new(ReasonCode.Policy, "the policy no longer requires it");
    }

    private static DecisionReason CheckPromotion(AutopilotInputs view, AutopilotServerState server)
    {
        if (server.HasVotingRights)
        {
            return new(ReasonCode.HasVote, "it is already a voter");
        }

        return server.Health.Healthy
            ? DecisionReason.None
            : new(ReasonCode.Unhealthy, $"it is no longer healthy ({AutopilotEngine.ExplainHealth(view, server)})");
    }

    /// <summary>Returns why a server must not be demoted, regardless of the policy; none if it may be.</summary>
    public static DecisionReason CheckDemotion(AutopilotServerState server, VoterCounts counts) => server.State switch
    {
        RaftState.NonVoter => new(ReasonCode.HasNoVote, "it is no longer a voter"),
        RaftState.Leader => new(ReasonCode.IsLeader, "it is the leader, and leadership must be transferred first"),
        _ => server.HasVotingRights ? counts.CheckDemotion(server.Health.Healthy) : DecisionReason.None,
    };

    /// <summary>
    /// Returns why leadership must not be transferred to a server, regardless of the policy; none if it may be.
    /// </summary>
    public static DecisionReason CheckTransfer(AutopilotInputs view, AutopilotServerState server)
    {
        if (server.State == RaftState.Leader)
        {
            return new(ReasonCode.IsLeader, "it is already the leader");
        }

        if (!server.HasVotingRights)
        {
            return new(ReasonCode.HasNoVote, "it is not a voter");
        }

        return server.Health.Healthy
            ? DecisionReason.None
            : new(ReasonCode.Unhealthy, $"it is not healthy ({AutopilotEngine.ExplainHealth(view, server)})");
    }

    private static DecisionReason CheckRemoval(
        AutopilotAction action, AutopilotInputs view, AutopilotState? state, IPromoter promoter)
    {
        ServerId id = action.Server;
        if (!view.Config!.CleanupDeadServers)
        {
            return new(ReasonCode.SwitchedOff, "dead server cleanup is off");
        }

        var raft = new IdLookup<RaftServer>(view.RaftServers, static server => server.Id);
        if (!raft.TryFind(id, out RaftServer configured))
        {
            return new(ReasonCode.NotInConfiguration, "it is no longer in the Raft configuration");
        }

        if (id == view.Leader)
        {
            return new(ReasonCode.IsLeader, "it is the leader");
        }

        var known = new IdLookup<AutopilotServer>(view.KnownServers, static server => server.Id);
        bool isKnown = known.TryFind(id, out AutopilotServer? member);
        if (member is { NodeStatus: NodeStatus.Alive })
        {
            return new(ReasonCode.IsBack, "it is alive again");
        }

        bool wasKnown = action.Kind == AutopilotActionKind.RemoveFailed;
        if (isKnown != wasKnown)
        {
            return isKnown
                ? new(ReasonCode.IsBack, "it is in the member list again")
                : new(ReasonCode.NotKnown, "it is no longer in the member list");
        }

        DeadServers dead = AutopilotEngine.ClassifyDead(view.RaftServers, view.KnownServers);
        DeadServers allowed = promoter.FilterRemovals(view, state, dead);
        if (!allowed.StaleNonVoters.Contains(id) && !allowed.StaleVoters.Contains(id)
            && !allowed.FailedNonVoters.Contains(id) && !allowed.FailedVoters.Contains(id))
        {
            return allowed.ExemptionReason(id);
        }

        return configured.Suffrage == RaftSuffrage.Voter
            ? VoterCounts.Of(view, state).CheckRemoval(view.Config.MinQuorum)
            : DecisionReason.None;
    }
}
