using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests eviction with a controlled clock, and a queue in place of the thread pool.</summary>
public sealed class ConnectionLimiterTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_connection_is_not_idle_while_its_request_is_queued(bool hasRequest) => Quick.OnThreadAsync(() =>
    {
        WorkQueue queue = new();
        SynchronizationContext.SetSynchronizationContext(queue);
        FakeTimeProvider time = new();
        ConnectionLimiter limiter = new(slotsMax: 1, streamsMax: 1, NullLogger.Instance, time);
        using ServiceProvider services = new ServiceCollection().BuildServiceProvider();
        ApplicationBuilder app = new(services);
        limiter.Configure(static rest => rest.Run(static _ => new TaskCompletionSource().Task))(app);
        DefaultConnectionContext first = new();
        Assert.True(limiter.TryAdmitAsync(first, CancellationToken.None).AsTask().IsCompletedSuccessfully);
        if (hasRequest)
        {
            queue.Post(request => _ = app.Build()((HttpContext)request!), new DefaultHttpContext(first.Features));
        }

        time.Advance(TimeSpan.FromSeconds(5));
        Task<bool> second = limiter.TryAdmitAsync(new DefaultConnectionContext(), CancellationToken.None).AsTask();
        queue.Drain();

        Assert.Equal(!hasRequest, second.IsCompleted);
        return true;
    });

    private sealed class WorkQueue : SynchronizationContext
    {
        private readonly Queue<Action> _work = [];

        public override void Post(SendOrPostCallback d, object? state) => _work.Enqueue(() => d(state));

        public void Drain()
        {
            while (_work.TryDequeue(out Action? next))
            {
                next();
            }
        }
    }
}
