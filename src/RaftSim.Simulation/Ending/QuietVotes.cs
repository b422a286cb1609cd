using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Ending;

/// <summary>
/// Checks whether the voter set of a fault-free world follows the autopilot policy, based on the actual properties of the
/// servers. Retired servers are first removed from the configuration, as operators would do.
/// </summary>
/// <param name="world">The world; its faults must have ended.</param>
internal sealed class QuietVotes(SimWorld world)
{
    private SimRequest? _removal;
    private (Configuration Configuration, AutopilotConfig Config, (string Name, string Why) Found) _last;

    /// <summary>Whether there were zones or read replicas to check.</summary>
    public bool HasJudgedZones { get; private set; }

    /// <summary>
    /// Returns what is wrong with the versions and tags in the leader's state; empty if they are the actual ones.
    /// </summary>
    public string WhyNotSaid()
    {
        AutopilotState? state = world.Leader is int leader ? world.Node(leader).AutopilotState : null;
        foreach (int server in Servers)
        {
            TrueServer what = world.Membership.WhatIs(server);
            if (state?.Find(world.Status(server).Self)?.Server is not { } told
                || !string.Equals(told.Version, what.Version, StringComparison.Ordinal)
                || told.Meta.Count != what.Meta.Count || told.Meta.Except(what.Meta).Any())
            {
                return $"the leader does not report the version and the tags of s{server}";
            }
        }

        return "";
    }

    /// <summary>
    /// Returns whether every server's configuration has exactly the servers that are present, with the correct suffrage.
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
    /// Returns the checker that the leader's configuration violates, and the reason; empty strings if there is none.
    /// </summary>
    public (string Name, string Why) WhyNot()
    {
        if (world.Leader is not int leader || world.Node(leader).State.Autopilot is not { } config)
        {
            return (Liveness.Name, "there is no leader");
        }

        Configuration configuration = world.Status(leader).Configuration;
        if (!ReferenceEquals(configuration, _last.Configuration) || !ReferenceEquals(config, _last.Config))
        {
            _last = (configuration, config, Judge(leader, config));
        }

        // Only MinQuorum can halt an upgrade between its first promotion and its last demotion.
        UpgradeStatus? status = world.Node(leader).AutopilotState?.Upgrade?.Status;
        bool isMoving = status is UpgradeStatus.Promoting or UpgradeStatus.LeaderTransfer
            || (status is UpgradeStatus.Demoting && (ulong)configuration.VoterCount > config.MinQuorum);
        return isMoving && _last.Found.Why.Length == 0 ? (DueChange.Upgrade, $"the upgrade is still at {status}") : _last.Found;
    }

    private IEnumerable<int> Servers => Enumerable.Range(0, world.ServerCount).Where(world.IsHere);

    private (string Name, string Why) Judge(int leader, AutopilotConfig config)
    {
        RaftStatus status = world.Status(leader);
        Configuration configuration = status.Configuration;
        int there = Servers.Count();
        if (configuration.Servers.Length != there)
        {
            return (Liveness.Name, $"there are {there} servers, and {configuration.Servers.Length} are configured");
        }

        // After a long fault-free period, every server is healthy and stable.
        Electorate view = new(
            [
                .. Servers.Select(server => Elector.Of(new($"s{server}"), world.Membership.WhatIs(server), config) with
                {
                    Votes = configuration.IsVoter(world.Status(server).Self),
                }),
            ],
            new($"s{leader}"),
            config,
            world.Checkers.Find<AutopilotModel>()?.Census.Of(status, world.Servers[leader].Log)
                ?? Headcount.Unknown);
        HasJudgedZones |= view.Zones.Length > 0 || view.Eligible.Length < view.Members.Length;
        return DueChange.In(view) is { } due ? (due.Checker, due.Why) : ("", "");
    }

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
