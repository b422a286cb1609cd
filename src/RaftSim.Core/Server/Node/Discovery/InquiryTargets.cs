namespace RaftSim.Server;

/// <summary>Chooses the receivers of a sole voter's inquiries.</summary>
internal sealed class InquiryTargets(ThisServer self, MemberDirectory members, JoinContacts contacts)
{
    /// <summary>Lists this server's running clone, and the contacts that it does not know as servers of its cluster.</summary>
    public IEnumerable<ServerAddress> List(MonoTime now)
    {
        SortedSet<ServerAddress> configured =
            [.. self.Raft.Configuration.Members.Select(static server => server.Address.Normalized)];
        IEnumerable<ServerAddress> unknown = contacts.Others.Where(
            address => !configured.Contains(address.Normalized) && !IsHeard(members.Table.FindLatest(address), now));
        return unknown.Union(contacts.CloneAt(now));
    }

    private bool IsHeard(Member? member, MonoTime now) =>
        member is not null && member.Id != self.Id && members.Detector.IsHeard(member, now);
}
