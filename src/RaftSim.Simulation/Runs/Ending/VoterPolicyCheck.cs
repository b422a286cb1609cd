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
/// <param name="autopilot">Knows how many voters autopilot wants; <see langword="null"/> if nothing has tracked that.</param>
internal sealed class VoterPolicyCheck(World world, AutopilotModel? autopilot)
{
    private SimRequest? _removal;
    private (Configuration Configuration, AutopilotConfig Config, (string Name, string Reason) Found) _last;

    /// <summary>Whether there were zones or read replicas to check.</summary>
    public bool HasCheckedZones { get; private set; }

    /// <summary>
    /// Returns what is wrong with the versions and tags in the leader's state; empty if they are the actual ones.
    /// </summary>
    public string MetadataError()
    {
        AutopilotState? state = world.Leader is int leader ? world.Node(leader).AutopilotState : null;
        foreach (int server in Servers)
        {
            ServerMetadata actual = ServerMetadata.Of(world.At(server));
            if (state?.Find(world.Status(server).Self)?.Server is not { } reported
                || !string.Equals(reported.Version, actual.Version, StringComparison.Ordinal)
                || reported.Meta.Count != actual.Meta.Count || reported.Meta.Except(actual.Meta).Any())
            {
                return $"the leader does not report the version and the tags of s{server}";
            }
        }

        return "";
    }

    /// <summary>
    /// Requests the removal of a retired server, if the leader's configuration still has one.
    /// Returns whether every server's configuration has exactly the servers that are present, with the same suffrage.
    /// </summary>
    /// <param name="checksPolicy">Whether that suffrage must also follow the policy.</param>
    public bool RemoveRetiredAndCheck(bool checksPolicy)
    {
        if (world.Leader is not int leader || RemoveNextRetired(leader) || (checksPolicy && FindViolation().Reason.Length > 0))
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
        return Servers.All(server => world.IsUp(server) && Liveness.HasExactly(world.Status(server).Configuration, all));
    }

    /// <summary>
    /// Returns the checker that the leader's configuration violates, and the reason; empty strings if there is none.
    /// </summary>
    public (string Name, string Reason) FindViolation()
    {
        if (world.Leader is not int leader || world.Node(leader).State.Autopilot is not { } config)
        {
            return (Liveness.Name, "there is no leader");
        }

        Configuration configuration = world.Status(leader).Configuration;
        if (!ReferenceEquals(configuration, _last.Configuration) || !ReferenceEquals(config, _last.Config))
        {
            _last = (configuration, config, Evaluate(leader, config));
        }

        // Only MinQuorum can halt an upgrade between its first promotion and its last demotion.
        UpgradeStatus? status = world.Node(leader).AutopilotState?.Upgrade?.Status;
        bool isMigrating = status is UpgradeStatus.Promoting or UpgradeStatus.LeaderTransfer
            || (status is UpgradeStatus.Demoting && (ulong)configuration.VoterCount > config.MinQuorum);
        bool hasViolation = _last.Found.Reason.Length > 0;
        return isMigrating && !hasViolation ? (ExpectedChange.Upgrade, $"the upgrade is still at {status}") : _last.Found;
    }

    private IEnumerable<int> Servers => Enumerable.Range(0, world.ServerCount).Where(world.IsPresent);

    private (string Name, string Reason) Evaluate(int leader, AutopilotConfig config)
    {
        RaftStatus status = world.Status(leader);
        Configuration configuration = status.Configuration;
        int present = Servers.Count();
        if (configuration.Servers.Length != present)
        {
            return (Liveness.Name, $"there are {present} servers, and {configuration.Servers.Length} are configured");
        }

        // After a long fault-free period, every server is healthy and stable.
        ModelCluster view = new(
            [
                .. Servers.Select(server => ModelMember.Of(new($"s{server}"), ServerMetadata.Of(world.At(server)), config) with
                {
                    IsVoter = configuration.IsVoter(world.Status(server).Self),
                }),
            ],
            new($"s{leader}"),
            config,
            autopilot?.VoterTargets.Of(status, world.Servers[leader].Log) ?? VoterBounds.Unknown);
        HasCheckedZones |= view.Zones.Length > 0 || view.Eligible.Length < view.Members.Length;
        return ExpectedChange.Find(view) is { } expected ? (expected.Checker, expected.Reason) : ("", "");
    }

    // Returns whether a retired server is still a member. Only one removal request is pending at a time.
    private bool RemoveNextRetired(int leader)
    {
        for (int server = 0; server < world.ServerCount; server++)
        {
            ServerId id = world.Status(server).Self;
            if (!world.IsPresent(server) && !id.IsNone && world.Status(leader).Configuration.Contains(id))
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
