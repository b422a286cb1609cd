using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Detects a server running on a cloned data directory alongside the original. See
/// docs/internals/decisions/0008-one-identity-one-place.md.
/// </summary>
internal sealed class CloneDetector(
    ThisServer self, Reporter events, MemberDirectory members, Announcer announcer, JoinCoordinator joining,
    DuplicateIds duplicates, MembershipReasons reasons)
{
    /// <summary>Handles a message with this server's id: from a new server with the same id, from itself, or a clone.</summary>
    public void Handle(in Envelope envelope, MonoTime now)
    {
        if (envelope.FromDisk != self.Disk && !envelope.FromAddress.IsSameAs(self.Options.Address)
            && envelope.Message.Body is Announcement other
            && (other.IsEmpty || self.HasEmptyLog || IsEitherLeader(envelope, other)))
        {
            duplicates.Report(envelope, other);
            return;
        }

        if (envelope.FromDisk != self.Disk || envelope.FromAddress.IsSameAs(self.Options.Address)
            || envelope.Message.Body is not Announcement announcement)
        {
            joining.HandleLoopback(envelope);
            return;
        }

        // The process with the newer configuration entry is better informed about which of the two is the original.
        ConfiguredServer localEntry = members.LoggedEntry;
        bool isOriginal = members.Addresses.PreviousAddress(localEntry).IsNone && announcement.AddedAt <= localEntry.AddedAt;
        RecordClone(envelope.FromAddress, isOriginal, now);
        if (announcement.WantsAnswer)
        {
            announcer.Announce(envelope.FromAddress, wantsResponse: false);
        }
    }

    /// <summary>Records that another process with this server's id and data directory runs at an address.</summary>
    public void RecordClone(ServerAddress address, bool isOriginal, MonoTime now)
    {
        members.Addresses.RecordClone(members.Table.Heard(self.Id, self.Disk, address, now));
        members.UpdateDisplaced(now);
        LogClone(self.Id, isOriginal ? self.Options.Address : address, isOriginal ? address : self.Options.Address);
        reasons.Record(
            reasons.IsInCluster ? MembershipReasonKind.Stranger : MembershipReasonKind.Copy, address, ReasonCode.CopiedFolder,
            $"copies of one data directory run at {self.Options.Address} and {address}");
    }

    /// <summary>Leader only: reports that two processes share a member's identity, and that the clone is rejected.</summary>
    public void ReportClone(ServerId id, ServerAddress original, ServerAddress clone)
    {
        LogClone(id, original, clone);
        string text = $"copies of one data directory run at {original} and {clone}, and the one at {clone} is rejected";
        reasons.Store(
            new(MembershipReasonKind.Stranger, clone, text, DataRemedies.ForCopies(original, clone)), ReasonCode.CopiedFolder);
    }

    private bool IsEitherLeader(in Envelope envelope, Announcement other) =>
        envelope.Cluster == self.Cluster && (self.Raft.Role == RaftRole.Leader || other.LeaderAt.IsSameAs(envelope.FromAddress));

    private void LogClone(ServerId id, ServerAddress original, ServerAddress clone) =>
        events.ReportRefusal(EventAction.AddServer, ReasonCode.CopiedFolder,
            $"server {id} runs at two addresses, {original} and {clone}, with copies of one data directory: "
            + $"the one at {clone} is rejected. {DataRemedies.ForCopies(original, clone)}", id);
}
