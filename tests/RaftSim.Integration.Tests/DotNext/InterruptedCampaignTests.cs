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

        RemoveMember(first);
        await FailAsync(followers[0], new ObjectDisposedException(nameof(RaftClusterMember)));

        await Wait.UntilAsync(() => ClusterOf(followers[0]) is { } next && next != first);
        await TestBed.AddAsync(followers[0], times: 1);
        Assert.Equal(1, await followers[0].CommittedSumAsync());
    }

    [Fact]
    public async Task Another_failure_after_a_removal_stops_the_server()
    {
        await using LocalCluster cluster = await StartAsync();
        (_, LocalServer[] followers) = await cluster.StabilizeAsync();

        RemoveMember(ClusterOf(followers[0])!);

        await RequireStopAsync(followers[0], new InvalidOperationException("on purpose"));
    }

    [Fact]
    public async Task A_disposed_object_without_a_removal_stops_the_server()
    {
        await using LocalCluster cluster = await StartAsync();
        (_, LocalServer[] followers) = await cluster.StabilizeAsync();

        await RequireStopAsync(followers[0], new ObjectDisposedException("on purpose"));
    }

    // The node may have won the election, and its replacement would depose it.
    [Fact]
    public async Task A_node_that_has_found_a_leader_since_a_removal_is_kept()
    {
        await using LocalCluster cluster = await StartAsync();
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        CampaignMonitor monitor = new();
        monitor.RecordRemoval(mayBeCandidate: true);

        monitor.RecordLeader(null);
        Assert.True(monitor.NeedsReplacement);

        monitor.RecordLeader(ClusterOf(leader)!.Members.First());
        Assert.False(monitor.NeedsReplacement);
    }

    [Fact]
    public async Task A_node_is_replaced_if_it_loses_a_member_while_it_may_be_a_candidate()
    {
        await using LocalCluster cluster = await StartAsync();
        (LocalServer leader, LocalServer[] followers) = await cluster.StabilizeAsync();
        await Task.WhenAll(leader.KillAsync(), followers[1].KillAsync()).DefaultTimeout();
        RaftCluster first = ClusterOf(followers[0])!;
        await Wait.UntilAsync(() => first.Leader is null);

        RemoveMember(first);

        await Wait.UntilAsync(() => ClusterOf(followers[0]) is { } next && next != first);
        await leader.StartAsync().DefaultTimeout();
        await TestBed.AddAsync(followers[0], times: 1);
        Assert.Equal(1, await followers[0].CommittedSumAsync());
    }

    private static object? Call(RaftCluster cluster, string method, object argument) =>
        typeof(RaftCluster<RaftClusterMember>).GetMethod(method, Hidden)!.Invoke(cluster, [argument]);

    private static void RemoveMember(RaftCluster cluster) =>
        Call(cluster, "OnMemberRemoved", cluster.Members.First(static member => member.IsRemote));

    private async Task RequireStopAsync(LocalServer server, Exception failure)
    {
        await FailAsync(server, failure);

        await Wait.UntilAsync(() => !server.IsRunning);
        Assert.Same(failure, server.Failure!.GetBaseException());
    }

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
