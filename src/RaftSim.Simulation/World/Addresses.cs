using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Manages server addresses, the peer lists that operators configure, and restarts at new addresses.</summary>
internal sealed class Addresses(SimWorld world)
{
    private static readonly Duration _removalPatience = Duration.Seconds(30);
    private static readonly Duration _leaderPatience = Duration.Seconds(5);

    private int _addresses;
    private bool _hasMoved;
    private long _removeAt;
    private long _takeOffAt;

    /// <summary>The current address of each server. Copy-on-write, because running servers hold older arrays.</summary>
    public ListedPeer[] Peers { get; private set; } =
        [.. Enumerable.Range(0, world.ServerCount).Select(static i => new ListedPeer($"s{i}", FirstAddressOf(i)))];

    public static ServerAddress FirstAddressOf(int server) => new($"s{server}:4647");

    /// <inheritdoc cref="SimWorld.Readdress"/>
    public void Readdress(params ReadOnlySpan<int> servers)
    {
        int[] moved = servers.ToArray();
        Array.ForEach(moved, world.Kill);
        Move(moved, [.. moved.Select(_ => NewAddress())]);
        Array.ForEach(moved, world.Restart);
    }

    /// <inheritdoc cref="SimWorld.SwapAddresses"/>
    public void SwapAddresses(int one, int other)
    {
        if (world.ServerOf(one, nameof(one)) == world.ServerOf(other, nameof(other)))
        {
            throw new ArgumentException($"s{one} cannot swap addresses with itself", nameof(other));
        }

        world.Kill(one);
        world.Kill(other);
        Move([one, other], [world.AddressOf(other), world.AddressOf(one)]);
        world.Restart(one);
        world.Restart(other);
    }

    /// <inheritdoc cref="SimWorld.UpdatePeers"/>
    public void UpdatePeers(int server)
    {
        world.Kill(server);
        Enlist(server);
        world.Restart(server);
    }

    /// <summary>Returns an address that no server has had.</summary>
    public ServerAddress NewAddress() => new($"moved{++_addresses}:4647");

    /// <summary>Assigns new addresses to stopped servers, and an up-to-date peer list for their next start.</summary>
    public void Move(ReadOnlySpan<int> servers, ReadOnlySpan<ServerAddress> addresses)
    {
        _hasMoved = true;
        ListedPeer[] peers = [.. Peers];
        for (int i = 0; i < servers.Length; i++)
        {
            SimServer moved = world.Servers[servers[i]];
            world.Network.Move(moved.Number, moved.Options.Address, addresses[i]);
            moved.Options = moved.Options with { Address = addresses[i] };
            peers[moved.Number] = peers[moved.Number] with { Address = addresses[i] };
            world.Say(moved, $"moves to {addresses[i]}");
        }

        Peers = peers;
        foreach (int server in servers)
        {
            Enlist(server);
        }

        world.Faults.Fired(FaultKind.NewAddress);
    }

    /// <summary>
    /// Gives a server an up-to-date peer list for its next start, with either the peers that it already has or all servers. A
    /// server that joins by request gets a join address instead.
    /// </summary>
    public void Enlist(int server, bool isWhole = false)
    {
        SimServer listing = world.At(server);
        if (world.IsCopy(server))
        {
            return;
        }

        if (isWhole && world.Options.NewcomersJoin)
        {
            listing.Options = listing.Options with { Peers = Peers, Join = [] };
        }
        else if (listing.Options.Join.Count > 0)
        {
            world.Membership.LetJoin(listing);
        }
        else if (_hasMoved)
        {
            listing.Options = listing.Options with { Peers = Peers[..listing.Options.Peers.Count] };
        }
    }

    /// <summary>Returns whether a server would find fewer than half of the others at the addresses in its peer list.</summary>
    public bool IsListUseless(int server)
    {
        IReadOnlyList<ListedPeer> listed = world.Servers[server].Options.Peers;
        int found = 0;
        for (int i = 0; i < listed.Count; i++)
        {
            found += i != server && listed[i] == Peers[i] ? 1 : 0;
        }

        return 2 * found < listed.Count - 1;
    }

    /// <summary>
    /// Simulates an operator's repairs after address changes. A removed server may not be readmitted, because the leader's peer
    /// list lacks its new address, so every server with an outdated peer list is restarted with the current one. A server that
    /// has also lost its disk has a new identity, and the others may not remove the stale member, so the operator requests that
    /// removal.
    /// </summary>
    public void MendLists()
    {
        if (world.Leader is not int leader)
        {
            UnlistGoneServers();
            return;
        }

        _takeOffAt = 0;
        world.Membership.Readmit(leader);
        if (!_hasMoved && world.Copies.Made.Count == 0)
        {
            return;
        }

        RemoveFormerSelf(leader);
        if (!Array.Exists(world.Servers, IsShutOut))
        {
            return;
        }

        UpdateAllPeers();

        bool IsShutOut(SimServer server) => world.IsHere(server.Number)
            && !(world.Status(leader).Configuration.TryFind(server.Status.Self, out ConfiguredServer member)
                && member.Disk == server.DiskId)
            && !(IsListRight(leader) && IsListRight(server.Number));
    }

    // Removes permanently stopped servers from the peer lists if there is no leader for a while. Another server may previously
    // have had such a server's address, and the others cannot tell which of the two the list refers to.
    private void UnlistGoneServers()
    {
        if (!_hasMoved || !Array.Exists(world.Servers, IsListedThoughGone))
        {
            return;
        }

        _takeOffAt = _takeOffAt == 0 ? world.Timeline.Now + _leaderPatience.Nanos : _takeOffAt;
        if (world.Timeline.Now < _takeOffAt)
        {
            return;
        }

        // Peer lists are indexed by server number, so the entry stays, with an unused address.
        Peers =
            [.. Peers.Select((peer, i) => IsListedThoughGone(world.Servers[i]) ? peer with { Address = NewAddress() } : peer)];
        UpdateAllPeers();

        bool IsListedThoughGone(SimServer server) =>
            server.Presence == Presence.Gone && Peers[server.Number].Address == server.Options.Address;
    }

    private void UpdateAllPeers()
    {
        for (int i = 0; i < world.ServerCount; i++)
        {
            if (world.IsHere(i) && !IsListRight(i))
            {
                UpdatePeers(i);
            }
        }
    }

    // Removes a member if no server runs with its disk any more. Waits first, so that autopilot can do it.
    private void RemoveFormerSelf(int leader)
    {
        ServerId gone = default;
        foreach (ConfiguredServer member in world.Status(leader).Configuration.Servers)
        {
            gone = Array.Exists(world.Servers, server => server.DiskId == member.Disk) ? gone : member.Id;
        }

        if (gone.IsNone || _removeAt == 0)
        {
            _removeAt = gone.IsNone ? 0 : world.Timeline.Now + _removalPatience.Nanos;
        }
        else if (world.Timeline.Now >= _removeAt)
        {
            _removeAt = 0;
            world.Request(leader, new RemoveServerRequest(gone.Value, null));
        }
    }

    private bool IsListRight(int server)
    {
        IReadOnlyList<ListedPeer> listed = world.Servers[server].Options.Peers;
        return world.Servers[server].Options.Join.Count > 0 || listed.SequenceEqual(Peers.Take(listed.Count));
    }
}
