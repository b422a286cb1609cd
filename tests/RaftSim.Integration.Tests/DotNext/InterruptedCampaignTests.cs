using System.Collections.Concurrent;
using System.Reflection;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>
/// DotNext may dispose a removed member just before a campaign sends it a request. No hook lies within that race, so these tests
/// call what DotNext calls.
/// </summary>
public sealed class InterruptedCampaignTests
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    private readonly ConcurrentDictionary<string, DotNextNode> _nodes = [];

    [Fact]
    public async Task A_pre_vote_that_meets_a_disposed_member_replaces_the_node()
    {
        await using LocalCluster cluster = await StartAsync();
        (_, LocalServer[] followers) = await cluster.StabilizeAsync();
        RaftCluster first = ClusterOf(followers[0])!;

        await FailAsync(followers[0], new ObjectDisposedException(nameof(RaftClusterMember)));

        await Wait.UntilAsync(() => ClusterOf(followers[0]) is { } next && next != first);
        await TestBed.AddAsync(followers[0], times: 1);
        Assert.Equal(1, await followers[0].CommittedSumAsync());
    }

    [Fact]
    public async Task Any_other_failure_of_a_campaign_stops_the_server()
    {
        await using LocalCluster cluster = await StartAsync();
        (_, LocalServer[] followers) = await cluster.StabilizeAsync();

        await FailAsync(followers[0], new InvalidOperationException("on purpose"));

        await Wait.UntilAsync(() => !followers[0].IsRunning);
        Assert.Equal("on purpose", followers[0].Failure!.GetBaseException().Message);
    }

    [Fact]
    public async Task A_node_is_replaced_if_it_loses_a_member_while_it_may_be_a_candidate()
    {
        await using LocalCluster cluster = await StartAsync();
        (LocalServer leader, LocalServer[] followers) = await cluster.StabilizeAsync();
        await Task.WhenAll(leader.KillAsync(), followers[1].KillAsync()).DefaultTimeout();
        RaftCluster first = ClusterOf(followers[0])!;
        await Wait.UntilAsync(() => first.Leader is null);

        Call(first, "OnMemberRemoved", first.Members.First(static member => member.IsRemote));

        await Wait.UntilAsync(() => ClusterOf(followers[0]) is { } next && next != first);
        await leader.StartAsync().DefaultTimeout();
        await TestBed.AddAsync(followers[0], times: 1);
        Assert.Equal(1, await followers[0].CommittedSumAsync());
    }

    private static object? Call(RaftCluster cluster, string method, object argument) =>
        typeof(RaftCluster<RaftClusterMember>).GetMethod(method, Hidden)!.Invoke(cluster, [argument]);

    private Task FailAsync(LocalServer server, Exception failure) =>
        ((ValueTask)Call(ClusterOf(server)!, "MoveToZombieState", failure)!).AsTask().DefaultTimeout();

    private RaftCluster? ClusterOf(LocalServer server) =>
        (RaftCluster?)typeof(DotNextNode).GetField("_cluster", Hidden)!.GetValue(_nodes[server.Name]);

    private Task<LocalCluster> StartAsync() => TestBed.StartAsync(3, null, new(), static _ => new SumMachine(), options =>
    {
        TestBed.KeepDeadServers(options);
        options.Engine = new DotNextEngine { NodeOpened = node => _nodes[options.Name] = node };
    });
}
