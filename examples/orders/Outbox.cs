using System.Collections.Concurrent;
using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Polly;
using RaftSim.Runtime;

namespace Shop;

public interface IPaymentProvider
{
    /// <summary>Returns whether the card was charged. A repeat with the same key only returns the first result.</summary>
    Task<bool> ChargeAsync(string key, Order order, CancellationToken cancellationToken);
}

public static class OrderServices
{
    /// <summary>Production calls this, too, and adds its server and the real payment provider.</summary>
    public static IServiceCollection AddOrders(this IServiceCollection services) =>
        services.AddRaftStateMachine<OrderBook>().AddLeaderJob<Outbox>();
}

/// <summary>Charges every confirmed order once. It runs on the leader.</summary>
public sealed class Outbox(
    IRaftClient<OrderBook> book, IClientSession<OrderBook> session, IPaymentProvider provider, TimeProvider time) : ILeaderJob
{
    private readonly Channel<Order> _queue = Channel.CreateBounded<Order>(10);
    private readonly ConcurrentDictionary<int, bool> _taken = [];

    // A charge may have succeeded although it has timed out, so only an answer ends the retries.
    private readonly ResiliencePipeline _retries = new ResiliencePipelineBuilder { TimeProvider = time }
        .AddRetry(new() { MaxRetryAttempts = int.MaxValue, Delay = TimeSpan.FromMilliseconds(100), UseJitter = true })
        .AddTimeout(TimeSpan.FromMilliseconds(300))
        .Build();

    // If one part fails, the others are cancelled, and the server starts the job again.
    public Task RunAsync(Tenure tenure, CancellationToken cancellationToken) => Parallel.ForEachAsync(
        new Func<CancellationToken, Task>[] { PollAsync, WorkAsync, WorkAsync },
        new ParallelOptions { MaxDegreeOfParallelism = 3, CancellationToken = cancellationToken },
        (part, token) => new(part(token)));

    private async Task PollAsync(CancellationToken token)
    {
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(100), time);
        do
        {
            foreach (Order order in await book.QueryAsync(new GetOutbox(20), token))
            {
                if (_taken.TryAdd(order.Id, true))
                {
                    await _queue.Writer.WriteAsync(order, token);
                }
            }
        }
        while (await timer.WaitForNextTickAsync(token));
    }

    private async Task WorkAsync(CancellationToken token)
    {
        await foreach (Order order in _queue.Reader.ReadAllAsync(token))
        {
            // The next leader repeats a charge that was not recorded, so the key must depend on the order alone.
            string key = $"order-{order.Id}";
            bool isPaid = await _retries.ExecuteAsync(async attempt => await provider.ChargeAsync(key, order, attempt), token);
            await session.ApplyAsync(new RecordPayment(order.Id, isPaid), token);
            _taken.TryRemove(order.Id, out _);
        }
    }
}
