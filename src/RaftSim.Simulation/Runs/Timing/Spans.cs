using System.Globalization;
using System.Numerics;

namespace RaftSim.Simulation.Timing;

/// <summary>
/// A latency histogram with log-linear buckets, each 1/64 of its value wide. A percentile is therefore at most 1.6 % too high,
/// regardless of the sample count. Not thread-safe.
/// </summary>
public sealed class Spans
{
    // Below 2^7 ns each bucket holds a single value. Above that, each power of two has 64 buckets.
    private const int Bits = 6;
    private const int BucketsPerPower = 1 << Bits;

    private long[] _buckets = [];

    /// <summary>The number of durations.</summary>
    public long Count { get; private set; }

    /// <summary>The longest duration; zero if nothing was added.</summary>
    public Duration Max { get; private set; }

    /// <summary>Adds a duration; throws <see cref="ArgumentOutOfRangeException"/> if it is negative.</summary>
    internal void Add(Duration span)
    {
        Rule.RequireNotNegative(span, nameof(span));
        int bucket = BucketOf(span.Nanos);
        if (bucket >= _buckets.Length)
        {
            Array.Resize(ref _buckets, bucket + BucketsPerPower);
        }

        _buckets[bucket]++;
        Count++;
        if (span > Max)
        {
            Max = span;
        }
    }

    /// <summary>Merges another histogram into this one.</summary>
    internal void Add(Spans others)
    {
        ArgumentNullException.ThrowIfNull(others);
        if (others._buckets.Length > _buckets.Length)
        {
            Array.Resize(ref _buckets, others._buckets.Length);
        }

        for (int i = 0; i < others._buckets.Length; i++)
        {
            _buckets[i] += others._buckets[i];
        }

        Count += others.Count;
        if (others.Max > Max)
        {
            Max = others.Max;
        }
    }

    /// <summary>
    /// Returns the given percentile; zero if nothing was added. Throws <see cref="ArgumentOutOfRangeException"/> unless
    /// <paramref name="percent"/> is 1 to 100.
    /// </summary>
    public Duration Percentile(int percent)
    {
        Rule.Require(percent is >= 1 and <= 100, nameof(percent), percent, "must be 1 to 100");
        long rank = (long)((((Int128)Count * percent) + 99) / 100);
        long cumulative = 0;
        for (int i = 0; i < _buckets.Length; i++)
        {
            cumulative += _buckets[i];
            if (cumulative >= rank && cumulative > 0)
            {
                return new Duration(Math.Min(UpperBoundOf(i), Max.Nanos));
            }
        }

        return Duration.Zero;
    }

    /// <summary>Returns a human-readable summary: the median, the 99th percentile and the maximum.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"median {Percentile(50).Rounded()}, p99 {Percentile(99).Rounded()}, max {Max.Rounded()}");

    /// <summary>Returns the number of durations in each bucket that is not empty.</summary>
    internal SortedDictionary<int, long> Buckets()
    {
        SortedDictionary<int, long> buckets = [];
        for (int i = 0; i < _buckets.Length; i++)
        {
            if (_buckets[i] > 0)
            {
                buckets.Add(i, _buckets[i]);
            }
        }

        return buckets;
    }

    /// <summary>
    /// Creates an instance from the values of <see cref="Buckets"/> and <see cref="Max"/>; returns null if they are
    /// inconsistent.
    /// </summary>
    internal static Spans? Of(SortedDictionary<int, long> buckets, Duration max)
    {
        Spans histogram = new() { Max = max };
        if (max < Duration.Zero || (buckets.Count == 0 && max > Duration.Zero))
        {
            return null;
        }

        foreach ((int bucket, long count) in buckets)
        {
            if (bucket < 0 || bucket > BucketOf(max.Nanos) || count <= 0 || histogram.Count + count < 0)
            {
                return null;
            }

            Array.Resize(ref histogram._buckets, Math.Max(histogram._buckets.Length, bucket + 1));
            histogram._buckets[bucket] = count;
            histogram.Count += count;
        }

        return histogram;
    }

    private static int BucketOf(long nanos)
    {
        int power = Math.Max(0, BitOperations.Log2((ulong)nanos | 1) - Bits);
        return (power << Bits) + (int)(nanos >> power);
    }

    // Returns the longest duration that belongs to a bucket.
    private static long UpperBoundOf(int bucket)
    {
        int power = Math.Max(0, (bucket >> Bits) - 1);
        long first = bucket - ((long)power << Bits);
        return ((first + 1) << power) - 1;
    }
}
