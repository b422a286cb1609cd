using System.Collections.ObjectModel;
using RaftSim.Autopilot;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests which changes are due in a cluster. Source: docs/reference/AUTOPILOT.md.</summary>
public sealed class ExpectedChangeTests
{
    private static readonly AutopilotConfig Zones = AutopilotConfig.Default with { EnableRedundancyZones = true };

    [Fact]
    public void A_zone_without_a_voter_or_with_two_is_detected()
    {
        ServerMetadata[] servers = [Of(0, "a"), Of(1, "b"), Of(2, "a"), Of(3, "b")];
        Assert.Empty(Due(servers, Zones, [0, 1]));
        Assert.Empty(Due(servers, Zones, [2, 1]));
        Assert.Equal("s1 is stable and zone b has no healthy voter", Due(servers, Zones, [0]));
        Assert.Equal("zone a has 2 voters", Due(servers, Zones, [0, 1, 2]));
    }

    // A server that the leader has not heard yet may be of a lost zone, so a second voter of another zone may stay.
    [Fact]
    public void An_unknown_server_excuses_an_extra_vote()
    {
        ServerMetadata[] servers = [Of(0, "a"), Of(1, "b"), Of(2, "a")];
        ModelMember[] voters =
            [.. servers.Select(one => ModelMember.Of(new($"s{one.Number}"), one, Zones) with { IsVoter = true })];
        ModelMember unknown = ModelMember.Of(new("s3"), Of(3, version: ""), Zones) with { IsVoter = false };
        Assert.NotNull(ExpectedChange.Find(new ModelCluster(voters, voters[0].Id, Zones, VoterBounds.Unknown)));
        Assert.Null(ExpectedChange.Find(new ModelCluster([.. voters, unknown], voters[0].Id, Zones, VoterBounds.Unknown)));
    }

    [Fact]
    public void A_server_without_a_zone_votes()
    {
        ServerMetadata[] servers = [Of(0, "a"), Of(1, ""), Of(2, "a"), Of(3, "")];
        Assert.Empty(Due(servers, Zones, [0, 1, 3]));
        Assert.Equal("s3 is stable and has no vote", Due(servers, Zones, [0, 1]));
        Assert.NotEmpty(Due(servers, AutopilotConfig.Default, [0, 1, 3]));
        Assert.Empty(Due(servers, AutopilotConfig.Default, [0, 1, 2, 3]));
    }

    [Fact]
    public void A_replica_that_votes_is_detected()
    {
        ServerMetadata[] servers = [Of(0), Of(1), Of(2, isReplica: true)];
        Assert.Empty(Due(servers, AutopilotConfig.Default, [0, 1]));
        Assert.Equal(
            "s2 is a read replica and votes", Due(servers, AutopilotConfig.Default, [0, 1, 2]));
    }

    [Fact]
    public void An_upgrade_that_does_not_end_is_detected()
    {
        ServerMetadata[] servers = [Of(0), Of(1), Of(2, version: "2.0"), Of(3, version: "2.0")];
        Assert.Empty(Due(servers, AutopilotConfig.Default, [2, 3]));
        Assert.StartsWith(
            "s1 runs 1.0 and still votes",
            Due(servers, AutopilotConfig.Default, [1, 2, 3]),
            StringComparison.Ordinal);
        AutopilotConfig off = AutopilotConfig.Default with { DisableUpgradeMigration = true };
        Assert.Empty(Due(servers, off, [0, 1, 2, 3]));
        Assert.NotEmpty(Due(servers, off, [2, 3]));
    }

    // No false alarm if newer servers wait without votes while the old ones vote, because there are too few newer
    // ones, or none in a zone of an older server.
    [Fact]
    public void Too_few_newer_servers_wait()
    {
        ServerMetadata[] few = [Of(0), Of(1), Of(2, version: "2.0")];
        Assert.Empty(Due(few, AutopilotConfig.Default, [0, 1]));
        Assert.NotEmpty(Due(few, AutopilotConfig.Default, [0]));
        ServerMetadata[] elsewhere = [Of(0, "a"), Of(1, "b"), Of(2, "a", "2.0"), Of(3, "a", "2.0")];
        Assert.Empty(Due(elsewhere, Zones, [0, 1]));
    }

