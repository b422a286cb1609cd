using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Chooses the receivers of a sole voter's inquiries. Releases up to 0.9.0 log an inquiry as a refusal even if it comes from
/// their own leader, so none must reach such a server of this cluster.
/// </summary>
internal sealed class InquiryTargets(ThisServer self, MemberDirectory members, JoinContacts contacts)
{
    private Configuration Configuration => self.Raft.Configuration;

    /// <summary>Lists this server's running clone, and the contacts that it does not know as servers of its cluster.</summary>
    public IEnumerable<ServerAddress> List(MonoTime now)
    {
        SortedSet<ServerAddress> configured = [.. Configuration.Members.Select(static server => server.Address.Normalized)];
        IEnumerable<ServerAddress> unknown = contacts.Others.Where(
            address => !configured.Contains(address.Normalized) && !IsHeard(members.Table.FindLatest(address), now));

        // Any address may be an alias of the older server, unless another cluster has responded there.
        return (MayHaveOlderServer(now) ? unknown.Where(contacts.LeadsToOtherCluster) : unknown).Union(contacts.CloneAt(now));
    }

    // A server that is about to be readmitted, or has just been removed, is heard although it is not in the configuration.
    private bool MayHaveOlderServer(MonoTime now)
    {
        bool awaitsAnnouncements = self.Listening.Elapsed(members.LeaderSince, now) <= self.Options.FailureTimeout;
        return Configuration.Members.Any(server => server.Id != self.Id && MayBeOlder(members.Find(server)?.Announcement))
            || members.Table.All.Any(
                member => member.Announcement is { SupportsInquiries: false, IsEmpty: false } && IsHeard(member, now));

        bool MayBeOlder(Announcement? announced) => announced is null ? awaitsAnnouncements : !announced.SupportsInquiries;
    }

    private bool IsHeard(Member? member, MonoTime now) =>
        member is not null && member.Id != self.Id && members.Detector.IsHeard(member, now);
}
