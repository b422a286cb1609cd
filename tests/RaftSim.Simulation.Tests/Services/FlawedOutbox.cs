using System.Threading.Channels;
using RaftSim.Runtime;
using Shop;

namespace RaftSim.Simulation.Tests.Services;

/// <summary>The bugs of a <see cref="FlawedOutbox"/>.</summary>
public enum OutboxBug
{
    None,
    ChargesAfterRecording,
    KeyChangesWithLeader,
    WorkersTakeSameOrder,
    TimeoutIsFailure,
}

/// <summary>The example's outbox, with a switch for each bug.</summary>
internal sealed class FlawedOutbox(
    Func<OutboxBug> bugOf, IRaftClient<OrderBook> book, IClientSession<OrderBook> session, IPaymentProvider provider,
    TimeProvider time) : ILeaderJob
{
    private readonly OutboxBug _bug = bugOf();
    private readonly Channel<Order> _queue = Channel.CreateBounded<Order>(10);
    private readonly HashSet<int> _taken = [];

    public Task RunAsync(Tenure tenure, CancellationToken cancellationToken) => Parallel.ForAsync(
        0, 3, new ParallelOptions { MaxDegreeOfParallelism = 3, CancellationToken = cancellationToken },
        (worker, token) => new(worker == 0 ? PollAsync(token) : WorkAsync(worker, tenure, token)));

    private async Task PollAsync(CancellationToken token)
    {
        while (true)
        {
            foreach (Order order in await book.QueryAsync(new GetOutbox(20), token))
            {
                if (_taken.Add(order.Id) || _bug == OutboxBug.WorkersTakeSameOrder)
                {
                    await _queue.Writer.WriteAsync(order, token);
                }
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100), time, token);
        }
    }

    private async Task WorkAsync(int worker, Tenure tenure, CancellationToken token)
    {
        await foreach (Order order in _queue.Reader.ReadAllAsync(token))
        {
            string key = _bug switch
            {
                OutboxBug.KeyChangesWithLeader => $"{order.Id}/{tenure.FencingNumber}",
                OutboxBug.WorkersTakeSameOrder => $"{order.Id}/{worker}",
                _ => $"{order.Id}",
            };
            if (_bug == OutboxBug.ChargesAfterRecording)
            {
                await session.ApplyAsync(new RecordPayment(order.Id, order.Cents <= 9_000), CancellationToken.None);
                await ChargeAsync(key, order, CancellationToken.None);
            }
            else
            {
                await session.ApplyAsync(new RecordPayment(order.Id, await ChargeAsync(key, order, token)), token);
            }
        }
    }

    private async Task<bool> ChargeAsync(string key, Order order, CancellationToken token)
    {
        while (true)
        {
            using CancellationTokenSource timeout = new(TimeSpan.FromMilliseconds(300), time);
            using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, token);
            try
            {
                return await provider.ChargeAsync(key, order, either.Token);
            }
            catch (OperationCanceledException) when (!token.IsCancellationRequested)
            {
                if (_bug == OutboxBug.TimeoutIsFailure)
                {
                    return false;
                }
            }
        }
    }
}
