using System.Collections.Concurrent;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Faults;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests that nothing of one term disturbs a later one.</summary>
public sealed class TermChangeTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Writes_that_wait_for_an_election_are_answered(string engine)
    {
        NumberedNetwork network = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new SumMachine(),
            configure: options =>
            {
                network.Attach(options);
                options.RpcHoldTimeout = options.RequestTimeout = Duration.Seconds(30);
            },
            engine: engine);
        (LocalServer first, LocalServer[] others) = await cluster.StabilizeAsync();

        // The new leader hears late that its first entry is stored.
        network.ForEachLink(static link => link.Latency = TimeSpan.FromMilliseconds(60));
        await first.KillAsync().DefaultTimeout();
        await Wait.UntilAsync(() => others.Any(server => server.Status.Leader != first.Status.Id));

        ServerReply[] replies =
            await Task.WhenAll(others.Select(server => server.RequestAsync(SumMachine.Add(1)))).DefaultTimeout();
        AssertEach(replies, reply => Assert.IsType<CommandReply>(reply));
    }

    [Fact]
    public async Task Two_voters_elect_a_leader_although_one_has_the_longer_log_and_the_other_a_much_higher_term()
    {
        ConcurrentDictionary<string, DotNextNode> nodes = [];
        await using LocalCluster cluster = await TestBed.StartAsync(3, null, new(), static _ => new SumMachine(), options =>
        {
            TestBed.KeepDeadServers(options);
            options.Engine = new DotNextEngine { NodeOpened = node => nodes[options.Name] = node };
        });
        (LocalServer first, LocalServer[] others) = await cluster.StabilizeAsync();
        (LocalServer behind, LocalServer ahead) = (others[0], others[1]);
        behind.CutOff();
        await TestBed.AddAsync(ahead, times: 2);
        await first.KillAsync().DefaultTimeout();

        // As if it had voted for the first server in the next terms, without receiving an entry.
        Assert.True(await nodes[behind.Name].ObserveTermAsync(nodes[ahead.Name].Term + 3).DefaultTimeout());
        behind.Reconnect();

        await TestBed.AddAsync(behind, times: 1);
        Assert.Equal(3, await behind.CommittedSumAsync());
    }

    // A server that believes in a leader advertises no members.
    [Fact]
    public async Task A_node_that_enters_standby_does_not_keep_a_silent_leader()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        DotNextNode follower = cluster[2].Node;
        Assert.True(follower.HasLeader);
        await cluster.DeposeAsync();

        // A last request may still arrive, after which DotNext would wait for its election timeout.
        await Wait.UntilAsync(async () =>
        {
            await follower.SetStandByAsync(false);
            await follower.SetStandByAsync(true);
            return !follower.HasLeader;
        });
    }
}
