using RaftSim.Autopilot;

namespace RaftSim.Tests.Autopilot;

/// <summary>
/// Scenarios for the whole policy: which servers gain or lose a vote, which one leads, and in which order.
/// </summary>
public sealed class AutopilotPromoterTests
{
    private const string SixInThreeZones =
        "s1 leader zone=a; s2 voter zone=b; s3 voter zone=c; s4 nonvoter zone=a; s5 nonvoter zone=b; s6 nonvoter zone=c";

    [Fact]
    public void Without_tags_every_stable_server_votes()
    {
        PolicyModel model = PolicyModel.Of("s1 leader; s2 voter; s3 voter; s4 nonvoter; s5 nonvoter").Settle();
        Assert.Equal(["promote s4", "promote s5"], model.Done);
        Assert.Equal((UpgradeStatus.Idle, 2, 2),
            (model.State.Upgrade!.Status, model.State.FailureTolerance, model.State.OptimisticFailureTolerance));
        AssertEach(model.State.Servers, server => Assert.Equal(NodeType.Voter, server.Server.NodeType));
    }

    [Fact]
    public void A_read_replica_never_votes()
    {
        PolicyModel model = PolicyModel.Of("s1 leader; s2 voter; s3 nonvoter replica; s4 nonvoter").Settle();
        Assert.Equal(["promote s4"], model.Done);
        Assert.Equal([new ServerId("s3")], model.State.ReadReplicas);
        Assert.Equal(NodeType.ReadReplica, model.State.Find(new("s3"))!.Server.NodeType);
        model.Kill("s3");
        Assert.False(model.State.Healthy);
    }

    [Fact]
    public void A_leader_that_is_a_read_replica_hands_over_and_loses_its_vote()
    {
        PolicyModel model = PolicyModel.Of("s1 leader replica; s2 voter; s3 voter; s4 voter").Settle();
        Assert.Equal(["transfer to s2", "demote s1"], model.Done);
    }

    [Fact]
    public void One_server_of_each_zone_votes()
    {
        PolicyModel model = PolicyModel.Of(
            "s1 voter zone=a; s2 leader zone=a; s3 voter zone=b; s4 voter zone=b; s5 voter zone=c; s6 nonvoter zone=c").Settle();
        Assert.Equal(["demote s1", "demote s4"], model.Done.Order(StringComparer.Ordinal));
        Assert.Equal(["s2", "s3", "s5"], model.Voters);
        Assert.Equal((1, 4), (model.State.FailureTolerance, model.State.OptimisticFailureTolerance));
        Assert.Equal(
            [NodeType.ZoneStandby, NodeType.ZoneVoter, NodeType.ZoneVoter, NodeType.ZoneStandby],
            model.State.Servers.Take(4).Select(server => server.Server.NodeType));
        RedundancyZone zone = model.State.RedundancyZones[0];
        Assert.Equal(("a", 1), (zone.Name, zone.FailureTolerance));
        Assert.Equal([new ServerId("s2"), new ServerId("s1")], zone.Servers);
        Assert.Equal([new ServerId("s2")], zone.Voters);
    }

    [Fact]
    public void A_standby_takes_the_place_of_a_voter_that_failed()
    {
        PolicyModel model = PolicyModel.Of(SixInThreeZones);
        model.Kill("s3");
        model.Settle();
        Assert.Equal(["demote s3", "promote s6"], model.Done);
        Assert.Equal(1, model.State.FailureTolerance);
    }

    // If a zone loses its newer servers and only an older one is left, the server that substitutes for the zone
    // keeps its vote until the older one votes.
    [Fact]
    public void A_substitute_voter_stays_until_a_server_of_an_older_version_votes_for_the_zone()
    {
        PolicyModel model = PolicyModel.Of(
            "s1 leader zone=a 2.0.0; s2 voter zone=b 2.0.0; s3 voter zone=a 2.0.0; s4 nonvoter zone=c").Settle();
        Assert.Equal(["promote s4", "demote s3"], model.Done);
        AssertEach(model.Tolerances, tolerance => Assert.Equal(1, tolerance));
    }

