using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Lets servers form a first cluster. They must do so as soon as they may, and never while they disagree
/// (docs/internals/decisions/0002-forming-a-cluster.md).
/// </summary>
/// <param name="cluster">Their world.</param>
/// <param name="founders">The servers, from 0 on. So server 0 writes the first configuration, and leads.</param>
internal sealed class Founders(DiscoveryCluster cluster, int[] founders)
{
    /// <summary>Starts the servers in any order. One may have wrong settings at first or a delay, or lose its disk.</summary>
    public void Form()
    {
        int last = cluster.AnyOf(founders);
        foreach (int server in founders.Where(server => server != last))
        {
            cluster.Start(server, founders);
            cluster.Idle();
        }

        switch (cluster.Random.Below(8))
        {
            case 0:
                Disagree(last, ReasonCode.OtherRegion, static options => options with { Region = "elsewhere" });
                break;
            case 1:
                Disagree(last, ReasonCode.OtherPeers,
                    static options => options with { Peers = [.. options.Peers, new ListedPeer("z", new("z:4647"))] });
                break;
            case 2:
                Disagree(last, ReasonCode.SameName, options => options with { Name = $"s{(last + 1) % founders.Length}" });
                break;
            case 3:
                Listen(last);
                return;
            case 4 or 5:
                Replace(cluster.AnyOf([.. founders.Where(server => server != last)]));
                break;
        }

        cluster.Start(last, founders);
        cluster.Await(HasFormed, DiscoveryCluster.Soon, "all listed servers run, but they form no cluster");
    }

    private bool HasFormed() => Array.TrueForAll(founders, server => cluster.IsMember(server, 0));

    private void Disagree(int server, ReasonCode reason, Func<ServerOptions, ServerOptions> misconfigure)
    {
        cluster.Expect(reason);
        cluster.Start(server, founders, misconfigure);
        cluster.Forbid(() => !cluster.IsEmpty(0), cluster.Interval * 2, $"a cluster forms in spite of {reason}");
        foreach (int reporter in reason == ReasonCode.SameName ? [0] : founders)
        {
            cluster.AwaitRefusal(reporter, EventAction.FormCluster, reason, DiscoveryCluster.Soon);
        }
    }

    // The others have met the server with its former disk.
    private void Replace(int server)
    {
        cluster.World.Wipe(server);
        cluster.Start(server, founders);
    }

    private void Listen(int server)
    {
        Duration delay = cluster.Interval * (1 + (int)cluster.Random.Below(3));
        cluster.Start(server, founders, options => options with { FormationDelay = delay });
        Assert.True(cluster.HasReported(server, EventAction.FormCluster, EventPhase.Issued), "a delay is not reported");
        cluster.Forbid(() => !cluster.IsEmpty(0), delay - DiscoveryCluster.Soon, "a cluster forms before the delay has passed");
        cluster.Await(HasFormed, (cluster.Interval * 2) + DiscoveryCluster.Soon, "no cluster forms after the delay");
    }
}
