using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.DotNext;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the connections that a follower has kept from an earlier campaign.</summary>
public sealed class IdleConnectionTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_first_pre_vote_reaches_a_voter_whether_or_not_it_has_restarted(bool hasRestarted)
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        IRaftClusterMember voter =
            cluster[2].Node.Replicators.Members().Single(static member => MemberList.NameOf(member.EndPoint) == NameOf(3));
        await PreVoteAsync();
        if (hasRestarted)
        {
            await cluster[3].Host.StartAsync(StartRole.Member);
        }

        cluster.FreezeLeaderAndAdvance();

        Result<PreVoteResult> response = await PreVoteAsync();
        Assert.Equal(cluster[3].Node.Term, response.Term);

        Task<Result<PreVoteResult>> PreVoteAsync() => voter.PreVoteAsync(1, 0, 0, CancellationToken.None).DefaultTimeout();
    }
}
