using Microsoft.Extensions.Time.Testing;
using RaftSim.Http.Access;
using RaftSim.Integration.Tests.Variables;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>The requests to the server that checks of tokens and blocking queries share, or do not need.</summary>
public sealed class AccessCacheTests
{
    [Fact]
    public async Task Only_queries_at_one_index_and_consistency_share_a_pending_update()
    {
        await using ServerHost host = await VariableApiTests.SingleAsync();
        FakeTimeProvider time = new();
        AccessCache cache = new(host, time);
        LogIndex index = new(1_000);
        Task<ErrorReply?> first = cache.NextUpdateAsync(index, isStale: false);

        Assert.NotSame(first, cache.NextUpdateAsync(index, isStale: true));
        Assert.Same(first, cache.NextUpdateAsync(index, isStale: false));
        time.Advance(TimeSpan.FromSeconds(2));
        Assert.Null(await first.DefaultTimeout());

        Task<ErrorReply?> second = cache.NextUpdateAsync(index, isStale: false);
        Assert.False(second.IsCompleted);
        Assert.NotSame(second, cache.NextUpdateAsync(index.Next, isStale: false));
    }

    [Fact]
    public async Task A_check_does_not_share_the_requests_that_were_sent_before_it()
    {
        HoldingOperator server = new();
        AccessCache cache = new(server, new FakeTimeProvider());
        Task<AclRecordCache<AccessState>> early = cache.CatchUpAsync(CancellationToken.None);
        (await server.NextAsync()).Refuse("no status");
        HeldRequest earlyRead = await server.NextAsync();

        Task<AclRecordCache<AccessState>> late = cache.CatchUpAsync(CancellationToken.None);
        earlyRead.SetResult(new RecordsReply(new(1), []));
        Assert.Equal(new(1), (await early.DefaultTimeout()).Index);

        HeldRequest lateStatus = await server.NextAsync();
        Assert.False(late.IsCompleted);
        lateStatus.Refuse("no status");
        await late.DefaultTimeout();
    }

    [Fact]
    public async Task A_leader_checks_a_token_without_its_loop()
    {
        await using LocalCluster cluster = new(new() { Servers = 1, Time = new FakeTimeProvider() });
        await cluster.StartAsync().DefaultTimeout();
        ServerHost host = cluster.Servers[0].Host!;
        await using GuardedApi api = await GuardedApi.OfAsync(host);
        await api.BootstrapAsync();
        await api.PutPolicyAsync("ops");
        (_, string secret) = await api.NewTokenAsync();
        Assert.Equal(200, (await api.GetAsync("token/self", secret)).Status);

        await host.PauseAsync();

        Assert.Equal(403, (await api.SendAsync("PUT", "/v1/operator/autopilot/configuration", secret, "{}")).Status);
    }
}