    [Fact]
    public void An_extra_voter_replaces_a_lost_zone()
    {
        PolicyModel model = PolicyModel.Of(SixInThreeZones);
        model.Kill("s3", "s6");
        model.Settle(prunes: true);
        Assert.Equal(["s1", "s2", "s4"], model.Voters);
        Assert.Equal(1, model.State.FailureTolerance);
        Assert.Equal(NodeType.ZoneExtraVoter, model.State.Find(new("s4"))!.Server.NodeType);
        Assert.Equal(3, model.State.RedundancyZones.Count);

        model.Config = model.Config with { ServerStabilizationTime = Duration.Seconds(25) };
        model.Add("s7 nonvoter zone=c");
        model.Done.Clear();
        model.Settle(prunes: true);
        Assert.Equal(["s1", "s2", "s7"], model.Voters);
        Assert.True(
            model.Done.IndexOf("promote s7") < model.Done.IndexOf("demote s4"), "who stands in goes when it is needed no more");
    }

    [Fact]
    public void Dead_voters_of_lost_zones_count_for_MinQuorum()
    {
        PolicyModel model = PolicyModel.Of("s1 leader zone=a; s2 voter zone=b; s3 voter zone=c dead");
        model.Config = model.Config with { MinQuorum = 3 };
        Assert.Empty(model.Settle(prunes: true).Done);
        Assert.Contains("did not demote s3: there would be fewer voters than MinQuorum 3", model.Refused);
        model.Config = model.Config with { MinQuorum = 2 };
        Assert.Equal(["demote s3"], model.Settle(prunes: true).Done);
    }

    [Fact]
    public void A_zone_that_is_only_just_joining_is_not_lost()
    {
        PolicyModel model = PolicyModel.Of(
            "s1 leader zone=a; s2 nonvoter zone=a; s3 voter zone=b; s4 voter zone=c; s5 nonvoter zone=d silent");
        Assert.Empty(model.Settle().Done);
    }

    [Fact]
    public void A_server_without_a_zone_votes_independently_of_zones()
    {
        PolicyModel model = PolicyModel.Of("s1 leader zone=a; s2 voter zone=b; s3 nonvoter; s4 nonvoter").Settle();
        Assert.Equal(["promote s3", "promote s4"], model.Done);
        Assert.Equal(["a", "b"], model.State.RedundancyZones.Select(zone => zone.Name));
    }

    // An upgrade waits for as many new servers as there are old voters, then runs its steps: promote, demote,
    // transfer leadership, demote. See docs/reference/AUTOPILOT.md.
    [Fact]
    public void An_upgrade_goes_through_its_steps()
    {
        PolicyModel model = PolicyModel.Of("s1 leader; s2 voter; s3 voter; n1 nonvoter 1.1.0; n2 nonvoter 1.1.0").Settle();
        Assert.Empty(model.Done);
        Assert.Equal(UpgradeStatus.AwaitNewVoters, model.State.Upgrade!.Status);
        Assert.Contains(
            "did not promote n1: it runs 1.1.0, and only 2 of the 3 servers needed to replace the other versions are ready",
            model.Refused);

        model.Add("n3 nonvoter 1.1.0");
        Assert.Equal(UpgradeStatus.Promoting, model.State.Upgrade!.Status);
        model.Settle();
        Assert.Equal(
            ["promote n1", "promote n2", "promote n3", "demote s2", "demote s3", "transfer to n1", "demote s1"], model.Done);
        UpgradeInfo upgrade = model.State.Upgrade!;
        Assert.Equal((UpgradeStatus.AwaitServerRemoval, "1.1.0"), (upgrade.Status, upgrade.TargetVersion));
        Assert.Equal(3, upgrade.Target.Voters.Count);
        Assert.Equal(3, upgrade.Other.NonVoters.Count);
    }

    [Fact]
    public void With_upgrades_disabled_every_server_is_promoted()
    {
        PolicyModel model = PolicyModel.Of("s1 leader; s2 voter; s3 voter; n1 nonvoter 1.1.0");
        model.Config = model.Config with { DisableUpgradeMigration = true };
        Assert.Equal(["promote n1"], model.Settle().Done);
        Assert.Equal(UpgradeStatus.Disabled, model.State.Upgrade!.Status);
    }

