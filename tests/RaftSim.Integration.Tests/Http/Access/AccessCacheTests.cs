using Microsoft.Extensions.Time.Testing;
using RaftSim.Http.Access;
using RaftSim.Integration.Tests.Variables;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>The wait that the blocking queries for tokens and policies share.</summary>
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
}