    // With zones enabled, an upgrade needs one newer server in each zone, not as many as there are old ones. In
    // the end, each zone has one newer voter.
    [Fact]
    public void An_upgrade_with_zones_ends_with_one_new_voter_in_each()
    {
        ServerMetadata[] servers = [Of(0, "a"), Of(1, "b"), Of(2, "a"), Of(3, "a", "2.0"), Of(4, "b", "2.0"), Of(5, "b", "2.0")];
        Assert.Empty(Due(servers, Zones, [3, 4]));
        Assert.NotEmpty(Due(servers, Zones, [0, 4]));
        Assert.Equal("zone b has 2 voters", Due(servers, Zones, [3, 4, 5]));
    }

    [Fact]
    public void A_server_is_classified_by_its_custom_version()
    {
        ServerMetadata[] servers = [Of(0, custom: "1.0"), Of(1, version: "0.5", custom: "1.1")];
        AutopilotConfig custom = AutopilotConfig.Default with { EnableCustomUpgrades = true };
        Assert.Empty(Due(servers, custom, [1]));
        Assert.NotEmpty(Due(servers, custom, [0]));
        Assert.NotEmpty(Due(servers, AutopilotConfig.Default, [1]));
    }

    [Fact]
    public void A_dead_server_is_removed_when_it_may_be()
    {
        ServerMetadata[] servers = [Of(0, "a"), Of(1, "b"), Of(2, "c")];
        AutopilotConfig usual = AutopilotConfig.Default;
        Assert.Equal("s2 is dead and may be removed", Due(servers, usual with { MinQuorum = 2 }, [0, 1, 2], 2));
        Assert.Empty(Due(servers, usual with { MinQuorum = 3 }, [0, 1, 2], 2));
        Assert.Empty(Due(servers, usual with { CleanupDeadServers = false }, [0, 1, 2], 2));
        Assert.Empty(Due(servers, usual, [0, 1, 2], 1, 2));
        Assert.Empty(Due(servers[..2], usual, [0, 1], 1));
        Assert.Equal("s2 is unhealthy and still votes", Due(servers, Zones, [0, 1, 2], 2));
        Assert.Empty(Due(servers, Zones, [0, 1], 2));
    }

    [Fact]
    public void A_newer_server_votes_where_no_older_one_can()
    {
        ServerMetadata[] servers = [Of(0, "a"), Of(1, "b"), Of(2, "c"), Of(3, "c", "2.0")];
        Assert.Empty(Due(servers, Zones, [0, 1, 2]));
        Assert.StartsWith("s3 is stable and zone c has no", Due(servers, Zones, [0, 1, 2], 2), StringComparison.Ordinal);
        Assert.StartsWith("s3 is stable and zone b is lost", Due(servers, Zones, [0, 1, 2], 1), StringComparison.Ordinal);
    }

    // Assumes that one server voted before the upgrade, so that the other conditions decide.
    private static string Due(ServerMetadata[] servers, AutopilotConfig config, int[] voters, params int[] dead)
    {
        ModelMember[] members =
        [
            .. servers.Select(server => ModelMember.Of(new($"s{server.Number}"), server, config) with
            {
                IsVoter = voters.Contains(server.Number),
                IsAlive = !dead.Contains(server.Number),
                IsHealthy = !dead.Contains(server.Number),
            }),
        ];
        return ExpectedChange.Find(new ModelCluster(members, members[0].Id, config, new(1, 1, "1.0 2.0")))?.Reason ?? "";
    }

    private static ServerMetadata Of(
        int number, string zone = "", string version = "1.0", string custom = "", bool isReplica = false)
    {
        SortedDictionary<string, string> tags = new(StringComparer.Ordinal);
        Add(ServerTraits.ZoneTag, zone);
        Add(ServerTraits.VersionTag, custom);
        Add(ServerTraits.NonVoterTag, isReplica ? "1" : "");
        return new(number, version, new ReadOnlyDictionary<string, string>(tags));

        void Add(string key, string value)
        {
            if (value.Length > 0)
            {
                tags[key] = value;
            }
        }
    }
}
