using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>A request of a new level is neither sent to a leader that lacks it, nor proposed beside such a member.</summary>
public sealed class LevelTests
{
    private const int Newest = ClusterCommand.CurrentLevel;
    private const string Refusal = "s2 runs version 1.0.0, which cannot do this: upgrade it first";

    private readonly PartsRig _rig = new(nonVoters: [2]);
    private readonly PendingRequest _pending = new(default, new NewRequest()) { RequestId = 1 };

    [Fact]
    public void A_leader_holds_a_request_until_every_member_has_announced_its_level()
    {
        Assert.True(_rig.Compatibility.RefuseOrHoldIfUnsupported(_pending));
        Assert.Equal("the version of s2 is not known: start it or remove it first", _pending.BlockedReason);

        Announce(Newest);

        Assert.False(_rig.Compatibility.RefuseOrHoldIfUnsupported(_pending));
        Assert.Null(_pending.BlockedReason);
        Assert.Empty(_rig.Replies);
    }

    [Fact]
    public void A_leader_refuses_a_request_that_a_member_lacks()
    {
        Announce(Newest - 1);
        Assert.True(_rig.Requests.TryAdd(_pending));

        Assert.True(_rig.Compatibility.RefuseOrHoldIfUnsupported(_pending));
        Assert.Equal(new ErrorReply(ServerErrorKind.Refused, Refusal) { AwaitsUpgrade = true }, Assert.Single(_rig.Replies));
    }

    [Fact]
    public void A_member_that_was_not_heard_has_only_the_oldest_level()
    {
        Assert.True(_rig.Compatibility.IsSupportedByAll(ClusterCommand.OldestLevel));
        Assert.False(_rig.Compatibility.IsSupportedByAll(ClusterCommand.OldestLevel + 1));
    }

    [Theory]
    [InlineData(Newest - 1, Refusal)]
    [InlineData(Newest, null)]
    public void A_follower_forwards_a_request_only_to_a_leader_that_is_known_to_support_it(int level, string? refusal)
    {
        RaftMessage heartbeat = new() { Kind = RaftMessageKind.Heartbeat, From = new("s2"), To = new("s1"), Term = new(2) };
        _rig.Self.Raft.Receive(heartbeat, _rig.Now);
        Assert.True(_rig.Compatibility.IsWaitingForLeader(_pending.Request));
        Assert.False(_rig.Compatibility.IsWaitingForLeader(new WriteRecordsRequest([])));

        Announce(level);

        Assert.False(_rig.Compatibility.IsWaitingForLeader(_pending.Request));
        Assert.Equal(refusal, _rig.Compatibility.CheckLeaderSupport(_pending.Request)?.Text);
    }

    private void Announce(int level)
    {
        Envelope sent = PartsRig.From(2, PartsRig.Cluster);
        _rig.Hear(sent with { Message = ServerMessage.Of((Announcement)sent.Message.Body! with { CommandLevel = level }) });
    }

    private sealed record NewRequest : ServerRequest
    {
        public override bool IsWrite => true;

        internal override int Level => Newest;
    }
}
