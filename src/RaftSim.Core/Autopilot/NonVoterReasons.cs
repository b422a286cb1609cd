namespace RaftSim.Autopilot;

/// <summary>Explains why servers have no vote.</summary>
internal static class NonVoterReasons
{
    /// <summary>Returns the explanations of a state's servers, with a reason for each one that does not vote.</summary>
    public static IEnumerable<ServerExplanation> AddTo(
        IEnumerable<ServerExplanation> servers, AutopilotInputs inputs, AutopilotConfig config, AutopilotState state)
    {
        PolicyView view = PolicyView.Of(inputs, config, state);
        UpgradePlan upgrade = new(view);
        return from explained in servers
               join server in view.Servers on explained.Id equals server.Id
               select explained with { NonVoterReason = ReasonOf(server, explained.AwaitsPromotion) };

        string ReasonOf(PolicyServer server, bool awaitsPromotion) => server switch
        {
            { IsVoter: true } => "",
            { IsReplica: true } => "read replica, started with --non-voting-server",
            { HasMetadata: false } => "the leader does not know its version and tags yet",
            _ when upgrade.FindExclusion(server) is { } exclusion => exclusion,
            { State.Server.NodeType: not NodeType.ZoneStandby } when !inputs.ReconciliationEnabled => "reconciliation is off",
            { Zone.Length: > 0 } when !awaitsPromotion => $"standby of zone {server.Zone}",
            { IsHealthy: false } => "not healthy",
            _ => "awaiting promotion",
        };
    }
}
