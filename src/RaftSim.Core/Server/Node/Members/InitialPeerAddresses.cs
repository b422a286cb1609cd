namespace RaftSim.Server;

/// <summary>The addresses of the initial peers given at startup. Addresses are compared in normalized form.</summary>
internal sealed class InitialPeerAddresses(IReadOnlyList<ListedPeer> peers)
{
    private readonly SortedSet<ServerAddress> _addresses = [.. peers.Select(static peer => peer.Address.Normalized)];

    /// <summary>The normalized addresses, sorted.</summary>
    public IEnumerable<ServerAddress> All => _addresses;

    public bool Contains(ServerAddress address) => _addresses.Contains(address.Normalized);
}
