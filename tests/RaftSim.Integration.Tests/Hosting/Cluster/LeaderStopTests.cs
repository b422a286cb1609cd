using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests real servers over TCP. The leader stops or crashes while callers write through the other servers.</summary>
public sealed class LeaderStopTests
{
    [Fact]
    public async Task When_a_stopped_leader_is_down_another_server_leads_already()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new SumMachine(), configure: options => options.ElectionTimeout = Duration.Seconds(10));
        (LocalServer old, LocalServer[] others) = await cluster.StabilizeAsync();

        Task<ServerReply>[] writes = [.. Enumerable.Range(0, 40).Select(i => others[i % 2].RequestAsync(SumMachine.Add(1)))];
        await old.StopAsync().DefaultTimeout();

        Assert.NotNull(cluster.Leader);
        Assert.NotSame(old, cluster.Leader);
        ServerReply[] replies = await Task.WhenAll(writes).DefaultTimeout();
        Assert.Equal(Enumerable.Range(1, 40).Select(i => (long)i), replies.Select(SumMachine.SumOf).Order());
    }

    // If the leader crashes, no caller has to wait for the request timeout, which is very long here, and every
    // caller gets a correct reply.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task When_the_leader_dies_every_caller_of_another_server_is_answered_soon(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new SumMachine(),
            configure: options =>
            {
                options.RequestTimeout = Duration.Seconds(600);
                options.RpcHoldTimeout = Duration.Seconds(60);
            },
            engine: engine);
        (LocalServer old, LocalServer[] others) = await cluster.StabilizeAsync();

        Task<ServerReply>[] writes = [.. Enumerable.Range(0, 40).Select(i => others[i % 2].RequestAsync(SumMachine.Add(1)))];
        await old.KillAsync().DefaultTimeout();
        ServerReply[] replies = await Task.WhenAll(writes).DefaultTimeout();

        int done = replies.Count(reply => reply is CommandReply);
        int unknown = replies.Count(reply => reply is ErrorReply { Kind: ServerErrorKind.OutcomeUnknown });
        long sum = await TestBed.SumAsync(others[0]);
        Assert.Equal(replies.Length, done + unknown);
        Assert.InRange(sum, done, done + unknown);
    }

    // When the leader's process has ended, the others do not wait for the election timeout, which is very long here.
    [Fact]
    public async Task When_the_leader_dies_another_server_leads_before_the_election_timeout()
    {
        await using LocalCluster cluster =
            await TestBed.StartAsync(configure: options => options.ElectionTimeout = Duration.Seconds(600));
        (LocalServer old, _) = await cluster.StabilizeAsync();

        await old.KillAsync().DefaultTimeout();

        Assert.NotSame(old, await cluster.WaitForLeaderAsync().DefaultTimeout());
    }
}
