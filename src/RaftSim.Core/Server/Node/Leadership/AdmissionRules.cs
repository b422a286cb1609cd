using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Decides which servers a leader refuses, and changes nothing. One without a log must be an initial peer, or request to join.
/// One with a log must have been removed by the cluster itself, or be invited by an operator. See
/// docs/internals/decisions/0009-joining-by-request.md.
/// </summary>
internal sealed class AdmissionRules(
    ThisServer self, MemberDirectory members, Compatibility compatibility, CommandGate gate, RevocationGate revocations)
{
    private const int NameLengthMax = 256;

    /// <summary>Whether a server is an initial peer, a member or absent, so that it need not request to join.</summary>
    public bool IsKnown(in Envelope envelope) => members.IsInitialPeer(envelope.FromAddress) || self.IsMemberOrAbsent(envelope);

    /// <summary>Refuses a request to join from a server that can never be in this cluster.</summary>
    public AdmissionRefusal? FindMismatch(in Envelope envelope, Announcement announcement) =>
        announcement.Intent == JoinIntent.Asks && compatibility.FindMismatch(envelope, announcement) is { } mismatch
            ? AdmissionRefusal.Mismatch(mismatch.Reason, mismatch.Text)
            : null;

    /// <summary>Returns the first rule that a server breaks, if any. The leader must have applied all earlier terms.</summary>
    public AdmissionRefusal? FindRefusal(in Envelope envelope, Announcement announcement, Joiner joiner) =>
        CheckIsNotRemoved(envelope, announcement, joiner)
        ?? CheckIsWanted(envelope, announcement, joiner)
        ?? CheckVersion(announcement, joiner)
        ?? CheckName(envelope, joiner);

    /// <summary>Whether a server is a clone: its predecessor has the same data directory, and responded while both ran.</summary>
    public bool IsClone(in ConfiguredServer predecessor, in Envelope envelope) =>
        Removals.ConflictKind(predecessor, envelope) == ReasonCode.NewAddress
        && members.Table.Find(predecessor.Id, predecessor.Disk, members.AddressOf(predecessor))?.AnsweredAt is { } respondedAt
        && members.SenderOf(envelope) is { } sender && respondedAt > sender.StableSince;

    /// <summary>Refuses a server whose predecessor still responds.</summary>
    public AdmissionRefusal RefusalFor(
        in ConfiguredServer predecessor, in Envelope envelope, Announcement announcement, Joiner joiner)
    {
        ServerAddress address = members.AddressOf(predecessor);
        Duration timeout = self.Options.FailureTimeout;

        // The removal of an id applies to all of its data directories.
        bool wouldRemovalHelp = predecessor.Id != envelope.From || announcement.IsEmpty;
        return Removals.ConflictKind(predecessor, envelope) switch
        {
            ReasonCode.SameName => AdmissionRefusal.SameName(joiner, address),
            ReasonCode.NewAddress => AdmissionRefusal.OldAddressResponds(joiner, address, timeout),
            _ => AdmissionRefusal.PredecessorResponds(
                joiner, members.DisplayName(predecessor.Id), address, timeout, wouldRemovalHelp),
        };
    }

    // A server gets its first entry only after its admission is committed. So one that has a log, and is neither a member nor
    // absent, was removed by an operator or a recovery. No setting undoes that, and neither does a join that was requested
    // before the latest configuration, which may be the removal.
    private AdmissionRefusal? CheckIsNotRemoved(in Envelope envelope, Announcement announcement, Joiner joiner)
    {
        bool isByRecovery = self.IsRemovedByRecovery(envelope, announcement);
        bool isOperatorJoin = announcement.OperatorJoinIndex >= self.Raft.ConfigurationIndex;
        if (announcement.IsEmpty || self.IsMemberOrAbsent(envelope) || (isOperatorJoin && !isByRecovery))
        {
            return null;
        }

        return isByRecovery ? AdmissionRefusal.RemovedByRecovery(joiner) : AdmissionRefusal.Removed(joiner);
    }

    // A leader wants the servers of its region that it knows, or that request to join.
    private AdmissionRefusal? CheckIsWanted(in Envelope envelope, Announcement announcement, Joiner joiner)
    {
        bool isExpected = IsKnown(envelope) || announcement.Intent == JoinIntent.Asks;
        bool isOwnRegion = string.Equals(announcement.Region, self.Options.Region, StringComparison.Ordinal);
        return isExpected && isOwnRegion ? null : AdmissionRefusal.NotListed(joiner, announcement.Region, isOwnRegion);
    }

    // A server that is too old to apply a command in the log would halt there.
    private AdmissionRefusal? CheckVersion(Announcement announcement, Joiner joiner)
    {
        if (announcement.CommandLevel < ClusterCommand.RevocationsLevel && revocations.IsUsed)
        {
            return AdmissionRefusal.LacksRevocations(joiner, announcement.Version);
        }

        return announcement.CodeVersion >= gate.MinimumVersion
            ? null
            : AdmissionRefusal.OlderStateMachine(joiner, announcement.CodeVersion, gate.MinimumVersion);
    }

    // The configuration stores the name of a server that joins by request.
    private AdmissionRefusal? CheckName(in Envelope envelope, Joiner joiner) =>
        !IsKnown(envelope) && joiner.Name.Length is 0 or > NameLengthMax
            ? AdmissionRefusal.InvalidName(joiner, NameLengthMax)
            : null;
}
