namespace RaftSim.Server;

/// <summary>Tracks which server has responded at each of this server's join addresses and initial peers.</summary>
internal sealed class JoinContacts(ThisServer self, MemberDirectory members, JoinState joinState)
{
    private readonly SortedDictionary<ServerAddress, (ServerId Server, MonoTime At)> _responses = [];

    private IEnumerable<ServerAddress> Peers => self.Options.Peers.Select(static peer => peer.Address);

    /// <summary>Whether an address is a join address, or that of an initial peer.</summary>
    public bool Contains(ServerAddress address) => members.IsInitialPeer(address) || self.Options.Join.Any(address.IsSameAs);

    /// <summary>Records that a server was heard from at an address. Ignores the addresses of other servers.</summary>
    public void RecordResponse(ServerAddress address, ServerId server)
    {
        if (Contains(address))
        {
            _responses[address.Normalized] = (server, self.HandledAt);
        }
    }

    /// <summary>
    /// Returns the silent contacts that this server waits for. Once it has had a cluster with others, its contacts may have left.
    /// </summary>
    public IEnumerable<ServerAddress> Missing(MonoTime now)
    {
        // The first configuration has index 1, or 2 on dotnext.
        bool hasFormedAlone = self.LeadsAlone && self.Raft.ConfigurationIndex.Value <= 2 && CopyAt(now) is [];
        bool isForming = self.HasEmptyLog && joinState.Intent != JoinIntent.Asks;
        IEnumerable<ServerAddress> awaited = isForming ? Peers : self.Options.Join.Union(hasFormedAlone ? Peers : []);
        return awaited.Where(address => (self.HasEmptyLog || hasFormedAlone) && !address.IsSameAs(self.Options.Address)
            && !(_responses.TryGetValue(address.Normalized, out (ServerId, MonoTime At) response) && IsRecent(response.At, now)));
    }

    /// <summary>
    /// Returns whom a sole voter asks: its running copy, and the contacts that it does not know as servers of its own cluster.
    /// Releases up to 0.9.0 would log an inquiry from their own leader as one from another cluster.
    /// </summary>
    public IEnumerable<ServerAddress> ToInquire(MonoTime now) => self.Options.Join.Union(Peers)
        .Where(address => !address.IsSameAs(self.Options.Address) && !IsOfThisCluster(address, now)).Union(CopyAt(now));

    private ServerAddress[] CopyAt(MonoTime now) =>
        members.Addresses.Duplicate is { } copy && IsRecent(copy.HeardAt, now) ? [copy.Address] : [];

    private bool IsOfThisCluster(ServerAddress address, MonoTime now)
    {
        ServerId responder = _responses.GetValueOrDefault(address.Normalized).Server;
        return (responder != self.Id && self.Raft.Configuration.Contains(responder))
            || self.Raft.Configuration.Servers.ToArray().Any(server => server.Address.IsSameAs(address))
            || self.Raft.Configuration.Absent.Any(server => server.Address.IsSameAs(address))
            || (members.Table.FindLatest(address) is { } heard && heard.Id != self.Id && IsRecent(heard.HeardAt, now));
    }

    private bool IsRecent(MonoTime time, MonoTime now) => self.Listening.Elapsed(time, now) <= self.Options.FailureTimeout;
}
