using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// The single path for proposing Raft configuration changes, because each one must carry the upgrade voter record.
/// </summary>
internal sealed class ConfigurationChanges(ThisServer self, Reporter events, MemberDirectory members, LeaderAutopilot autopilot)
{
    /// <summary>
    /// Proposes a change. <paramref name="isRequested"/> is true if an operator or the server itself requested a removal.
    /// </summary>
    public ProposeOutcome Propose(in ConfigurationChange change, MonoTime now, bool isRequested = false)
    {
        bool isReplica = change.Kind == ConfigurationChangeKind.AddNonVoter
            && members.Table.Find(change.Server, change.Disk, change.Address)?.Announcement is { } announced
            && ServerTraits.IsReadReplica(announced.Meta);

        // The settings may have changed since the latest autopilot state, and with them the effective server versions.
        AutopilotState? state = autopilot.StateAt(now);
        return self.Raft.ChangeConfiguration(
            UpgradeVoterRecord.AttachTo(change, self.Raft.Configuration, state, isRequested, isReplica), now);
    }

    /// <summary>
    /// Proposes a change, and raises an event if it is accepted. A refused change, for example because another one is pending, is
    /// retried on the next announcement.
    /// </summary>
    public bool TryPropose(in ConfigurationChange change, ServerId subject, MonoTime now, in EventCode code, string text)
    {
        bool isAccepted = Propose(change, now).IsAccepted;
        if (isAccepted)
        {
            events.Raise(ServerEventKind.Membership, code, text, subject);
        }

        return isAccepted;
    }
}
