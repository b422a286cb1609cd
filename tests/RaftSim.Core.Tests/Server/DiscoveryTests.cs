using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests how a server looks for its cluster, and what it makes of the announcements of others.</summary>
public sealed class DiscoveryTests
{
    [Fact]
    public void An_empty_server_announces_itself_to_all_initial_peers()
    {
        PartsRig rig = new();

        Assert.False(rig.Discovery.Tick(rig.Now));

        Assert.Equal(["a2", "a3"], rig.Sent.Select(static sent => sent.ToAddress.Value));
        AssertEach(rig.Sent, static sent => Assert.True(sent.Message.Body is Announcement { WantsAnswer: true, IsEmpty: true }));
        Assert.Equal(rig.Now + rig.Self.Options.AnnounceInterval, rig.Discovery.NextDeadline);
    }

    [Fact]
    public void Announcements_are_sorted_by_their_sender()
    {
        PartsRig rig = new(nonVoters: [2]);

        Assert.Equal(AnnouncementOutcome.FromMember, rig.Hear(PartsRig.From(2, PartsRig.Cluster)));
        Assert.Equal(AnnouncementOutcome.FromNonMember, rig.Hear(PartsRig.From(2, PartsRig.Cluster, address: "a9")));
        Assert.Equal(AnnouncementOutcome.FromNonMember, rig.Hear(PartsRig.From(3)));
        Assert.Equal(AnnouncementOutcome.None, rig.Hear(PartsRig.From(3, new ClusterId(8, 8))));
        Assert.Equal(ReasonCode.OtherCluster, Assert.Single(rig.Events).Code.Reason);
    }

    // A cluster that writes to the former server at this address is joined, but only while it keeps writing.
    [Fact]
    public void An_empty_server_asks_its_former_cluster_until_that_falls_silent()
    {
        PartsRig rig = new();

        rig.Discovery.Misrouted.Handle(PartsRig.From(9, PartsRig.Cluster) with { To = new("former") }, rig.Now);
        rig.Discovery.Tick(rig.Now);

        Assert.False(rig.Discovery.Joining.CanBootstrap);
        Assert.Contains(rig.Sent, static sent => sent is
        {
            ToAddress.Value: "a9", Message.Body: Announcement { Intent: JoinIntent.Asks },
        });

        for (MonoTime end = rig.Now + (rig.Self.Options.FailureTimeout * 3); rig.Now < end;)
        {
            rig.Sent.Clear();
            rig.Now += rig.Self.Options.AnnounceInterval;
            rig.Discovery.Tick(rig.Now);
        }

        Assert.True(rig.Discovery.Joining.CanBootstrap);
        Assert.Equal(["a2", "a3"], rig.Sent.Select(static sent => sent.ToAddress.Value));
    }
}
