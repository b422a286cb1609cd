using RaftSim.Autopilot;

namespace RaftSim.Simulation.States;

// Redundancy zone, read replica and upgrade states, detected from autopilot's events and state.
internal sealed partial class StateCoverage
{
    private int _upgradeLeader = -1;

    private void MarkIssued(EventAction action, ReasonCode reason)
    {
        switch (action, reason)
        {
            case (EventAction.Promote, ReasonCode.ZoneWithoutVoter):
                Mark(SimState.StandbyTakesOver);
                break;
            case (EventAction.Promote, ReasonCode.StandsInForZone):
                Mark(SimState.StandsInForZone);
                break;
            case (EventAction.Demote, ReasonCode.ZoneHasVoter):
                Mark(SimState.SurplusDemoted);
                break;
            case (EventAction.Demote, ReasonCode.ZoneIsLost):
                Mark(SimState.DeadOfLostZoneDemoted);
                break;
            case (EventAction.Demote, ReasonCode.ReadReplica):
                Mark(SimState.ReplicaDemoted);
                break;
            case (EventAction.TransferLeadership, ReasonCode.Upgrade):
                Mark(SimState.UpgradeMovesLeader);
                break;
        }
    }

    private void ObserveUpgrade(int server)
    {
        if (inspect?.Invoke(server) is not { State: { Upgrade: { } upgrade } state, Wall: var wall })
        {
            return;
        }

        Mark(SimState.UpgradeAwaitsVoters, upgrade.Status == UpgradeStatus.AwaitNewVoters);
        Mark(SimState.UpgradePromotes, upgrade.Status == UpgradeStatus.Promoting);
        Mark(SimState.UpgradeDemotes, upgrade.Status == UpgradeStatus.Demoting);
        Mark(SimState.UpgradeAwaitsServers, upgrade.Status == UpgradeStatus.AwaitNewServers);
        Mark(SimState.UpgradeAwaitsRemoval, upgrade.Status == UpgradeStatus.AwaitServerRemoval);
        Mark(SimState.UpgradeDisabled, upgrade.Status == UpgradeStatus.Disabled
            && upgrade.Other.Voters.Count + upgrade.Other.NonVoters.Count + upgrade.Other.ReadReplicas.Count > 0);
        bool isInProgress = upgrade.Status is UpgradeStatus.AwaitNewVoters or UpgradeStatus.Promoting or UpgradeStatus.Demoting
            or UpgradeStatus.LeaderTransfer;
        Mark(SimState.UpgradeOutlivesLeader, isInProgress && _upgradeLeader >= 0 && _upgradeLeader != server);
        _upgradeLeader = isInProgress ? server : -1;
        foreach (ServerId id in state.ReadReplicas)
        {
            // The settings never specify a longer stabilization time than this.
            Mark(SimState.ReplicaKept, state.Find(id) is { State: RaftState.NonVoter, Health.Healthy: true } replica
                && wall - replica.Health.StableSince > Duration.Seconds(10));
        }
    }
}
