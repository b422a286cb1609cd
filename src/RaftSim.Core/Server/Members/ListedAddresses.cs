namespace RaftSim.Server;

/// <summary>The addresses of the servers that this one was started with. The spelling of an address does not matter.</summary>
internal sealed class ListedAddresses(IReadOnlyList<ListedPeer> peers)
{
    private readonly SortedSet<ServerAddress> _addresses = [.. peers.Select(static peer => peer.Address.Normalized)];

    /// <summary>The addresses in order, each in its normal spelling.</summary>
    public IEnumerable<ServerAddress> All => _addresses;

    public bool Contains(ServerAddress address) => _addresses.Contains(address.Normalized);
}
