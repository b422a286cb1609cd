using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Chooses the receivers of a sole voter's inquiries. Releases up to 0.9.0 log an inquiry as a refusal even if it comes from
/// their own leader, so a server of this cluster must get only inquiries that those releases drop.
/// </summary>
internal sealed class InquiryTargets(ThisServer self, MemberDirectory members, JoinContacts contacts)
{
    private Configuration Configuration => self.Raft.Configuration;

    /// <summary>Lists the addresses to ask now, and whether each may lead to an older server of this cluster.</summary>
    public IEnumerable<(ServerAddress Address, bool MayBeOlderMember)> List(MonoTime now)
    {
        ServerAddress[] unknown = [.. contacts.Others.Where(address => !IsOfThisCluster(address, now))];

        // An alias may lead to any server of this cluster, so each of them must first have responded to an inquiry.
        ServerAddress[] unconfirmed = Array.Exists(unknown, MayBeAlias) ? [.. ListUnconfirmed(now)] : [];
        return unknown.Where(address => unconfirmed is [] || !MayBeAlias(address)).Union(contacts.CopyAt(now))
            .Select(address => (address, IsOfAbsentServer(address)))
            .Concat(unconfirmed.Select(static address => (address, true)));
    }

    /// <summary>Records that the sender's release supports inquiries.</summary>
    public void RecordResponse(in Envelope envelope, Announcement response) =>
        members.SenderOf(envelope)?.InquiryResponseVersion = response.Version;

    /// <summary>Whether the sender is in the configuration, or is readmitted when it returns.</summary>
    public bool IsFromOwnServer(in Envelope envelope) =>
        (Configuration.TryFind(envelope.From, out ConfiguredServer server) && server.Disk == envelope.FromDisk)
        || Configuration.FindAbsent(envelope.From)?.Disk == envelope.FromDisk;

    private static bool SupportsInquiries(Member? member) =>
        member?.InquiryResponseVersion is { } version
        && string.Equals(version, member.Announcement?.Version, StringComparison.Ordinal);

    // A server that is about to be admitted, or has just been removed, is heard although it is not in the configuration.
    private IEnumerable<ServerAddress> ListUnconfirmed(MonoTime now) => Configuration.Members
        .Where(server => server.Id != self.Id && !SupportsInquiries(members.Find(server)))
        .Select(server => members.AddressOf(server))
        .Union(members.Table.All.Where(member => IsHeard(member, now) && !SupportsInquiries(member))
            .Select(static member => member.Address));

    private bool MayBeAlias(ServerAddress address) =>
        !members.IsInitialPeer(address) && !IsOfAbsentServer(address) && !contacts.LeadsToOtherCluster(address);

    private bool IsOfThisCluster(ServerAddress address, MonoTime now) =>
        Configuration.Members.Any(server => server.Address.IsSameAs(address))
        || (members.Table.FindLatest(address) is { } member && IsHeard(member, now));

    private bool IsOfAbsentServer(ServerAddress address) => Configuration.Absent.Any(server => server.Address.IsSameAs(address));

    private bool IsHeard(Member member, MonoTime now) => member.Id != self.Id && members.Detector.IsHeard(member, now);
}
