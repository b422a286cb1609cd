using System.Text;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Decides when a first cluster may form. The listed server with the smallest address writes the first configuration.
/// It waits until every listed server has reported that it is empty, that it was given the same list, and that it has
/// met the same identities. So a cluster can form only once: a server that is wiped later meets others that are not
/// empty. See docs/decisions/0002-forming-a-cluster.md.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class FirstCluster
{
    private readonly SortedDictionary<ServerAddress, Met> _met = [];
    private readonly ListedAddresses _listed;
    private readonly ServerAddress _self;
    private readonly string _region;
    private PeerIdentity[]? _metPeers;

    /// <summary>
    /// Starts with only this server met. <paramref name="listed"/> includes this server, and all listed servers must be
    /// in its region.
    /// </summary>
    public FirstCluster(IReadOnlyList<ListedPeer> listed, in PeerIdentity self, string region)
    {
        _region = region;
        _self = self.Address.Normalized;
        _met[_self] = new Met(self, null);
        _listed = new ListedAddresses(listed);
        Listed = [.. _listed.All];
        ListHash = HashOf(Listed);
    }

    /// <summary>The listed addresses, in order, each in its normal spelling.</summary>
    public IReadOnlyList<ServerAddress> Listed { get; }

    /// <summary>A hash of <see cref="Listed"/>.</summary>
    public ulong ListHash { get; }

    /// <summary>
    /// The smallest address, where the first configuration is written. Only this server must know which servers have met.
    /// </summary>
    public ServerAddress Writer => Listed[0];

    /// <summary>The servers met at the listed addresses, ordered by address. A returned list never changes.</summary>
    public IReadOnlyList<PeerIdentity> MetPeers => _metPeers ??= [.. _met.Values.Select(met => met.Identity)];

    /// <summary>Whether an address is listed.</summary>
    public bool IsListed(ServerAddress address) => _listed.Contains(address);

    /// <summary>Whether a server was met at an address.</summary>
    public bool HasMet(ServerAddress address) => _met.ContainsKey(address.Normalized);

    /// <summary>Records what a listed server has announced. Returns whether its identity is new.</summary>
    public bool Heard(in PeerIdentity identity, Announcement announcement)
    {
        ServerAddress address = identity.Address.Normalized;
        if (!_listed.Contains(address) || address == _self)
        {
            return false;
        }

        bool isNews = !_met.TryGetValue(address, out Met? before) || before.Identity != identity;
        _met[address] = new Met(identity, announcement);
        _metPeers = isNews ? null : _metPeers;
        return isNews;
    }

    /// <summary>
    /// Returns the first configuration, in the order of the addresses, if this server has to write it and all servers
    /// agree. Otherwise returns <see langword="null"/> and the reason.
    /// </summary>
    public Configuration? TryForm(out string why)
    {
        if (_self != Writer)
        {
            why = $"the server at {Writer} forms the cluster";
            return null;
        }

        IReadOnlyList<PeerIdentity> mine = MetPeers;
        foreach (ServerAddress address in Listed)
        {
            if (!_met.TryGetValue(address, out Met? met))
            {
                why = $"the server at {address} has not answered yet";
                return null;
            }

            if (met.Announcement is { } announcement && Objection(met, announcement, mine) is string objection)
            {
                why = $"the server at {address} {objection}";
                return null;
            }
        }

        if (mine.Select(peer => peer.Id).Distinct().Count() != mine.Count)
        {
            why = "two listed servers have the same id";
            return null;
        }

        why = "";
        return new Configuration([.. mine.Select(peer =>
            new ConfiguredServer(peer.Id, peer.Address, peer.Disk, Suffrage.Voter, new LogIndex(1)))]);
    }

    private string? Objection(Met met, Announcement announcement, IReadOnlyList<PeerIdentity> mine)
    {
        if (!announcement.IsEmpty)
        {
            return "already has a log";
        }

        if (!string.Equals(announcement.Region, _region, StringComparison.Ordinal))
        {
            return $"is in region {announcement.Region}, not {_region}";
        }

        if (announcement.PeerListHash != ListHash)
        {
            return "has a different list of peers";
        }

        // With many servers, each one announces itself many times before all agree. A server that agrees already is not
        // compared again.
        if (met.AgreesWith == mine || announcement.Met.SequenceEqual(mine))
        {
            met.AgreesWith = mine;
            return null;
        }

        return "has not reached all peers yet";
    }

    private static ulong HashOf(IReadOnlyList<ServerAddress> addresses)
    {
        ulong hash = 0;
        foreach (ServerAddress address in addresses)
        {
            foreach (byte value in Encoding.UTF8.GetBytes(address.Value))
            {
                hash = Prng.Hash(hash, value);
            }

            hash = Prng.Hash(hash, 256);
        }

        return hash;
    }

    // A server that was met. The announcement is null for this server itself.
    private sealed class Met(in PeerIdentity identity, Announcement? announcement)
    {
        public PeerIdentity Identity { get; } = identity;

        public Announcement? Announcement { get; } = announcement;

        /// <summary>The list of peers that this server was found to agree with.</summary>
        public IReadOnlyList<PeerIdentity>? AgreesWith { get; set; }
    }
}
