using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Transfers leadership away from a server with a stalled disk or a diverged state, which the consensus engine does not detect.
/// </summary>
internal sealed class LeaderStepDown(
    ThisServer self, WatchedDisk disk, LocalChecksums checksums, Reporter events, MemberDirectory members)
{
    // In election timeouts. A transfer blocks writes, so a failed one is retried only after a backoff.
    private const int BackoffTimeouts = 10;

    private MonoTime _notBefore;

    /// <summary>Begins a transfer if there is a reason and a healthy voter. Returns whether it did.</summary>
    public bool TryBegin(AutopilotState? state, MonoTime now)
    {
        // The consensus engine detects only stalled writes. Followers may be waiting for an idle leader to read old entries or a
        // snapshot.
        bool isStalled = disk.IsHung(now);
        bool isDue = (isStalled || checksums.HasDiverged) && now >= _notBefore;
        if (!isDue || FindSuccessor(state) is not { } successor || !self.Raft.TransferLeadership(successor, now).IsAccepted)
        {
            return false;
        }

        _notBefore = now + (self.Options.ElectionTimeout * BackoffTimeouts);
        events.Raise(
            ServerEventKind.Membership,
            new(EventAction.TransferLeadership, EventPhase.Issued, isStalled ? ReasonCode.Silent : ReasonCode.StateDiffers),
            $"{self.Options.Name} transfers leadership to {members.DisplayName(successor)}, because "
                + (isStalled ? "its disk hangs" : "its state has diverged"),
            successor);
        return true;
    }

    // Autopilot reports a server that has just died as healthy, so the engine's progress decides among those.
    private ServerId? FindSuccessor(AutopilotState? state) => TransferTargetSelector.Choose(
        self.Raft.GetProgress().Where(progress => IsEligible(state?.Find(progress.Server))), self.Options.HeartbeatInterval);

    // Healthy implies that no divergence was detected.
    private static bool IsEligible(AutopilotServerState? server) => server is { State: RaftState.Voter, Health.Healthy: true };
}
