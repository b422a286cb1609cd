using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation;

// The addresses of servers, the lists of them that operators keep, and servers that return at new addresses.
public sealed partial class SimWorld
{
    private static readonly Duration _removalPatience = Duration.Seconds(30);
    private static readonly Duration _leaderPatience = Duration.Seconds(5);

    // The current address of every server. An array is never changed, because running servers hold older ones.
    private ListedPeer[] _peers;
    private int _addresses;
    private bool _hasMoved;
    private long _removeAt;
    private long _takeOffAt;

    /// <summary>Returns the address of a server, up or down.</summary>
    internal ServerAddress AddressOf(int server) => _servers[server].Options.Address;

    private static ServerAddress FirstAddressOf(int server) => new($"s{server}:4647");

    /// <summary>
    /// Moves servers to new addresses, with their data. All of them stop, and start again with an up-to-date list of
    /// servers. Their old addresses are dead from then on. The other servers keep running with the lists that they
    /// have; <see cref="UpdatePeers"/> changes that.
    /// </summary>
    /// <param name="servers">The servers to move. Those that are down start, too.</param>
    public void Readdress(params ReadOnlySpan<int> servers)
    {
        int[] moved = servers.ToArray();
        Array.ForEach(moved, Kill);
        Move(moved, [.. moved.Select(_ => NewAddress())]);
        Array.ForEach(moved, Restart);
    }

    /// <summary>Restarts two servers, each at the address that the other one had.</summary>
    /// <param name="one">The number of one server.</param>
    /// <param name="other">
    /// The number of the other server. If it is the same, <see cref="ArgumentException"/> is thrown.
    /// </param>
    public void SwapAddresses(int one, int other)
    {
        if (ServerOf(one, nameof(one)) == ServerOf(other, nameof(other)))
        {
            throw new ArgumentException($"s{one} cannot swap addresses with itself", nameof(other));
        }

        Kill(one);
        Kill(other);
        Move([one, other], [AddressOf(other), AddressOf(one)]);
        Restart(one);
        Restart(other);
    }

    /// <summary>Restarts a server with an up-to-date list of servers; starts it if it is down.</summary>
    public void UpdatePeers(int server)
    {
        Kill(server);
        Enlist(server);
        Restart(server);
    }

    /// <summary>Returns an address that no server has had.</summary>
    internal ServerAddress NewAddress() => new($"moved{++_addresses}:4647");

    /// <summary>Gives servers that are down new addresses, and an up-to-date list for their next start.</summary>
    internal void Move(ReadOnlySpan<int> servers, ReadOnlySpan<ServerAddress> addresses)
    {
        _hasMoved = true;
        ListedPeer[] peers = [.. _peers];
        for (int i = 0; i < servers.Length; i++)
        {
            SimServer moved = _servers[servers[i]];
            Network.Move(moved.Number, moved.Options.Address, addresses[i]);
            moved.Options = moved.Options with { Address = addresses[i] };
            peers[moved.Number] = peers[moved.Number] with { Address = addresses[i] };
            Say(moved, $"moves to {addresses[i]}");
        }

        _peers = peers;
        foreach (int server in servers)
        {
            Enlist(server);
        }

        _faults.Fired(FaultKind.NewAddress);
    }

    /// <summary>
    /// Gives a server an up-to-date list for its next start, with the servers that it knows or with all. A server that
    /// joins by request gets a member to ask instead.
    /// </summary>
    internal void Enlist(int server, bool isWhole = false)
    {
        SimServer listing = At(server);
        if (IsCopy(server))
        {
            return;
        }

        if (isWhole && Options.NewcomersJoin)
        {
            listing.Options = listing.Options with { Peers = _peers, Join = [] };
        }
        else if (listing.Options.Join.Count > 0)
        {
            LetJoin(listing);
        }
        else if (_hasMoved)
        {
            listing.Options = listing.Options with { Peers = _peers[..listing.Options.Peers.Count] };
        }
    }

    /// <summary>Returns whether a server would find fewer than half of the others at the addresses in its list.</summary>
    internal bool IsListUseless(int server)
    {
        IReadOnlyList<ListedPeer> listed = _servers[server].Options.Peers;
        int found = 0;
        for (int i = 0; i < listed.Count; i++)
        {
            found += i != server && listed[i] == _peers[i] ? 1 : 0;
        }

        return 2 * found < listed.Count - 1;
    }

    /// <summary>
    /// Does what operators do about servers that have moved. A server that was removed may not be admitted again,
    /// because the leader does not list its new address. So every server with an outdated list is restarted with the
    /// right one. A server that has also lost its disk is new to the others, and they may not remove its former self.
    /// So the operator requests that removal.
    /// </summary>
    internal void MendLists()
    {
        if (Leader is not int leader)
        {
            UnlistGoneServers();
            return;
        }

        _takeOffAt = 0;
        Readmit(leader);
        if (!_hasMoved && _copies.Count == 0)
        {
            return;
        }

        RemoveFormerSelf(leader);
        if (!Array.Exists(_servers, IsShutOut))
        {
            return;
        }

        UpdateAllPeers();

        bool IsShutOut(SimServer server) => IsHere(server.Number)
            && !(Status(leader).Configuration.TryFind(server.Status.Self, out ConfiguredServer member)
                && member.Disk == server.DiskId)
            && !(IsListRight(leader) && IsListRight(server.Number));
    }

    // Takes servers that are gone for good off the lists if there is no leader for a while. Another server may have moved away
    // from the address of such a one, and the others cannot know which of the two the list means.
    private void UnlistGoneServers()
    {
        if (!_hasMoved || !Array.Exists(_servers, IsListedThoughGone))
        {
            return;
        }

        _takeOffAt = _takeOffAt == 0 ? Timeline.Now + _leaderPatience.Nanos : _takeOffAt;
        if (Timeline.Now < _takeOffAt)
        {
            return;
        }

        // The lists are by number, so the server stays in them, at an address that no server uses.
        _peers = [.. _peers.Select((peer, i) => IsListedThoughGone(_servers[i]) ? peer with { Address = NewAddress() } : peer)];
        UpdateAllPeers();

        bool IsListedThoughGone(SimServer server) =>
            server.Presence == Presence.Gone && _peers[server.Number].Address == server.Options.Address;
    }

    private void UpdateAllPeers()
    {
        for (int i = 0; i < ServerCount; i++)
        {
            if (IsHere(i) && !IsListRight(i))
            {
                UpdatePeers(i);
            }
        }
    }

    // Removes a member if no server runs with its disk any more. Autopilot gets the time to do so first.
    private void RemoveFormerSelf(int leader)
    {
        ServerId gone = default;
        foreach (ConfiguredServer member in Status(leader).Configuration.Servers)
        {
            gone = Array.Exists(_servers, server => server.DiskId == member.Disk) ? gone : member.Id;
        }

        if (gone.IsNone || _removeAt == 0)
        {
            _removeAt = gone.IsNone ? 0 : Timeline.Now + _removalPatience.Nanos;
        }
        else if (Timeline.Now >= _removeAt)
        {
            _removeAt = 0;
            Request(leader, new RemoveServerRequest(gone.Value, null));
        }
    }

    private bool IsListRight(int server)
    {
        IReadOnlyList<ListedPeer> listed = _servers[server].Options.Peers;
        return _servers[server].Options.Join.Count > 0 || listed.SequenceEqual(_peers.Take(listed.Count));
    }
}
