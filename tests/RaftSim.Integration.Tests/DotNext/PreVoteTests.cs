using DotNext.Net.Cluster.Consensus.Raft;
using Microsoft.Extensions.Logging.Abstractions;
using RaftSim.DotNext;
using RaftSim.Runtime;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests how a running node responds to DotNext's pre-votes.</summary>
public sealed class PreVoteTests
{
    // Otherwise two servers with slow disks both campaign, and split the vote.
    [Fact]
    public async Task A_candidate_refuses_pre_votes_until_its_own_vote_is_durable()
    {
        LoopbackHub hub = new();

        // A new node refuses pre-votes until the machine has been up for an election timeout.
        await using EngineHost candidate = new(1, static options => options with { ElectionTimeout = Duration.Seconds(10) }, hub);
        await using EngineHost rival = new(2, hub: hub);
        candidate.Open(MembersOf(1, 2), MemberStore.Initial);
        await candidate.StartAsync(StartRole.StandBy);
        RpcTimeouts timeouts = new(EngineHost.ElectionTimeout.ToTimeSpan());
        using StreamConnections connections = new(rival.Services.Transport, DiskOf(2), timeouts)
        {
            Routes = new([new(NameOf(1), DiskOf(1), new(NameOf(1)))], default),
        };
        await using RpcClient client = new(new(rival.Options, connections, NullLoggerFactory.Instance), NameOf(2), NameOf(1));
        IRaftClusterMember member = await client.OpenAsync(CancellationToken.None);
        Assert.Equal(PreVoteResult.Accepted, await PreVoteAsync());

        Task campaign = candidate.Node.Trail.IncrementTermAsync(default, CancellationToken.None).AsTask();
        Assert.Equal(PreVoteResult.RejectedByFollower, await PreVoteAsync());

        await candidate.SyncAsync(campaign);
        Assert.Equal(PreVoteResult.Accepted, await PreVoteAsync());

        async Task<PreVoteResult> PreVoteAsync() =>
            (await member.PreVoteAsync(1, 0, 0, CancellationToken.None).DefaultTimeout()).Value;
    }
}
