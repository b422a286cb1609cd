namespace RaftSim.Server;

/// <summary>Tracks the latest response at each of this server's join addresses and initial peers.</summary>
internal sealed class JoinContacts(ThisServer self, MemberDirectory members, JoinState joinState)
{
    private readonly SortedDictionary<ServerAddress, MonoTime> _responses = [];

    /// <summary>The join addresses and initial peers, without this server's own address.</summary>
    public IEnumerable<ServerAddress> Others =>
        self.Options.Join.Union(Peers).Where(address => !address.IsSameAs(self.Options.Address));

    private IEnumerable<ServerAddress> Peers => self.Options.Peers.Select(static peer => peer.Address);

    /// <summary>Whether an address is a join address, or that of an initial peer.</summary>
    public bool Contains(ServerAddress address) => members.IsInitialPeer(address) || self.Options.Join.Any(address.IsSameAs);

    /// <summary>Records that a server was heard from at an address. Ignores the addresses of other servers.</summary>
    public void RecordResponse(ServerAddress address)
    {
        if (Contains(address))
        {
            _responses[address.Normalized] = self.HandledAt;
        }
    }

    /// <summary>
    /// Returns the silent contacts that this server waits for. Once it has had a cluster with others, its contacts may have left.
    /// </summary>
    public IEnumerable<ServerAddress> Missing(MonoTime now)
    {
        // The first configuration has index 1, or 2 on dotnext.
        bool hasFormedAlone = self.LeadsAlone && self.Raft.ConfigurationIndex.Value <= 2 && CloneAt(now) is [];
        bool isForming = self.HasEmptyLog && joinState.Intent != JoinIntent.Asks;
        IEnumerable<ServerAddress> awaited = isForming ? Peers : self.Options.Join.Union(hasFormedAlone ? Peers : []);
        return awaited.Where(address => (self.HasEmptyLog || hasFormedAlone) && !address.IsSameAs(self.Options.Address)
            && !(_responses.TryGetValue(address.Normalized, out MonoTime respondedAt) && IsRecent(respondedAt, now)));
    }

    /// <summary>Returns the address of this server's clone, if it has been heard from recently.</summary>
    public ServerAddress[] CloneAt(MonoTime now) =>
        members.Addresses.Clone is { } clone && IsRecent(clone.HeardAt, now) ? [clone.Address] : [];

    private bool IsRecent(MonoTime time, MonoTime now) => self.Listening.Elapsed(time, now) <= self.Options.FailureTimeout;
}
