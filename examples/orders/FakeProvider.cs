namespace Shop;

/// <summary>A payment provider that is sometimes slow to respond. All servers share it.</summary>
public sealed class FakeProvider(TimeProvider time, Random random) : IPaymentProvider
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _chargedOrders = new(StringComparer.Ordinal);

    public int ChargesOf(Order order)
    {
        lock (_gate)
        {
            return _chargedOrders.Values.Count(id => id == order.Id);
        }
    }

    public async Task<bool> ChargeAsync(string key, Order order, CancellationToken cancellationToken)
    {
        await Task.Delay(NextLatency(), time, cancellationToken);
        bool isAccepted = order.Cents <= 9_000;
        if (isAccepted)
        {
            lock (_gate)
            {
                _chargedOrders.TryAdd(key, order.Id);
            }
        }

        await Task.Delay(NextLatency(), time, cancellationToken);
        return isAccepted;
    }

    private TimeSpan NextLatency()
    {
        lock (_gate)
        {
            return TimeSpan.FromMilliseconds(random.Next(30) == 0 ? 1_000 : random.Next(1, 30));
        }
    }
}
