using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests how a recovered server, whose log has the terms 1, 2, 2 and then that of the recovery, meets others.</summary>
public sealed class RecoveryGuardTests
{
    private const ulong Recovered = RecoveryTerms.Gap + 2;

    [Theory]
    [InlineData(0, 0, false)]
    [InlineData(3, 2, false)]
    [InlineData(4, Recovered, false)]
    [InlineData(9, Recovered + 1, false)]
    [InlineData(3, 3, true)]
    [InlineData(4, 2, true)]
    [InlineData(300, 2, true)]
    public void A_server_is_refused_if_the_log_lacks_its_last_committed_entry(ulong index, ulong term, bool isRefused)
    {
        PartsRig rig = new(nonVoters: [], terms: [2, 2, Recovered]);

        AnnouncementOutcome outcome = rig.Hear(From(2, index, term));

        Assert.Equal(isRefused ? AnnouncementOutcome.None : AnnouncementOutcome.FromNonMember, outcome);
        Assert.Equal(isRefused, rig.Sent.Exists(static sent => sent.Message.Body is Announcement
        {
            RejectionReason: ReasonCode.StateDiffers, ReplacedCommit.Value: 0,
        }));
    }

    [Fact]
    public void A_server_that_is_ahead_is_not_refused_without_a_recovery()
    {
        PartsRig rig = new(nonVoters: [], terms: [2, 2]);

        Assert.Equal(AnnouncementOutcome.FromNonMember, rig.Hear(From(2, 300, 2)));
    }

    // The member has committed five entries. Any other index is from an announcement that it has outdated.
    [Theory]
    [InlineData(5, true)]
    [InlineData(4, false)]
    public void A_member_is_told_to_stop_even_without_a_leader(ulong announced, bool stops)
    {
        PartsRig rig = new(nonVoters: [2], terms: [2, 2, Recovered]);
        PartsRig member = new(nonVoters: [], terms: [2, 2, 2]);
        member.Elect();
        member.Events.Clear();

        rig.Hear(From(2, announced, 3));
        Envelope response = Assert.Single(rig.Sent);
        member.Hear(response);

        Assert.Equal(new DiskId(0, 2), response.ToDisk);
        Assert.Equal(stops, member.Self.IsFailed);
        Assert.Equal(
            stops, member.Events.Exists(static one => one.Text.Contains("that the others lack", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(3, true)]
    [InlineData(Recovered - 1, false)]
    public void A_leader_from_before_the_recovery_is_reported_as_a_second_cluster(ulong term, bool isReported)
    {
        PartsRig rig = new(nonVoters: [], terms: [2, 2, Recovered]);

        rig.Discovery.Recovery.ReportIfLostLeader(
            PartsRig.From(2, PartsRig.Cluster) with { Message = ServerMessage.Of(Raft.SingleServer.Heartbeat(2, term)) });

        Assert.Equal(isReported, HasReason(rig, MembershipReasonKind.Split));
    }

    // A server without a leader may be a survivor that has yet to receive the recovery.
    [Theory]
    [InlineData(Recovered, true, true)]
    [InlineData(Recovered, false, false)]
    [InlineData(9, true, false)]
    public void A_cluster_reports_a_recovered_server_that_inquires(ulong term, bool hasLeader, bool isReported)
    {
        PartsRig rig = new(nonVoters: [], terms: [2, 2]);
        if (hasLeader)
        {
            rig.Elect();
        }

        Envelope envelope = From(2, 4, term);
        Announcement inquiry = (Announcement)envelope.Message.Body! with { InquiringCluster = PartsRig.Cluster };
        rig.Hear(envelope with { Cluster = default, Message = ServerMessage.Of(inquiry) });

        Assert.Equal(isReported, HasReason(rig, MembershipReasonKind.Split));
    }

    [Fact]
    public void A_recovered_server_that_leads_is_not_removed_by_its_former_cluster()
    {
        PartsRig rig = new(nonVoters: [], terms: [2, 2, Recovered]);
        rig.Discovery.Reasons.Record(MembershipReasonKind.Removed, new("a2"), ReasonCode.NotListed, "it is not admitted");
        Assert.True(HasReason(rig, MembershipReasonKind.Removed));

        rig.Elect();

        Assert.False(HasReason(rig, MembershipReasonKind.Removed));
    }

    [Theory]
    [InlineData(new int[0], Recovered, false)]
    [InlineData(new int[0], 3, true)]
    [InlineData(new[] { 2 }, Recovered, true)]
    public void Only_a_server_that_is_alone_in_a_recovered_log_does_not_announce_itself(
        int[] nonVoters, ulong lastTerm, bool announces)
    {
        PartsRig rig = new(nonVoters, terms: [2, 2, lastTerm]);

        rig.Discovery.Tick(rig.Now);

        Assert.Equal(announces, rig.Sent.Count > 0);
    }

    // A refusal would be an announcement, on which the former leader admits the copy.
    [Fact]
    public void A_copy_ignores_the_response_to_an_inquiry_from_before_its_restart()
    {
        PartsRig rig = new(nonVoters: [], terms: [2, 2, Recovered]);
        Envelope envelope = From(2, 300, 2);
        Announcement response = (Announcement)envelope.Message.Body! with { AskedAt = envelope.FromAddress };

        rig.Hear(envelope with { Message = ServerMessage.Of(response) });

        Assert.Empty(rig.Sent);
    }

    private static bool HasReason(PartsRig rig, MembershipReasonKind kind) =>
        rig.Discovery.Reasons.List(rig.Now).Any(reason => reason.Kind == kind);

    private static Envelope From(int server, ulong committedIndex, ulong committedTerm)
    {
        Envelope envelope = PartsRig.From(server, PartsRig.Cluster);
        Announcement announcement = (Announcement)envelope.Message.Body! with
        {
            Committed = new(new(committedIndex), new(committedTerm)),
        };
        return envelope with { Message = ServerMessage.Of(announcement) };
    }
}
