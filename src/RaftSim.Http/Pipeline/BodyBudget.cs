using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>Limits the bytes of the request bodies that are arriving, or wait for their response. Thread-safe.</summary>
/// <param name="bytesMax">The limit. A body that is alone may exceed it.</param>
internal sealed class BodyBudget(long bytesMax)
{
    private long _reserved;

    /// <summary>The budget that all endpoints share, because they share the heap.</summary>
    public static BodyBudget OfProcess { get; } = new(RequestMemory.BodyBytesMax);

    private bool TryAdd(long added, long held)
    {
        long total = Interlocked.Add(ref _reserved, added);
        return total <= bytesMax || total == held;
    }

    /// <summary>The share of one body. Its first bytes are free, so that large bodies cannot starve small ones.</summary>
    internal sealed class Reservation(BodyBudget budget) : IDisposable
    {
        private long _bytes;

        /// <summary>Reserves what a body of this size needs. If that does not fit, releases all and returns false.</summary>
        public bool TryGrowTo(long bodyBytes)
        {
            long added = bodyBytes - RequestBudget.SmallBytesMax - _bytes;
            if (added <= 0)
            {
                return true;
            }

            _bytes += added;
            bool fits = budget.TryAdd(added, _bytes);
            if (!fits)
            {
                Dispose();
            }

            return fits;
        }

        /// <summary>Releases the bytes.</summary>
        public void Dispose()
        {
            if (_bytes > 0)
            {
                Interlocked.Add(ref budget._reserved, -_bytes);
                _bytes = 0;
            }
        }
    }
}
