using System.Collections.Concurrent;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests real nodes with one directed fault on the link to a follower.</summary>
public sealed class LinkFaultTests
{
    private readonly NumberedNetwork _network = new();

    // DotNext alone takes the orderly end of a connection for the end of the entry, and stores the part that has arrived.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task An_entry_whose_connection_closes_inside_it_arrives_whole(string engine)
    {
        const int CommandBytes = 3_000;
        ConcurrentDictionary<int, bool> lengths = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new StubStateMachine { OnApply = (entry, _) => lengths[entry.Payload.Length] = true },
            configure: Attach,
            engine: engine);
        for (int bytes = CommandBytes; bytes > 0; bytes -= 331)
        {
            (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
            _network[NumberedNetwork.NumberOf(leader), NumberedNetwork.NumberOf(others[0])].CutAfter(bytes);

            CommandReply reply = await leader.CommitAsync(new(new byte[CommandBytes]));

            await Wait.UntilAsync(() => cluster.Servers.All(server => server.Status.Applied >= reply.Index || !server.IsRunning));
            Assert.Null(cluster.Completion.Exception);
            Assert.Equal([CommandBytes], lengths.Keys);
        }
    }

    // A campaign that got no vote leaves such a term. DotNext alone ignores the responses that follow those of a majority.
    [Fact]
    public async Task A_distant_voter_with_a_higher_term_gets_the_log_again()
    {
        ConcurrentDictionary<string, DotNextNode> nodes = new();
        await using LocalCluster cluster = await TestBed.StartAsync(3, null, null, static _ => new SumMachine(), options =>
        {
            Attach(options);
            options.Engine = new DotNextEngine { NodeOpened = node => nodes[options.Name] = node };
        });
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        LocalServer distant = others[0];
        _network[NumberedNetwork.NumberOf(distant), NumberedNetwork.NumberOf(leader)].Latency = TimeSpan.FromMilliseconds(150);
        await TestBed.AddAsync(leader, times: 1);

        // The others refuse its pre-votes, so only its responses carry the term.
        await nodes[distant.Name].Trail.UpdateTermAsync(1_000, resetLastVote: true, CancellationToken.None);

        LogIndex last = await TestBed.AddAsync(leader, times: 1);
        await Wait.UntilAsync(() => distant.Status.Applied >= last && cluster.Leader?.Status.Term.Value > 1_000);
    }

    private void Attach(RaftServerOptions options)
    {
        TestBed.KeepDeadServers(options);
        _network.Attach(options);
    }
}
