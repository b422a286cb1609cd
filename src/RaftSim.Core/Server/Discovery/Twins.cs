using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Detects a server running on a cloned data directory alongside the original. See docs/decisions/0008-one-identity-one-place.md.
/// </summary>
internal sealed class Twins(ThisServer self, Reporter events, MemberDirectory members, Announcer announcer, Joining joining)
{
    /// <summary>Handles a message from another process with this server's id and data directory.</summary>
    public void Meet(in Envelope envelope, MonoTime now)
    {
        if (envelope.FromDisk != self.Disk || envelope.FromAddress.IsSameAs(self.Options.Address)
            || envelope.Message.Kind != ServerMessageKind.Announcement)
        {
            joining.HearItself(envelope);
            return;
        }

        // The process with the newer configuration entry is better informed about which of the two is the original.
        Announcement announcement = (Announcement)envelope.Message.Body!;
        ConfiguredServer own = members.OwnEntry;
        MeetAt(envelope.FromAddress, members.Places.AddressLeft(own).IsNone && announcement.AddedAt <= own.AddedAt, now);
        if (announcement.WantsAnswer)
        {
            announcer.Announce(envelope.FromAddress, wantsAnswer: false);
        }
    }

    /// <summary>Records that another process with this server's id and data directory runs at an address.</summary>
    public void MeetAt(ServerAddress address, bool isFirst, MonoTime now)
    {
        members.Places.MeetTwin(members.Table.Heard(self.Id, self.Disk, address, now));
        members.JudgeOwnPlace(now);
        ReportCopy(self.Id, isFirst ? self.Options.Address : address, isFirst ? address : self.Options.Address);
    }

    /// <summary>Reports that two processes share one identity, and that the duplicate is rejected.</summary>
    public void ReportCopy(ServerId id, ServerAddress first, ServerAddress second) =>
        events.RefuseOnce(EventAction.AddServer, ReasonCode.CopiedFolder,
            $"server {id} runs at two addresses, {first} and {second}, with copies of one data folder: "
            + $"the one at {second} is rejected. Stop it, or start it with an empty folder", id);
}
