using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recording;

namespace RaftSim.Simulation;

/// <summary>Manages servers that start later, join by request, leave permanently or rejoin.</summary>
internal sealed class Membership(SimWorld world)
{
    private int _fewestVoters;
    private bool _isMixed;
    private bool _hasLeavers;
    private ulong _joins;

    /// <summary>Whether servers have zones or other tags, start with several versions, or join later.</summary>
    public bool IsShaped => world.Options.Newcomers > 0 || _isMixed
        || Array.Exists(world.Servers, server => server.Options.Meta.Count > 0);

    /// <summary>The smallest number of voters that autopilot may leave because of zones and upgrades.</summary>
    public int FewestVoters => _fewestVoters;

    /// <summary>Creates all servers, and starts the initial ones.</summary>
    public void Found()
    {
        int founders = world.ServerCount - world.Options.Newcomers;
        for (int i = 0; i < world.ServerCount; i++)
        {
            world.Servers[i] =
                world.Processes.NewServer(i, i < founders ? world.Addresses.Peers[..founders] : world.Addresses.Peers);
            world.Servers[i].Presence = i < founders ? Presence.Here : Presence.Coming;
        }

        _fewestVoters = CountFewestVoters();
        world.Watched(() => Array.ForEach(world.Servers[..founders], world.Processes.Start));
    }

    /// <summary>Returns the zone in a server's tags; empty if it has none.</summary>
    public string ZoneTagOf(int server) => world.Servers[server].Options.Meta.GetValueOrDefault(ServerTraits.ZoneTag, "");

    /// <summary>Returns the actual properties of a server, independent of what the others have heard.</summary>
    public TrueServer WhatIs(int server) =>
        new(server, world.Servers[server].Options.Version, world.Servers[server].Options.Meta);

    /// <inheritdoc cref="SimWorld.Admit"/>
    public void Admit()
    {
        for (int i = 0; i < world.ServerCount; i++)
        {
            if (Relist(i))
            {
                world.Restart(i);
            }
        }

        for (int i = 0; i < world.ServerCount; i++)
        {
            Admit(i);
        }
    }

    /// <summary>
    /// Starts a joining server. Unless it joins by request, only servers that have it in their peer list admit it.
    /// </summary>
    public void Admit(int server)
    {
        if (world.Servers[server].Presence == Presence.Coming)
        {
            Arrive(world.Servers[server]);
            world.Restart(server);
        }
    }

    /// <summary>
    /// Adds the joining servers to a server's peer list for its next start; returns true if the server was killed for that.
    /// </summary>
    public bool Relist(int server)
    {
        SimServer listing = world.Servers[server];
        if (world.Options.NewcomersJoin || listing.Options.Peers.Count == world.Addresses.Peers.Length)
        {
            return false;
        }

        listing.Options = listing.Options with { Peers = world.Addresses.Peers };
        bool isUp = listing.IsUp;
        world.Kill(server);
        return isUp;
    }

    /// <summary>Stops a server permanently.</summary>
    public void Retire(int server)
    {
        world.Kill(server);
        world.At(server).Presence = Presence.Gone;
        world.Record?.Became(server, LaneState.Gone);
        world.Say(world.At(server), "is shut down permanently");
    }

    // Completes the server additions that operators have begun.
    public void FinishHandover()
    {
        foreach (SimServer server in world.Servers)
        {
            Relist(server.Number);
            if (server.Presence == Presence.Coming)
            {
                Arrive(server);
            }
        }
    }

    /// <summary>
    /// Records that a server has left permanently. From its next start on, it sends a join request to any member, because it may
    /// be missing from their peer lists.
    /// </summary>
    public void HasLeft(int server)
    {
        _hasLeavers = true;
        world.Say(world.At(server), "has left permanently");
    }

    /// <summary>Simulates an operator who makes removed servers rejoin through a member.</summary>
    /// <param name="leader">The leader.</param>
    public void Readmit(int leader)
    {
        if (!world.Options.NewcomersJoin && !_hasLeavers)
        {
            return;
        }

        foreach (SimServer server in world.Servers)
        {
            bool isOut = server.Node is { IsStarted: true } && world.IsHere(server.Number)
                && !world.Status(leader).Configuration.Contains(server.Node!.Id)
                && !server.Open.Exists(static request => request.Request is JoinRequest);
            if (isOut && AnyMember(server.Number) is { IsNone: false } member)
            {
                world.Request(server.Number, new JoinRequest([member]));
            }
        }
    }

    /// <summary>Clears a server's join addresses, effective from its next start.</summary>
    public void ForgetJoin(int server) => world.At(server).Options = world.At(server).Options with { Join = [] };

    // Prepares a server to join. Its peer list has only itself, and it contacts one member, which need not be the leader or be
    // up.
    public void LetJoin(SimServer server)
    {
        ServerAddress member = server.Options.WaitToJoin ? default : AnyMember(server.Number);
        server.Options =
            server.Options with { Peers = [world.Addresses.Peers[server.Number]], Join = member.IsNone ? [] : [member] };
    }

    /// <summary>Starts a joining server, which sends join requests to the running members.</summary>
    public void AddServer(int server) =>
        AddServer(server, [.. world.Servers.Where(other => other.IsUp).Select(other => other.Options.Address)]);

    /// <summary>Starts a joining server, which sends join requests to the given addresses.</summary>
    public void AddServer(int server, ServerAddress[] members)
    {
        SimServer added = world.Servers[server];
        if (added.Presence != Presence.Coming)
        {
            return;
        }

        added.Presence = Presence.Here;
        added.Options =
            added.Options with { Peers = [world.Addresses.Peers[server]], Join = members, WaitToJoin = members.Length == 0 };
        world.Restart(server);
    }

    private void Arrive(SimServer server)
    {
        server.Presence = Presence.Here;
        if (world.Options.NewcomersJoin)
        {
            LetJoin(server);
        }
        else
        {
            world.Addresses.Enlist(server.Number);
        }
    }

    private int CountFewestVoters()
    {
        _isMixed = world.Servers.Select(server => server.Options.Version).Distinct(StringComparer.Ordinal).Count() > 1;
        if (!IsShaped)
        {
            return int.MaxValue;
        }

        SortedSet<string> zones = new(StringComparer.Ordinal);
        int alone = 0;

        // Zones that only joining servers have add no voters until those servers join.
        foreach (SimServer server in world.Servers.AsSpan(0, world.ServerCount - world.Options.Newcomers))
        {
            if (server.Options.Meta.TryGetValue(ServerTraits.ZoneTag, out string? zone))
            {
                zones.Add(zone);
            }
            else
            {
                alone++;
            }
        }

        int newcomers = world.Options.Newcomers == 0
            ? world.ServerCount
            : Math.Min(world.ServerCount - world.Options.Newcomers, world.Options.Newcomers);
        return zones.Count == 0 ? newcomers : Math.Min(newcomers, zones.Count + (alone > 0 ? 1 : 0));
    }

    private ServerAddress AnyMember(int joining)
    {
        SimServer[] members = [.. world.Servers.Where(server => server.Number != joining && world.IsHere(server.Number))];
        return members.Length == 0
            ? default
            : members[Draw.Of(world.Seed, Concern.Join).At(++_joins).Below(Draw.OnlyValue, members.Length)].Options.Address;
    }
}
