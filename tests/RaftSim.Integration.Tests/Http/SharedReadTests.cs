using System.Text;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Http;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests that concurrent identical reads share a request, but never an older reply.</summary>
public sealed class SharedReadTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly HoldingOperator _server = new();
    private readonly SharedRead<ApiResult> _read;

    public SharedReadTests() => _read = new(
        static async (server, cancellation) => ApiResult.Error(
            500, ((ErrorReply)await server.RequestAsync(new GetRaftConfigurationRequest(Stale: false), cancellation)).Text),
        _time);

    [Fact]
    public async Task Callers_share_only_a_request_that_is_sent_after_they_arrived()
    {
        Task<ApiResult> first = ReadAsync();
        HeldRequest one = await _server.NextAsync();
        Task<ApiResult> second = ReadAsync();
        Task<ApiResult> third = ReadAsync();
        one.Refuse("one");
        Assert.Equal("one", await TextOf(first));

        HeldRequest two = await _server.NextAsync();
        Assert.False(second.IsCompleted || third.IsCompleted);
        two.Refuse("two");

        Assert.Equal(["two", "two"], [await TextOf(second), await TextOf(third)]);
        Assert.Equal(0, _server.Unseen);
    }

    // Without a leader, a request takes seconds. A caller that comes meanwhile must not wait for its end.
    [Fact]
    public async Task Request_that_takes_long_does_not_hold_up_later_callers()
    {
        Task<ApiResult> first = ReadAsync();
        HeldRequest one = await _server.NextAsync();
        Task<ApiResult> second = ReadAsync();
        _time.Advance(TimeSpan.FromMilliseconds(100));

        (await _server.NextAsync()).Refuse("two");
        Assert.Equal("two", await TextOf(second));
        Assert.False(first.IsCompleted);
        one.Refuse("one");
        Assert.Equal("one", await TextOf(first));
    }

    // Callers gather while the thread pool has other work, but a pool that is never idle does not hold them up for good.
    [Fact]
    public async Task Busy_thread_pool_does_not_hold_up_later_callers()
    {
        Task<ApiResult> first = ReadAsync();
        HeldRequest one = await _server.NextAsync();
        Task<ApiResult> second = ReadAsync();
        using CancellationTokenSource done = new();
        Task busy = Task.WhenAll(Enumerable.Range(0, 256).Select(_ => Task.Run(KeepBusyAsync, CancellationToken.None)));
        try
        {
            one.Refuse("one");
            (await _server.NextAsync()).Refuse("two");
        }
        finally
        {
            await done.CancelAsync();
            await busy;
        }

        Assert.Equal(["one", "two"], [await TextOf(first), await TextOf(second)]);

        async Task KeepBusyAsync()
        {
            while (!done.IsCancellationRequested)
            {
                await Task.Yield();
            }
        }
    }

    [Fact]
    public async Task Request_is_cancelled_only_when_all_of_its_callers_are_gone()
    {
        Task<ApiResult> first = ReadAsync();
        HeldRequest one = await _server.NextAsync();
        using CancellationTokenSource gone = new();
        using CancellationTokenSource goneToo = new();
        Task<ApiResult> second = _read.ReadAsync(_server, gone.Token);
        Task<ApiResult> third = _read.ReadAsync(_server, goneToo.Token);
        one.Refuse("one");
        await first;
        HeldRequest two = await _server.NextAsync();

        await gone.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => second);
        Assert.False(two.IsCancelled);

        await goneToo.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => third);
        Assert.True(two.IsCancelled);
    }

    [Fact]
    public async Task Request_that_throws_does_not_block_later_callers()
    {
        Task<ApiResult> first = ReadAsync();
        (await _server.NextAsync()).SetException(new IOException("broken"));
        await Assert.ThrowsAsync<IOException>(() => first);

        Task<ApiResult> second = ReadAsync();
        (await _server.NextAsync()).Refuse("two");
        Assert.Equal("two", await TextOf(second));
    }

    private Task<ApiResult> ReadAsync() => _read.ReadAsync(_server, CancellationToken.None);

    private static async Task<string> TextOf(Task<ApiResult> response) =>
        Encoding.UTF8.GetString((await response.DefaultTimeout()).Body.Span);
}
