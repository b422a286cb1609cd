using System.Collections.Concurrent;
using RaftSim.Autopilot;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests what only DotNext needs for servers without a vote. <see cref="AutopilotPolicyTests"/> has the rules.</summary>
public sealed class NonVoterTests
{
    // A former voter may have campaigned before it lost its vote.
    [Fact]
    public async Task A_non_voter_with_a_higher_term_gets_the_log_again()
    {
        ConcurrentDictionary<string, DotNextNode> nodes = new();
        await using LocalCluster cluster = await TestBed.StartAsync(1, null, new(), static _ => new SumMachine(), options =>
        {
            options.Engine = new DotNextEngine { NodeOpened = node => nodes[options.Name] = node };
            options.Meta[ServerTraits.NonVoterTag] = options.Name is "s2" ? "1" : "";
        });
        LocalServer replica = await cluster.AddServerAsync();
        await cluster.StabilizeAsync(voters: 1);

        await nodes["s2"].Trail.UpdateTermAsync(1_000, resetLastVote: true, CancellationToken.None);

        LogIndex last = await TestBed.AddAsync(cluster.Servers[0], times: 3);
        await Wait.UntilAsync(() => replica.Status.Applied >= last && cluster.Leader?.Status.Term.Value > 1_000);
    }
}
