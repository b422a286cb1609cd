using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks whether the votes in a quiet world follow the policy, by the actual properties of the servers. Servers that
/// were taken away are first removed from the configuration, as operators would do.
/// </summary>
/// <param name="world">The world; its faults must have ended.</param>
internal sealed class QuietVotes(SimWorld world)
{
    private SimRequest? _removal;
    private (Configuration Configuration, AutopilotConfig Config, (string Name, string Why) Found) _last;

    /// <summary>Whether there were zones or read replicas to judge.</summary>
    public bool HasJudgedZones { get; private set; }

    /// <summary>Returns what is wrong with the leader's report on upgrades; empty if it is right.</summary>
    public string WhyNotSaid() => world.Leader is int leader && world.Node(leader).State.Autopilot is { } config
        ? UpgradeEnds.WhyNotSaid(
            ViewOf(world.Status(leader).Configuration, config), world.Node(leader).AutopilotState?.Upgrade)
        : "there is no leader";

    /// <summary>
    /// Returns whether every server knows all servers that are present, and no others, with the right votes.
    /// </summary>
    public bool IsSo()
    {
        if (world.Leader is not int leader || HasGone(leader) || WhyNot().Why.Length > 0)
        {
            return false;
        }

        Configuration configuration = world.Status(leader).Configuration;
        ConfiguredServer[] all =
        [
            .. Servers.Select(server => new ConfiguredServer(
                world.Status(server).Self,
                world.AddressOf(server),
                world.DiskOf(server),
                configuration.IsVoter(world.Status(server).Self) ? Suffrage.Voter : Suffrage.NonVoter,
                LogIndex.Zero)),
        ];
        return Servers.All(server => world.IsUp(server) && Liveness.Lists(world.Status(server).Configuration, all));
    }

    /// <summary>
    /// Returns the checker that objects to the leader's configuration, and why; empty texts if none does.
    /// </summary>
    public (string Name, string Why) WhyNot()
    {
        if (world.Leader is not int leader || world.Node(leader).State.Autopilot is not { } config)
        {
            return (Liveness.Name, "there is no leader");
        }

        Configuration configuration = world.Status(leader).Configuration;
        if (ReferenceEquals(configuration, _last.Configuration) && ReferenceEquals(config, _last.Config))
        {
            return _last.Found;
        }

        _last = (configuration, config, Judge(configuration, config));
        return _last.Found;
    }

    private IEnumerable<int> Servers => Enumerable.Range(0, world.ServerCount).Where(world.IsHere);

    private (string Name, string Why) Judge(Configuration configuration, AutopilotConfig config)
    {
        QuietView view = ViewOf(configuration, config);
        int there = Servers.Count();
        if (configuration.Servers.Length != there)
        {
            return (Liveness.Name, $"there are {there} servers, and {configuration.Servers.Length} are listed");
        }

        HasJudgedZones |= view.Replicas.Count > 0 || view.Eligible.Any(server => view.ZoneOf(server).Length > 0);
        return (UpgradeEnds.WhyNot(view), OneVoterPerZone.WhyNot(view)) switch
        {
            ({ Length: > 0 } why, _) => (UpgradeEnds.Name, why),
            (_, { Length: > 0 } why) => (OneVoterPerZone.Name, why),
            _ => ("", ""),
        };
    }

    private QuietView ViewOf(Configuration configuration, AutopilotConfig config) => new(
        [.. Servers.Select(server => new QuietServer(world.Status(server).Self, world.WhatIs(server)))], configuration, config);

    private bool HasGone(int leader)
    {
        for (int server = 0; server < world.ServerCount; server++)
        {
            ServerId id = world.Status(server).Self;
            if (!world.IsHere(server) && !id.IsNone && world.Status(leader).Configuration.Contains(id))
            {
                if (_removal is not { IsOver: false })
                {
                    _removal = world.Request(leader, new RemoveServerRequest(id.Value, null));
                }

                return true;
            }
        }

        return false;
    }
}
