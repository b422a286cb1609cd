using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Proposes every change of the Raft configuration, because each one must carry the record for upgrades.</summary>
internal sealed class ConfigurationChanges(ThisServer self, Reporter events, MemberDirectory members, LeaderAutopilot autopilot)
{
    /// <summary>
    /// Proposes a change. <paramref name="isWanted"/> says that an operator or the server itself asks for a removal.
    /// </summary>
    public ProposeOutcome Propose(in ConfigurationChange change, MonoTime now, bool isWanted = false)
    {
        bool isReplica = change.Kind == ConfigurationChangeKind.AddNonVoter
            && members.Table.FindLatest(change.Server)?.Announcement is { } announced
            && ServerTraits.IsReadReplica(announced.Meta);

        // The settings may have changed since the latest state, and with them the versions that count.
        AutopilotState? state = autopilot.StateAt(now);
        return self.Raft.ChangeConfiguration(
            VoterRecord.Into(change, self.Raft.Configuration, state, isWanted, isReplica), now);
    }

    /// <summary>
    /// Proposes a change, and reports it if it is accepted. A change that is refused, for example because another one is
    /// pending, is tried again with the next announcement.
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
