using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recording;

namespace RaftSim.Simulation;

// Servers that come later, join by request, leave for good or return.
public sealed partial class SimWorld
{
    private readonly int _fewestVoters;
    private bool _isMixed;
    private Duration? _planned;
    private bool _hasLeavers;
    private ulong _joins;

    /// <summary>Whether servers have zones or other tags, start with several versions, or come later.</summary>
    internal bool IsShaped => Options.Newcomers > 0 || _isMixed
        || Array.Exists(_servers, server => server.Options.Meta.Count > 0);

    /// <summary>The kinds of faults that can strike in this world.</summary>
    private IReadOnlyList<FaultKind> AskedKinds => IsShaped || !_plan.IsSwarm
        ? _plan.KindsOf(Seed)
        : [.. _plan.KindsOf(Seed).Where(kind => !FaultPlan.IsAboutPolicy(kind))];

    /// <summary>The smallest number of voters that autopilot may leave because of zones and upgrades.</summary>
    internal int FewestVoters => _fewestVoters;

    /// <summary>
    /// Returns whether a server is part of the world, up or down. One that comes later or is gone for good is not.
    /// </summary>
    internal bool IsHere(int server) => At(server).Presence == Presence.Here;

    /// <summary>Returns the time between the rounds of a server's autopilot; null while it must not act.</summary>
    private Duration? AutopilotRoundOf(int server) =>
        At(server) is { Node.Autopilot.IsPassive: false, Options: { ReconciliationEnabled: true } options }
            ? options.AutopilotReconcileInterval
            : null;

    /// <summary>Returns the zone in a server's tags; empty if it has none.</summary>
    internal string ZoneTagOf(int server) => _servers[server].Options.Meta.GetValueOrDefault(ServerTraits.ZoneTag, "");

    /// <summary>Returns the actual properties of a server, independent of what the others have heard.</summary>
    internal TrueServer WhatIs(int server) => new(server, _servers[server].Options.Version, _servers[server].Options.Meta);

    /// <summary>
    /// Sets the length of the run for which the seed plans the arrival of newcomers and the faults. A shorter
    /// <see cref="Run"/> is then the same up to its end. Above 0 and at most <see cref="DurationMax"/>; default: the
    /// length of the run itself.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public SimWorld WithPlanned(Duration length)
    {
        Rule.RequireLength(length, nameof(length));
        _planned = length;
        return this;
    }

    /// <summary>
    /// Lets all newcomers in. They join by request (<see cref="SimOptions.NewcomersJoin"/>), or every present server
    /// restarts with the longer list of servers and the newcomers start. Does nothing if there are no newcomers.
    /// </summary>
    public void Admit()
    {
        for (int i = 0; i < ServerCount; i++)
        {
            if (Relist(i))
            {
                Restart(i);
            }
        }

        for (int i = 0; i < ServerCount; i++)
        {
            Admit(i);
        }
    }

    /// <summary>Starts a newcomer. Only servers that list it admit it, unless it joins by request.</summary>
    internal void Admit(int server)
    {
        if (_servers[server].Presence == Presence.Coming)
        {
            Arrive(_servers[server]);
            Restart(server);
        }
    }

    /// <summary>
    /// Adds the newcomers to a server's list for its next start; returns true if the server was killed for that.
    /// </summary>
    internal bool Relist(int server)
    {
        SimServer listing = _servers[server];
        if (Options.NewcomersJoin || listing.Options.Peers.Count == _peers.Length)
        {
            return false;
        }

        listing.Options = listing.Options with { Peers = _peers };
        bool isUp = listing.IsUp;
        Kill(server);
        return isUp;
    }

    /// <summary>Takes a server away for good.</summary>
    internal void Retire(int server)
    {
        Kill(server);
        At(server).Presence = Presence.Gone;
        Record?.Became(server, LaneState.Gone);
        Say(At(server), "is shut down permanently");
    }

    // Completes the changes that operators have begun.
    private void FinishHandover()
    {
        foreach (SimServer server in _servers)
        {
            Relist(server.Number);
            if (server.Presence == Presence.Coming)
            {
                Arrive(server);
            }
        }
    }

    private void Arrive(SimServer server)
    {
        server.Presence = Presence.Here;
        if (Options.NewcomersJoin)
        {
            LetJoin(server);
        }
        else
        {
            Enlist(server.Number);
        }
    }

    private int CountFewestVoters()
    {
        _isMixed = _servers.Select(server => server.Options.Version).Distinct(StringComparer.Ordinal).Count() > 1;
        if (!IsShaped)
        {
            return int.MaxValue;
        }

        SortedSet<string> zones = new(StringComparer.Ordinal);
        int alone = 0;

        // Zones that only newcomers have add no votes until these come.
        foreach (SimServer server in _servers.AsSpan(0, ServerCount - Options.Newcomers))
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

        int newcomers = Options.Newcomers == 0 ? ServerCount : Math.Min(ServerCount - Options.Newcomers, Options.Newcomers);
        return zones.Count == 0 ? newcomers : Math.Min(newcomers, zones.Count + (alone > 0 ? 1 : 0));
    }

    /// <summary>
    /// Records that a server has left for good. From its next start on, it asks any member to admit it, because the
    /// others may not list it.
    /// </summary>
    internal void HasLeft(int server)
    {
        _hasLeavers = true;
        Say(At(server), "has left permanently");
    }

    /// <summary>
    /// Does what operators do about removed servers that should come back: asks them to join through a member.
    /// </summary>
    /// <param name="leader">The leader.</param>
    internal void Readmit(int leader)
    {
        if (!Options.NewcomersJoin && !_hasLeavers)
        {
            return;
        }

        foreach (SimServer server in _servers)
        {
            bool isOut = server.Node is { IsStarted: true } && IsHere(server.Number)
                && !Status(leader).Configuration.Contains(server.Node!.Id)
                && !server.Open.Exists(static request => request.Request is JoinRequest);
            if (isOut && AnyMember(server.Number) is { IsNone: false } member)
            {
                Request(server.Number, new JoinRequest([member]));
            }
        }
    }

    /// <summary>Lets a server start without asking any member for admission, from its next start on.</summary>
    internal void ForgetJoin(int server) => At(server).Options = At(server).Options with { Join = [] };

    // Prepares a server to join. It lists only itself, and asks one member, which need not be the leader, nor be up.
    private void LetJoin(SimServer server)
    {
        ServerAddress member = server.Options.WaitToJoin ? default : AnyMember(server.Number);
        server.Options = server.Options with { Peers = [_peers[server.Number]], Join = member.IsNone ? [] : [member] };
    }

    private ServerAddress AnyMember(int joining)
    {
        SimServer[] members = [.. _servers.Where(server => server.Number != joining && IsHere(server.Number))];
        return members.Length == 0
            ? default
            : members[Draw.Of(Seed, Concern.Join).At(++_joins).Below(Draw.OnlyValue, members.Length)].Options.Address;
    }
}
