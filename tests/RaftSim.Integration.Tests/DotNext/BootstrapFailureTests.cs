using System.Collections.Concurrent;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Faults;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests servers on DotNext when the first server fails right after its cluster has grown.</summary>
public sealed class BootstrapFailureTests
{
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
}
