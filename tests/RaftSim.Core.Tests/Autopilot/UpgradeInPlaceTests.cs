using RaftSim.Autopilot;

namespace RaftSim.Tests.Autopilot;

/// <summary>
/// An upgrade replaces as many voters as there were when it began, and demotes none of them before that.
/// </summary>
public sealed class UpgradeInPlaceTests
{
    // A healthy old server keeps its vote while another one reboots for its upgrade and is removed because of
    // that. It keeps the vote until as many newer servers vote as there were voters, and the returning server becomes a
    // voter again.
    [Fact]
    public void An_old_server_keeps_its_vote_until_all_former_voters_are_replaced()
    {
        PolicyModel model = PolicyModel.Of("s1 leader 1.1.0; s3 voter 1.0.0");
        model.Upgrade = new(3, "1.1.0");
        Assert.Empty(model.Settle().Done);
        Assert.Contains("did not demote s3: servers that run 1.1.0 have replaced 1 of 3 voters", model.Refused);
        Assert.Equal(UpgradeStatus.AwaitNewVoters, model.State.Upgrade!.Status);

        model.Add("s2 nonvoter 1.1.0");
        Assert.Equal(["promote s2"], model.Settle().Done);
        Assert.Equal(1, model.State.FailureTolerance);

        model.Add("s4 nonvoter 1.1.0");
        Assert.Equal(["promote s2", "promote s4", "demote s3"], model.Settle().Done);
    }

    // The same holds while zones are switched on but no server has one.
    [Fact]
    public void Servers_without_a_zone_are_replaced_as_without_zones()
    {
        PolicyModel model = PolicyModel.Of("s1 leader 1.1.0; s2 nonvoter 1.1.0; s3 voter 1.0.0");
        model.Config = model.Config with { EnableRedundancyZones = true };
        model.Upgrade = new(3, "1.1.0");
        Assert.Equal(["s1", "s2", "s3"], model.Settle().Voters);
    }

    [Theory]
    [InlineData("a2 nonvoter zone=a 1.1.0", "a1 a2 b1")]
    [InlineData("a2 nonvoter zone=a 1.1.0; b2 nonvoter zone=b 1.1.0", "a1 a2 b1")]
    public void A_newer_server_replaces_a_lost_zone(string newer, string expected)
    {
        PolicyModel model = PolicyModel.Of($"a1 leader zone=a; b1 voter zone=b; c1 voter zone=c; {newer}");
        model.Kill("c1");
        Assert.Equal(expected.Split(' '), model.Settle(prunes: true).Voters.Order());
    }

    [Fact]
    public void A_dead_voter_that_is_kept_is_replaced()
    {
        PolicyModel model = PolicyModel.Of(
            "n1 leader 1.1.0; n2 voter 1.1.0; n3 voter 1.1.0; s1 nonvoter; s2 nonvoter; s3 nonvoter");
        model.Config = model.Config with { MinQuorum = 3 };
        model.Upgrade = new(3, "1.1.0");
        model.Kill("n3");
        Assert.Equal(["n1", "n2", "s1", "s2", "s3"], model.Settle(prunes: true).Voters);
    }

    [Fact]
    public void Leadership_stays_until_all_former_voters_are_replaced()
    {
        PolicyModel model = PolicyModel.Of("s1 voter 1.1.0; s3 leader 1.0.0");
        model.Upgrade = new(3, "1.1.0");
        Assert.Empty(model.Settle().Done);
    }

    [Fact]
    public void The_next_upgrade_replaces_the_current_voters()
    {
        PolicyModel model = PolicyModel.Of(
            "s1 leader 1.1.0; s2 voter 1.1.0; s3 voter 1.1.0; s4 nonvoter 1.2.0; s5 nonvoter 1.2.0; s6 nonvoter 1.2.0");
        model.Upgrade = new(2, "1.1.0");
        Assert.Equal(["s4", "s5", "s6"], model.Settle().Voters);
    }

    // An upgrade that begins after the whole cluster has returned to older versions also replaces the voters that there
    // are. While the version of a voter is not known, the target of the recorded upgrade may still be there.
    [Theory]
    [InlineData("s6", "s1 s2 s3 s4 s5")]
    [InlineData("s5", "s1 s2 s3 s5")]
    public void An_upgrade_after_a_downgrade_replaces_the_current_voters(string unknown, string expected)
    {
        PolicyModel model = PolicyModel.Of(
            "s1 leader 1.1.0; s2 voter 1.1.0; s3 voter 1.1.0; s4 voter 1.0.0; s5 voter 1.0.0; s6 nonvoter replica 1.0.0");
        model[unknown].Version = "";
        model.Upgrade = new(3, "1.8.0");
        Assert.Equal(expected.Split(' '), model.Settle().Voters);
    }

    // Voters that were removed during one upgrade, because they rebooted for too long, still count as missing in
    // the next one. Otherwise, with two of five servers away, it would demote one of the other three.
    [Fact]
    public void Voters_that_one_upgrade_lost_are_missing_in_the_next()
    {
        PolicyModel model = PolicyModel.Of("s1 leader 1.2.0; s2 voter 1.2.0; s3 voter 1.1.0; s4 nonvoter 1.2.0");
        model.Upgrade = new(5, "1.1.0");
        Assert.Equal(["s1", "s2", "s3", "s4"], model.Settle().Voters);
        Assert.Contains("did not demote s3: servers that run 1.2.0 have replaced 3 of 5 voters", model.Refused);
    }

    [Fact]
    public void An_upgrade_leaves_as_many_voters_as_min_quorum_asks_for()
    {
        PolicyModel model = PolicyModel.Of("s1 leader 1.0.0; s2 voter 1.0.0; s3 nonvoter 1.1.0; s4 nonvoter 1.1.0");
        model.Config = model.Config with { MinQuorum = 3 };
        model.Settle();
        Assert.Equal(3, model.Voters.Count());
        Assert.Equal(UpgradeStatus.Demoting, model.State.Upgrade!.Status);
    }
}
