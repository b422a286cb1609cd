using System.Collections.ObjectModel;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests which servers vote once the cluster is quiet. Source: docs/AUTOPILOT.md, "The whole policy".</summary>
public sealed class QuietVotesTests
{
    private static readonly AutopilotConfig Zones = AutopilotConfig.Default with { EnableRedundancyZones = true };

    // Goal: with zones enabled, a zone without a voter or with two voters is detected.
    [Fact]
    public void A_zone_without_a_voter_or_with_two_is_detected()
    {
        TrueServer[] servers = [Of(0, "a"), Of(1, "b"), Of(2, "a"), Of(3, "b")];
        Assert.Empty(OneVoterPerZone.WhyNot(View(servers, Zones, [0, 1])));
        Assert.Empty(OneVoterPerZone.WhyNot(View(servers, Zones, [2, 1])));
        Assert.Equal("zone b has 0 voters", OneVoterPerZone.WhyNot(View(servers, Zones, [0])));
        Assert.Equal("zone a has 2 voters", OneVoterPerZone.WhyNot(View(servers, Zones, [0, 1, 2])));
    }

    // Goal: a server without a zone must vote, and while zones are disabled, every server must.
    [Fact]
    public void A_server_without_a_zone_votes()
    {
        TrueServer[] servers = [Of(0, "a"), Of(1, ""), Of(2, "a"), Of(3, "")];
        Assert.Empty(OneVoterPerZone.WhyNot(View(servers, Zones, [0, 1, 3])));
        Assert.Equal(
            "only 1 of the 2 servers without a zone are voters", OneVoterPerZone.WhyNot(View(servers, Zones, [0, 1])));
        Assert.NotEmpty(OneVoterPerZone.WhyNot(View(servers, AutopilotConfig.Default, [0, 1, 3])));
        Assert.Empty(OneVoterPerZone.WhyNot(View(servers, AutopilotConfig.Default, [0, 1, 2, 3])));
    }

    // Goal: a read replica that votes is detected.
    [Fact]
    public void A_replica_that_votes_is_detected()
    {
        TrueServer[] servers = [Of(0), Of(1), Of(2, isReplica: true)];
        Assert.Empty(OneVoterPerZone.WhyNot(View(servers, AutopilotConfig.Default, [0, 1])));
        Assert.Equal(
            "s2 is a read replica and votes", OneVoterPerZone.WhyNot(View(servers, AutopilotConfig.Default, [0, 1, 2])));
    }

    // Goal: an upgrade that stops halfway although there are enough newer servers is detected, unless upgrades are disabled.
    [Fact]
    public void An_upgrade_that_does_not_end_is_detected()
    {
        TrueServer[] servers = [Of(0), Of(1), Of(2, version: "2.0"), Of(3, version: "2.0")];
        Assert.Empty(UpgradeEnds.WhyNot(View(servers, AutopilotConfig.Default, [2, 3])));
        Assert.Empty(OneVoterPerZone.WhyNot(View(servers, AutopilotConfig.Default, [2, 3])));
        Assert.StartsWith(
            "s1 runs 1.0 and still votes",
            UpgradeEnds.WhyNot(View(servers, AutopilotConfig.Default, [1, 2, 3])),
            StringComparison.Ordinal);
        AutopilotConfig off = AutopilotConfig.Default with { DisableUpgradeMigration = true };
        Assert.Empty(UpgradeEnds.WhyNot(View(servers, off, [0, 1, 2, 3])));
        Assert.NotEmpty(OneVoterPerZone.WhyNot(View(servers, off, [2, 3])));
    }

    // Goal: no false alarm if newer servers wait without votes while the old ones vote, because there are too few newer
    // ones, or none in a zone of an older server.
    [Fact]
    public void Too_few_newer_servers_wait()
    {
        TrueServer[] few = [Of(0), Of(1), Of(2, version: "2.0")];
        Assert.Empty(UpgradeEnds.WhyNot(View(few, AutopilotConfig.Default, [0, 1])));
        Assert.Empty(OneVoterPerZone.WhyNot(View(few, AutopilotConfig.Default, [0, 1])));
        Assert.NotEmpty(OneVoterPerZone.WhyNot(View(few, AutopilotConfig.Default, [0])));
        TrueServer[] elsewhere = [Of(0, "a"), Of(1, "b"), Of(2, "a", "2.0"), Of(3, "a", "2.0")];
        Assert.Empty(UpgradeEnds.WhyNot(View(elsewhere, Zones, [0, 1])));
        Assert.Empty(OneVoterPerZone.WhyNot(View(elsewhere, Zones, [0, 1])));
    }

