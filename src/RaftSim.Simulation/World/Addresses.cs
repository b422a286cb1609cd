using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Manages server addresses, the peer lists that operators configure, and restarts at new addresses.</summary>
internal sealed class Addresses(World world)
{
    private static readonly Duration _removalTimeout = Duration.Seconds(30);
    private static readonly Duration _leaderTimeout = Duration.Seconds(5);

    private int _addressCount;
    private long _removeAt;
    private long _cleanUpAt;

    /// <summary>The current address of each server. Copy-on-write, because running servers hold older arrays.</summary>
    public ListedPeer[] Peers { get; private set; } =
        [.. Enumerable.Range(0, world.ServerCount).Select(static i => new ListedPeer($"s{i}", FirstAddressOf(i)))];

    public bool HasMoved { get; private set; }

    public static ServerAddress FirstAddressOf(int server) => new($"s{server}:4647");

    /// <summary>
    /// Names a server in an operator's request: by its id if the configuration has that, and otherwise by its address, as after a
    /// wipe. An address at which another server is still configured is never used.
    /// </summary>
    public (string? Id, string? Address) Identify(SimServer server)
    {
        int informed = world.Leader ?? world.Servers.MaxBy(static one => one.Status.ConfigurationIndex)!.Number;
        Configuration configuration = world.Status(informed).Configuration;
        string address = server.Options.Address.Value;
        bool isTaken = ServerLookup.TryFind(configuration, id: null, address, out ConfiguredServer member)
            && Array.Exists(world.Servers, one => one.Status.Self == member.Id);
        return configuration.Contains(server.Status.Self) || isTaken ? (server.Status.Self.ToString(), null) : (null, address);
    }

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
        RefreshPeers(server);
        world.Restart(server);
    }

    /// <summary>Returns an address that no server has had.</summary>
    public ServerAddress NewAddress() => new($"moved{++_addressCount}:4647");

    /// <summary>Assigns new addresses to stopped servers, and an up-to-date peer list for their next start.</summary>
    public void Move(ReadOnlySpan<int> servers, ReadOnlySpan<ServerAddress> addresses)
    {
        HasMoved = true;
        ListedPeer[] peers = [.. Peers];
        for (int i = 0; i < servers.Length; i++)
        {
            SimServer moved = world.Servers[servers[i]];
            world.Network.Move(moved.Number, moved.Options.Address, addresses[i]);
            moved.Options = moved.Options with { Address = addresses[i] };
            peers[moved.Number] = peers[moved.Number] with { Address = addresses[i] };
            world.Log(moved, $"moves to {addresses[i]}", summary: "moves to another address");
        }

        Peers = peers;
        foreach (int server in servers)
        {
            RefreshPeers(server);
        }

        world.Faults.Increment(FaultKind.NewAddress);
    }

    /// <summary>
    /// Gives a server an up-to-date peer list for its next start, with either the peers that it already has or all servers. A
    /// server that joins by request gets a join address instead.
    /// </summary>
    public void RefreshPeers(int server, bool includeAll = false)
    {
        SimServer target = world.At(server);
        if (world.IsClone(server))
        {
            return;
        }

        if (includeAll && world.Options.NewcomersJoin)
        {
            target.Options = target.Options with { Peers = Peers, Join = [] };
        }
        else if (target.Options.Join.Count > 0)
        {
            world.Membership.PrepareJoin(target);
        }
        else if (HasMoved)
        {
            target.Options = target.Options with { Peers = Peers[..target.Options.Peers.Count] };
        }
    }

    /// <summary>Returns whether a server would find fewer than half of the others at the addresses in its peer list.</summary>
    public bool IsPeerListUnusable(int server)
    {
        IReadOnlyList<ListedPeer> configured = world.Servers[server].Options.Peers;
        int found = 0;
        for (int i = 0; i < configured.Count; i++)
        {
            if (i != server && configured[i] == Peers[i])
            {
                found++;
            }
        }

        return 2 * found < configured.Count - 1;
    }

    /// <summary>
    /// Simulates an operator's repairs after address changes. A removed server may not be readmitted, because the leader's peer
    /// list lacks its new address, so every server with an outdated peer list is restarted with the current one. A server that
    /// has also lost its disk has a new identity, and the others may not remove the stale member, so the operator requests that
    /// removal.
    /// </summary>
    public void RepairPeerLists()
    {
        if (world.Leader is not int leader)
        {
            RemoveRetiredPeers();
            return;
        }

        _cleanUpAt = 0;
        world.Membership.Readmit(leader);
        if (!HasMoved && world.Clones.All.Count == 0)
        {
            return;
        }

        RemoveStaleMember(leader);
        if (!Array.Exists(world.Servers, IsLockedOut))
        {
            return;
        }

        UpdateAllPeers();

        bool IsLockedOut(SimServer server) => world.IsPresent(server.Number) && !IsMember(server)
            && (!HasCurrentPeers(leader) || !HasCurrentPeers(server.Number));

        bool IsMember(SimServer server) =>
            world.Status(leader).Configuration.TryFind(server.Status.Self, out ConfiguredServer member)
            && member.Disk == server.DiskId;
    }

    // Removes permanently stopped servers from the peer lists if there is no leader for a while. Another server may previously
    // have had such a server's address, and the others cannot tell which of the two the list refers to.
    private void RemoveRetiredPeers()
    {
        if (!HasMoved || !Array.Exists(world.Servers, IsRetiredPeer))
        {
            return;
        }

        if (_cleanUpAt == 0)
        {
            _cleanUpAt = world.Timeline.Now + _leaderTimeout.Nanos;
        }

        if (world.Timeline.Now < _cleanUpAt)
        {
            return;
        }

        // Peer lists are indexed by server number, so the entry stays, with an unused address.
        Peers =
            [.. Peers.Select((peer, i) => IsRetiredPeer(world.Servers[i]) ? peer with { Address = NewAddress() } : peer)];
        UpdateAllPeers();

        bool IsRetiredPeer(SimServer server) =>
            server.Presence == Presence.Removed && Peers[server.Number].Address == server.Options.Address;
    }

    private void UpdateAllPeers()
    {
        for (int i = 0; i < world.ServerCount; i++)
        {
            if (world.IsPresent(i) && !HasCurrentPeers(i))
            {
                UpdatePeers(i);
            }
        }
    }

    // Removes a member if no server runs with its disk any more. Waits first, so that autopilot can do it.
    private void RemoveStaleMember(int leader)
    {
        ServerId stale = default;
        foreach (ConfiguredServer member in world.Status(leader).Configuration.Servers)
        {
            if (!Array.Exists(world.Servers, server => server.DiskId == member.Disk))
            {
                stale = member.Id;
            }
        }

        if (stale.IsNone)
        {
            _removeAt = 0;
        }
        else if (_removeAt == 0)
        {
            _removeAt = world.Timeline.Now + _removalTimeout.Nanos;
        }
        else if (world.Timeline.Now >= _removeAt)
        {
            _removeAt = 0;
            world.Request(leader, new RemoveServerRequest(stale.Value, null));
        }
    }

    private bool HasCurrentPeers(int server)
    {
        IReadOnlyList<ListedPeer> configured = world.Servers[server].Options.Peers;
        return world.Servers[server].Options.Join.Count > 0 || configured.SequenceEqual(Peers.Take(configured.Count));
    }
}
