using System.Collections.Concurrent;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Faults;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests servers on DotNext when the first server fails while it forms the cluster.</summary>
public sealed class BootstrapFailureTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(4)]
    [InlineData(8)]
    public async Task The_others_continue_when_the_first_server_fails_after_some_calls(int calls)
    {
        NumberedNetwork network = new();
        TaskCompletionSource gone = new(TaskCreationOptions.RunContinuationsAsynchronously);
        network.Sent = (from, envelope) =>
        {
            if (from == 0 && envelope.Message.Kind == ServerMessageKind.Raft && --calls == 0)
            {
                network.Isolate(0);
                gone.SetResult();
            }
        };
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new SumMachine(), configure: network.Attach, engine: Engines.DotNext);
        await gone.Task.DefaultTimeout();
        LocalServer first = cluster.Servers[0];
        await first.KillAsync().DefaultTimeout();

        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        long sum = await leader.AddAtLeastOnceAsync(7);

        network.Heal();
        await first.StartAsync().DefaultTimeout();
        await cluster.StabilizeAsync();
        Assert.Equal(sum, await first.CommittedSumAsync());
    }

    // A cluster that grows from one server survives the loss of that one as soon as it lists three voters, even if the
    // second server has not heard that the third one is a member.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Slow]
    public async Task A_cluster_that_has_grown_to_three_voters_survives_its_first_server(bool secondHasHeard)
    {
        NumberedNetwork network = new();
        ConcurrentQueue<DotNextNode> nodes = [];
        await using LocalCluster cluster = await TestBed.StartAsync(
            servers: 1,
            stateMachine: _ => new SumMachine(),
            configure: options =>
            {
                network.Attach(options);

                // With a slow disk, autopilot would remove the second server behind its blocked link before three are listed.
                TestBed.KeepDeadServers(options);
                options.Engine = new DotNextEngine { NodeOpened = nodes.Enqueue };
            });
        LocalServer first = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await cluster.AddServerAsync().DefaultTimeout();
        await cluster.StabilizeAsync();

        // The event comes before any request can carry the commit index of the list.
        NodeLog log = nodes.First().Log;
        Term term = first.Status.Term;
        log.Members.ConfigurationChanged += (_, _) =>
        {
            if (!secondHasHeard && log.Members.List.Members.Count == 3 && log.ElectedTerm == (long)term.Value)
            {
                network[0, 1].Block();
            }

            return ValueTask.CompletedTask;
        };
        await cluster.AddServerAsync().DefaultTimeout();
        await Wait.UntilAsync(async () =>
        {
            // After an election, the next leader may need the blocked link.
            if (first.Status is var status && (status.Role, status.Term) != (RaftRole.Leader, term))
            {
                network.Heal();
            }

            return await first.RequestAsync(new GetRaftConfigurationRequest(Stale: true)) is RaftConfigurationReply reply
                && reply.Servers.Count(static one => one.Suffrage == Suffrage.Voter) == 3;
        });

        network.Isolate(0);
        await first.KillAsync().DefaultTimeout();

        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await leader.AddAtLeastOnceAsync(7);
    }

    [Fact]
    public async Task A_first_server_that_has_called_no_other_continues_when_it_returns()
    {
        NumberedNetwork network = new();
        TaskCompletionSource gone = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new SumMachine(),
            configure: options =>
            {
                network.Attach(options);
                Func<Action<Envelope>, ITransport> connect = options.Transport!;
                options.Transport = received => connect(envelope =>
                {
                    if (envelope.Message.Kind != ServerMessageKind.Raft || gone.Task.IsCompleted)
                    {
                        received(envelope);
                    }
                });
            },
            engine: Engines.DotNext);
        LocalServer first = cluster.Servers[0];
        await Wait.UntilAsync(() => !first.Status.Cluster.IsNone);
        ClusterId formed = first.Status.Cluster;
        await first.KillAsync().DefaultTimeout();
        gone.SetResult();

        await first.StartAsync().DefaultTimeout();

        await cluster.StabilizeAsync();
        AssertEach(cluster.Servers, server => Assert.Equal(formed, server.Status.Cluster));
    }
}