    // An old server that joins while an upgrade waits is promoted as usual, because the old servers still form
    // the cluster.
    [Fact]
    public void An_old_server_that_joins_while_an_upgrade_waits_is_promoted()
    {
        PolicyModel model = PolicyModel.Of("s1 leader; s2 voter; s3 nonvoter; n1 nonvoter 1.1.0");
        Assert.Equal(["promote s3"], model.Settle().Done);
    }

    // Old voters wait for a new server that will soon be stable. If they went first, the cluster would tolerate fewer failures
    // in between than before and after.
    [Fact]
    public void Old_voters_stay_until_a_healthy_new_server_is_stable()
    {
        PolicyModel model = PolicyModel.Of("s1 leader zone=a; n1 voter zone=a 1.1.0; n2 voter zone=b 1.1.0");
        model.Config = model.Config with { ServerStabilizationTime = Duration.Seconds(30) };
        model.Add("n3 nonvoter zone=c 1.1.0");
        Assert.Equal(["transfer to n1", "promote n3", "demote s1"], model.Settle().Done);
        Assert.Contains("did not demote s1: n3 must become stable and be promoted first", model.Refused);
        AssertEach(model.Tolerances, tolerance => Assert.Equal(1, tolerance));
    }

    // Within zones, too, no server loses its vote while another is about to get one.
    [Fact]
    public void A_surplus_voter_of_a_zone_stays_until_a_healthy_server_is_stable()
    {
        PolicyModel model = PolicyModel.Of("s1 leader zone=a; s2 voter zone=b; s3 voter zone=c; s4 voter");
        model.Config = model.Config with { ServerStabilizationTime = Duration.Seconds(30) };
        model.Settle();
        model.Add("s5 voter zone=a");
        model.Add("s6 nonvoter");
        Assert.Equal(["promote s6", "demote s5"], model.Settle().Done);
        Assert.Contains("did not demote s5: s6 must become stable and be promoted first", model.Refused);
        AssertEach(model.Tolerances, tolerance => Assert.Equal(2, tolerance));
    }

    // The same holds if the new server is to substitute for a lost zone, because its own zone already has a
    // voter.
    [Fact]
    public void A_voting_replica_stays_until_the_substitute_for_a_lost_zone_is_stable()
    {
        PolicyModel model = PolicyModel.Of("s1 leader zone=a; s2 voter; r3 voter zone=b replica; s4 nonvoter zone=b dead");
        model.Config = model.Config with { ServerStabilizationTime = Duration.Seconds(30) };
        model.Add("s5 nonvoter zone=a");
        Assert.Equal(["promote s5", "demote r3"], model.Settle().Done);
        Assert.Contains("did not demote r3: s5 must become stable and be promoted first", model.Refused);
        AssertEach(model.Tolerances, tolerance => Assert.Equal(1, tolerance));
    }

    [Fact]
    public void An_upgrade_pauses_when_its_new_servers_die()
    {
        PolicyModel model = PolicyModel.Of(
            "s1 leader; s2 voter; s3 voter; n1 voter 1.1.0; n2 voter 1.1.0 dead; n3 voter 1.1.0 dead");
        Assert.Empty(model.Settle().Done);
        model["n2"].IsAlive = true;
        Assert.Contains("demote s1", model.Settle().Done);
    }

    [Fact]
    public void Custom_versions_are_used_when_they_are_enabled()
    {
        PolicyModel model = PolicyModel.Of(
            "s1 leader custom=1; s2 voter custom=1; n1 nonvoter custom=2; n2 nonvoter custom=two 0.9.0");
        Assert.Equal(["promote n1"], model.Settle().Done);
        Assert.Equal("1.0.0", model.State.Upgrade!.TargetVersion);

        model.Config = model.Config with { EnableCustomUpgrades = true };
        Assert.Equal("2", model.State.Upgrade!.TargetVersion);
        model.Add("n3 nonvoter custom=2.0.0");
        Assert.Contains("transfer to n1", model.Settle().Done);
    }

