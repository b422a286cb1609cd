using RaftSim.Core.Tests.Raft;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests which forwarded reads confirm the leader. Source: docs/internals/RAFT.md, Linearizable reads.</summary>
public sealed class ReadsTests
{
    // A copy of a voter, or a voter with a new disk, does not know how that voter has voted. Its request needs a read round.
    [Theory]
    [InlineData("voter", 1)]
    [InlineData("copy", 0)]
    [InlineData("new disk", 0)]
    public void Only_the_configured_voter_confirms_a_read_by_its_request(string sender, int confirmed)
    {
        TestServer leader = SingleServer.Leader();
        leader.Step(SingleServer.AppendReply(2, 2, 2));
        ConfiguredServer own = TestCluster.Configured(1);
        ConfiguredServer voter = TestCluster.Configured(2);
        ServerOptions options = new() { Name = "s1", Address = own.Address, WallClockOrigin = default, Peers = [] };
        ThisServer self = new(options, engine: null, leader.Now);
        MemberDirectory members = new(self, new Reporter(self, new PartsRig()), 0);
        self.SetIdentity(own.Id, own.Disk);
        self.Start(leader.Node, leader.Now);
        members.Start(leader.Now);
        IdGenerator identities = new(new Prng(1));
        PendingRequest pending = new(identities.NextCommand(voter.Id), new ReadIndexRequest())
        {
            ForwardedBy = new(
                voter.Id, sender == "new disk" ? new(9, 9) : voter.Disk, sender == "copy" ? new("copy") : voter.Address, new(2)),
        };
        PendingRequests requests = new(long.MaxValue);
        requests.TryAdd(pending);

        new Reads(self, identities, members, requests).Begin(pending, leader.Now);
        leader.Pump();

        Assert.Equal(PendingStage.Reading, pending.Stage);
        Assert.Equal(confirmed, leader.Reads.Count);
    }
}
