using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>Transfers leadership away from a server that is unfit for it, although the consensus has no complaint.</summary>
internal sealed class Resignation(ThisServer self, Reporter events, MemberDirectory members)
{
    // In election timeouts. A transfer holds up writes, so one that fails is not repeated at once.
    private const int DiskSilenceMax = 5;
    private const int Pause = 10;

    private MonoTime _notBefore;

    /// <summary>Begins a transfer if there is a reason and a healthy voter. Returns whether it did.</summary>
    public bool TryBegin(AutopilotState? state, MonoTime now)
    {
        // The consensus notices only writes that hang. Followers may wait for old entries or a snapshot from an idle leader.
        bool hangs = self.DiskSilenceAt(now) >= self.Options.ElectionTimeout * DiskSilenceMax;
        if (!(hangs || self.IsOutvoted) || now < _notBefore
            || state?.Servers.Where(IsFit).MaxBy(static server => server.Stats.LastIndex) is not { Server.Id: var successor }
            || !self.Raft.TransferLeadership(successor, now).IsAccepted)
        {
            return false;
        }

        _notBefore = now + (self.Options.ElectionTimeout * Pause);
        events.Raise(
            ServerEventKind.Membership,
            new(EventAction.TransferLeadership, EventPhase.Issued, hangs ? ReasonCode.Silent : ReasonCode.StateDiffers),
            $"{self.Options.Name} transfers leadership to {members.Display(successor)}, because "
                + (hangs ? "its disk hangs" : "its own state differs"),
            successor);
        return true;
    }

    // A healthy server is not known to differ.
    private static bool IsFit(AutopilotServerState server) => server is { State: RaftState.Voter, Health.Healthy: true };
}