    // A new leader does not treat a server whose metadata it has not received yet as an old one, nor as one
    // without tags.
    [Fact]
    public void A_server_with_unknown_tags_is_left_unchanged()
    {
        PolicyModel model = PolicyModel.Of(
            "s1 leader zone=a; s2 voter unheard; s3 voter zone=c; s4 nonvoter unheard; s5 nonvoter zone=b unheard");
        Assert.Empty(model.Settle().Done);
        Assert.Equal(UpgradeStatus.Idle, model.State.Upgrade!.Status);
        model["s4"].LacksMetadata = false;
        Assert.Equal(["promote s4"], model.Settle().Done);
    }

    // Leadership does not move to a server of unknown version either, because it may be as old as the leader's.
    [Fact]
    public void Leadership_does_not_move_to_a_server_of_unknown_version()
    {
        PolicyModel model = PolicyModel.Of("s1 leader; m2 voter unheard; n1 voter 1.1.0; n2 voter 1.1.0");
        Assert.Equal(UpgradeStatus.LeaderTransfer, model.State.Upgrade!.Status);
        Assert.Equal(["transfer to n1", "demote s1"], model.Settle().Done);
    }

    // The policy follows the scenario drawn in docs/reference/AUTOPILOT.md: the voter of a zone dies, then the whole zone,
    // then the zone gets a new server.
    [Fact]
    public void A_zone_is_lost_and_comes_back()
    {
        PolicyModel model = PolicyModel.Of(
            "a1 leader zone=a; a2 nonvoter zone=a; b1 voter zone=b; b2 nonvoter zone=b; c1 voter zone=c; c2 nonvoter zone=c");
        model.Kill("c1");
        Assert.Equal(["demote c1", "promote c2", "remove c1"], model.Settle(prunes: true).Done);
        model.Kill("c2");
        model.Done.Clear();
        Assert.Equal(["demote c2", "promote a2"], model.Settle(prunes: true).Done);
        Assert.Contains("kept c2: it is the last server of zone c, and removing it would drop the zone", model.Refused);
        model.Done.Clear();
        model.Config = model.Config with { ServerStabilizationTime = Duration.Seconds(15) };
        model.Add("c3 nonvoter zone=c");
        Assert.Equal(["remove c2", "promote c3", "demote a2"], model.Settle(prunes: true).Done);
    }

    // A zone that loses its newer servers during or after an upgrade is represented by an older one, and the
    // upgrade continues once the zone has a newer one again.
    [Theory]
    [InlineData("a2 leader zone=a 2.0.0; a1 nonvoter zone=a")]
    [InlineData("a1 leader zone=a; a2 voter zone=a 2.0.0")]
    public void A_zone_without_newer_servers_is_served_by_an_older_one(string cluster)
    {
        PolicyModel model = PolicyModel.Of($"{cluster}; b2 voter zone=b 2.0.0; c2 voter zone=c 2.0.0 dead; b1 nonvoter zone=b");
        model.Add("c1 nonvoter zone=c");
        model.Settle(prunes: true);
        Assert.Contains("c1", model.Voters);
        Assert.Equal((1, UpgradeStatus.AwaitNewVoters), (model.State.FailureTolerance, model.State.Upgrade!.Status));
        model.Add("c3 nonvoter zone=c 2.0.0");
        model.Settle(prunes: true);
        Assert.Equal(["a2", "b2", "c3"], model.Voters.Order(StringComparer.Ordinal));
        Assert.Equal(1, model.State.FailureTolerance);
    }

    [Fact]
    public void An_upgrade_awaits_servers_while_new_ones_are_dead()
    {
        PolicyModel model = PolicyModel.Of(
            "n1 leader 2.0.0; n2 voter 2.0.0; n3 voter 2.0.0; s1 nonvoter; s2 nonvoter; s3 nonvoter").Settle();
        Assert.Equal(UpgradeStatus.AwaitServerRemoval, model.State.Upgrade!.Status);
        model.Kill("n3");
        Assert.Equal(UpgradeStatus.AwaitNewServers, model.State.Upgrade!.Status);
    }

    [Theory]
    [InlineData("c2 nonvoter zone=c 2.0.0")]
    [InlineData("c1 nonvoter zone=c dead; c2 nonvoter zone=c 2.0.0")]
    public void A_newer_server_votes_early_for_a_zone_without_others(string zone)
    {
        PolicyModel model = PolicyModel.Of($"a1 leader zone=a; a2 voter zone=a; b1 voter zone=b; {zone}");
        model.Settle(prunes: true);
        Assert.Equal(["a1", "b1", "c2"], model.Voters);
        Assert.Equal((1, UpgradeStatus.AwaitNewVoters), (model.State.FailureTolerance, model.State.Upgrade!.Status));
    }