    // Goal: with zones enabled, an upgrade needs one newer server in each zone, not as many as there are old ones. In
    // the end, each zone has one newer voter.
    [Fact]
    public void An_upgrade_with_zones_ends_with_one_new_voter_in_each()
    {
        TrueServer[] servers = [Of(0, "a"), Of(1, "b"), Of(2, "a"), Of(3, "a", "2.0"), Of(4, "b", "2.0"), Of(5, "b", "2.0")];
        Assert.Empty(UpgradeEnds.WhyNot(View(servers, Zones, [3, 4])));
        Assert.Empty(OneVoterPerZone.WhyNot(View(servers, Zones, [3, 4])));
        Assert.NotEmpty(UpgradeEnds.WhyNot(View(servers, Zones, [0, 4])));
        Assert.Equal("zone b has 2 voters", OneVoterPerZone.WhyNot(View(servers, Zones, [3, 4, 5])));
    }

    // Goal: a server's custom version overrides its build version if the settings allow it.
    [Fact]
    public void A_server_is_judged_by_its_custom_version()
    {
        TrueServer[] servers = [Of(0, custom: "1.0"), Of(1, version: "0.5", custom: "1.1")];
        AutopilotConfig custom = AutopilotConfig.Default with { EnableCustomUpgrades = true };
        Assert.Empty(UpgradeEnds.WhyNot(View(servers, custom, [1])));
        Assert.NotEmpty(UpgradeEnds.WhyNot(View(servers, custom, [0])));
        Assert.NotEmpty(UpgradeEnds.WhyNot(View(servers, AutopilotConfig.Default, [1])));
    }

    // Goal: the final state of an upgrade that the leader reports must match the versions that the servers run.
    [Fact]
    public void An_upgrade_that_the_leader_reports_incorrectly_is_detected()
    {
        TrueServer[] servers = [Of(0), Of(1), Of(2, version: "1.10"), Of(3, version: "1.10.0")];
        QuietView done = View(servers, AutopilotConfig.Default, [2, 3]);
        Assert.Empty(UpgradeEnds.WhyNotSaid(done, Said(UpgradeStatus.AwaitServerRemoval, "1.10")));
        Assert.NotEmpty(UpgradeEnds.WhyNotSaid(done, Said(UpgradeStatus.AwaitServerRemoval, "1.9")));
        Assert.NotEmpty(UpgradeEnds.WhyNotSaid(done, Said(UpgradeStatus.Idle, "1.10")));
        Assert.NotEmpty(UpgradeEnds.WhyNotSaid(done, null));
        QuietView waiting = View(servers, AutopilotConfig.Default, [0, 1]);
        Assert.Empty(UpgradeEnds.WhyNotSaid(waiting, Said(UpgradeStatus.AwaitNewVoters, "1.10")));
        Assert.NotEmpty(UpgradeEnds.WhyNotSaid(waiting, Said(UpgradeStatus.AwaitServerRemoval, "1.10")));
        QuietView idle = View(servers[2..], AutopilotConfig.Default, [2, 3]);
        Assert.Empty(UpgradeEnds.WhyNotSaid(idle, Said(UpgradeStatus.Idle, "1.10")));
        Assert.NotEmpty(UpgradeEnds.WhyNotSaid(idle, Said(UpgradeStatus.Demoting, "1.10")));

        static UpgradeInfo Said(UpgradeStatus status, string target) => new() { Status = status, TargetVersion = target };
    }

    // Assumes that one server voted before the upgrade, so that the other conditions decide.
    private static QuietView View(TrueServer[] servers, AutopilotConfig config, int[] voters) => new(
        [.. servers.Select(server => new QuietServer(new($"id{server.Number}"), server))],
        new Configuration(Members(voters, [.. servers.Select(server => server.Number).Except(voters)]).Servers)
        {
            Upgrade = new(1, "2.0"),
        },
        config);

    private static TrueServer Of(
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
