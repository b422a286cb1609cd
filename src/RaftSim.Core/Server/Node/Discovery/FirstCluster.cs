using System.Text;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Decides when a cluster may be bootstrapped. The initial peer with the smallest address writes the initial configuration. It
/// waits until every initial peer has reported an empty log, the same peer list and the same set of discovered identities. So a
/// cluster can be bootstrapped only once: a server that is wiped later finds peers with non-empty logs. See
/// docs/internals/decisions/0002-forming-a-cluster.md.
/// </summary>
internal sealed class FirstCluster
{
    private readonly SortedDictionary<ServerAddress, DiscoveredPeer> _discovered = [];
    private readonly InitialPeerAddresses _initialPeers;
    private readonly ServerAddress _self;
    private readonly string _region;
    private PeerIdentity[]? _discoveredPeers;

    /// <summary>
    /// Starts with only this server discovered. <paramref name="listed"/> holds the initial peers, including this server. All of
    /// them must be in its region.
    /// </summary>
    public FirstCluster(IReadOnlyList<ListedPeer> listed, in PeerIdentity self, string region)
    {
        _region = region;
        _self = self.Address.Normalized;
        _discovered[_self] = new DiscoveredPeer(self, null);
        _initialPeers = new InitialPeerAddresses(listed);
        Listed = [.. _initialPeers.All];
        ListHash = HashOf(Listed);
    }

    /// <summary>The addresses of the initial peers, normalized and sorted.</summary>
    public IReadOnlyList<ServerAddress> Listed { get; }

    /// <summary>A hash of <see cref="Listed"/>.</summary>
    public ulong ListHash { get; }

    /// <summary>
    /// The smallest address, whose server writes the initial configuration. Only that server needs to know which peers the others
    /// have discovered.
    /// </summary>
    public ServerAddress Writer => Listed[0];

    /// <summary>The initial peers discovered so far, ordered by address. A returned list never changes.</summary>
    public IReadOnlyList<PeerIdentity> MetPeers => _discoveredPeers ??= [.. _discovered.Values.Select(entry => entry.Identity)];

    /// <summary>Whether a server has been discovered at an address.</summary>
    public bool HasMet(ServerAddress address) => _discovered.ContainsKey(address.Normalized);

    /// <summary>Records an initial peer's announcement. Returns whether its identity is new.</summary>
    public bool Heard(in PeerIdentity identity, Announcement announcement)
    {
        ServerAddress address = identity.Address.Normalized;
        if (!_initialPeers.Contains(address) || address == _self)
        {
            return false;
        }

        bool isNew = !_discovered.TryGetValue(address, out DiscoveredPeer? before) || before.Identity != identity;
        _discovered[address] = new DiscoveredPeer(identity, announcement);
        if (isNew)
        {
            _discoveredPeers = null;
        }

        return isNew;
    }

    /// <summary>
    /// Returns the initial configuration, ordered by address, if this server is the one to write it and all peers agree.
    /// Otherwise returns <see langword="null"/> and the reason.
    /// </summary>
    public Configuration? TryForm(out string why)
    {
        if (_self != Writer)
        {
            why = $"the server at {Writer} forms the cluster";
            return null;
        }

        IReadOnlyList<PeerIdentity> localView = MetPeers;
        foreach (ServerAddress address in Listed)
        {
            if (!_discovered.TryGetValue(address, out DiscoveredPeer? entry))
            {
                why = $"the server at {address} has not responded yet";
                return null;
            }

            if (entry.Announcement is { } announcement && RejectionReason(entry, announcement, localView) is string reason)
            {
                why = $"the server at {address} {reason}";
                return null;
            }
        }

        if (localView.Select(peer => peer.Id).Distinct().Count() != localView.Count)
        {
            why = "two initial peers have the same id";
            return null;
        }

        why = "";
        return new Configuration([.. localView.Select(peer =>
            new ConfiguredServer(peer.Id, peer.Address, peer.Disk, Suffrage.Voter, new LogIndex(1)))]);
    }

    private string? RejectionReason(DiscoveredPeer entry, Announcement announcement, IReadOnlyList<PeerIdentity> localView)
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

        // With many servers, each one announces itself many times before all agree. Agreement is cached to avoid comparing the
        // lists again.
        if (entry.AgreesWith == localView || announcement.Met.SequenceEqual(localView))
        {
            entry.AgreesWith = localView;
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

    // The announcement is null for the local server.
    private sealed class DiscoveredPeer(in PeerIdentity identity, Announcement? announcement)
    {
        public PeerIdentity Identity { get; } = identity;

        public Announcement? Announcement { get; } = announcement;

        /// <summary>The list of peers that this server was found to agree with.</summary>
        public IReadOnlyList<PeerIdentity>? AgreesWith { get; set; }
    }
}