    [Fact]
    public void A_blocked_upgrade_reports_why()
    {
        PolicyModel model = PolicyModel.Of(
            "s1 leader; s2 voter; s3 voter; n1 voter 1.1.0; n2 voter 1.1.0 dead; n3 voter 1.1.0 dead").Settle();
        Assert.Equal(
            ["did not demote s2: the voters that run 1.1.0 have no healthy majority",
                "did not demote s3: the voters that run 1.1.0 have no healthy majority"],
            model.Refused);
    }

    [Fact]
    public void A_new_server_that_is_never_stable_does_not_block_an_upgrade_forever()
    {
        PolicyModel model = PolicyModel.Of("s1 leader; n1 voter 2.0.0; n2 voter 2.0.0; n3 voter 2.0.0");
        model.Config = model.Config with { ServerStabilizationTime = Duration.Seconds(300) };
        model.Add("n4 nonvoter 2.0.0");
        Assert.Equal(["transfer to n1", "demote s1"], model.Settle().Done.Take(2));
    }

    [Fact]
    public void A_dead_voter_that_MinQuorum_keeps_does_not_block_an_upgrade()
    {
        PolicyModel model = PolicyModel.Of("s1 leader; s2 voter dead; n1 voter 2.0.0; n2 voter 2.0.0; n3 voter 2.0.0");
        model.Config = model.Config with { MinQuorum = 5, CleanupDeadServers = false };
        Assert.Equal("transfer to n1", model.Settle().Done[0]);
    }

    [Fact]
    public void An_upgrade_with_zones_waits_for_every_zone()
    {
        PolicyModel model = PolicyModel.Of(
            "s1 leader zone=a; s2 voter zone=b; s3 voter zone=c; n1 nonvoter 2.0.0 zone=a; n2 nonvoter 2.0.0 zone=b; "
            + "n3 nonvoter 2.0.0 zone=b");
        Assert.Empty(model.Settle().Done);
        Assert.Contains(
            "did not promote n1: it runs 2.0.0, and zone c has no server of that version to replace s3", model.Refused);
        model.Add("n4 nonvoter 2.0.0 zone=c");
        model.Settle();
        Assert.Equal(["n1", "n2", "n4"], model.Voters);
        Assert.Equal(UpgradeStatus.AwaitServerRemoval, model.State.Upgrade!.Status);
        Assert.Equal(["a", "b", "c"], model.State.Upgrade.Zones.Select(zone => zone.Name));
    }

    [Fact]
    public void Newer_servers_with_zones_replace_older_ones_without()
    {
        PolicyModel model = PolicyModel.Of(
            "s1 leader; s2 voter; s3 voter; n1 nonvoter 2.0.0 zone=a; n2 nonvoter 2.0.0 zone=b; n3 nonvoter 2.0.0 zone=c");
        Assert.Equal(["n1", "n2", "n3"], model.Settle().Voters);
    }

    // The published examples hold (Vault: 0 + 2 + 1 = 3; Consul: 1 + 1 + 1 + 1 = 4).
    [Theory]
    [InlineData("s1 leader zone=a; s2 nonvoter zone=a; s3 nonvoter zone=a; s4 voter zone=b; s5 nonvoter zone=b", 0, 3)]
    [InlineData(SixInThreeZones, 1, 4)]
    [InlineData("s1 leader zone=a; s2 voter zone=b; s3 nonvoter zone=c dead; s4 voter zone=a", 1, 1)]
    [InlineData("s1 leader zone=a; s2 voter zone=b; s3 nonvoter zone=c dead; s4 voter zone=a; s5 nonvoter zone=a", 1, 2)]
    public void Optimistic_failure_tolerance_adds_what_zones_can_lose(string cluster, int tolerance, int optimistic)
    {
        AutopilotState state = PolicyModel.Of(cluster).State;
        Assert.Equal((tolerance, optimistic), (state.FailureTolerance, state.OptimisticFailureTolerance));
    }
}
