using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Tag = System.Collections.Generic.KeyValuePair<string, object?>;

namespace RaftSim.Http;

/// <summary>
/// The series of all instruments with one name. Only the first measurement of a series allocates or takes a lock.
/// </summary>
internal sealed class MetricFamily
{
    private readonly string _name;
    private readonly string _type;
    private readonly string _help;
    private readonly double[]? _bounds;
    private readonly ConcurrentDictionary<Tag[], Series> _series = new(new TagComparer());
    private readonly ConcurrentDictionary<Tag[], Series>.AlternateLookup<ReadOnlySpan<Tag>> _seriesByTags;

    /// <summary>Creates the family of a counter, a histogram or an observable gauge.</summary>
    public MetricFamily(Instrument instrument)
    {
        _name = PrometheusWriter.NameOf($"{instrument.Meter.Name}.{instrument.Name}".ToLowerInvariant());
        _help = $"({instrument.Unit}) {instrument.Description}";
        _seriesByTags = _series.GetAlternateLookup<ReadOnlySpan<Tag>>();
        _type = instrument.IsObservable ? "gauge" : "counter";
        if (instrument is Histogram<double> histogram)
        {
            _type = "histogram";
            _bounds = [.. histogram.Advice?.HistogramBucketBoundaries ?? [], double.PositiveInfinity];
        }
    }

    /// <summary>Adds a measurement of a counter or histogram.</summary>
    public void Add(double value, ReadOnlySpan<Tag> tags)
    {
        Series series = SeriesOf(tags);
        series.AddToSum(value);
        if (_bounds is not null)
        {
            int found = _bounds.AsSpan().BinarySearch(value);
            Interlocked.Increment(ref series.Buckets[found < 0 ? ~found : found]);
        }
    }

    /// <summary>Sets a gauge.</summary>
    public void Set(double value, ReadOnlySpan<Tag> tags) => SeriesOf(tags).Value = value;

    /// <summary>Forgets all series.</summary>
    public void Clear() => _series.Clear();

    /// <summary>Writes the series that have none of the given labels, if there are any.</summary>
    public void WriteTo(PrometheusWriter writer, HashSet<string> omitted)
    {
        Series[] shown = [.. _series.Values.Where(series => !omitted.Overlaps(series.Labels))];
        if (shown.Length == 0)
        {
            return;
        }

        writer.Begin(_name, _type, _help);
        foreach (Series series in shown)
        {
            if (_bounds is null)
            {
                writer.Sample(_name, series.Value, series.Labels);
                continue;
            }

            long count = 0;
            for (int i = 0; i < _bounds.Length; i++)
            {
                count += Volatile.Read(ref series.Buckets[i]);
                writer.Sample($"{_name}_bucket", count, [.. series.Labels, $"le=\"{PrometheusWriter.Format(_bounds[i])}\""]);
            }

            writer.Sample($"{_name}_sum", series.Value, series.Labels);
            writer.Sample($"{_name}_count", count, series.Labels);
        }
    }

    private Series SeriesOf(ReadOnlySpan<Tag> tags)
    {
        if (_seriesByTags.TryGetValue(tags, out Series? series))
        {
            return series;
        }

        Tag[] key = tags.ToArray();
        IEnumerable<string> labels = key.Select(static tag => PrometheusWriter.Label(tag.Key, tag.Value?.ToString() ?? ""));
        return _series.GetOrAdd(key, new Series([.. labels.Order(StringComparer.Ordinal)], new long[_bounds?.Length ?? 0]));
    }

    private sealed class Series(string[] labels, long[] buckets)
    {
        private double _value;

        public string[] Labels => labels;

        public long[] Buckets => buckets;

        // The value of a gauge, or the sum of the measurements.
        public double Value
        {
            get => Volatile.Read(ref _value);
            set => Volatile.Write(ref _value, value);
        }

        public void AddToSum(double value)
        {
            double sum;
            do
            {
                sum = Value;
            }
            while (!Interlocked.CompareExchange(ref _value, sum + value, sum).Equals(sum));
        }
    }

    private sealed class TagComparer : IEqualityComparer<Tag[]>, IAlternateEqualityComparer<ReadOnlySpan<Tag>, Tag[]>
    {
        public Tag[] Create(ReadOnlySpan<Tag> alternate) => alternate.ToArray();

        public bool Equals(Tag[]? x, Tag[]? y) => Equals(x.AsSpan(), y!);

        public bool Equals(ReadOnlySpan<Tag> alternate, Tag[] other)
        {
            bool isEqual = alternate.Length == other.Length;
            for (int i = 0; isEqual && i < other.Length; i++)
            {
                isEqual = string.Equals(alternate[i].Key, other[i].Key, StringComparison.Ordinal)
                    && object.Equals(alternate[i].Value, other[i].Value);
            }

            return isEqual;
        }

        public int GetHashCode(Tag[] obj) => GetHashCode((ReadOnlySpan<Tag>)obj);

        public int GetHashCode(ReadOnlySpan<Tag> alternate)
        {
            HashCode hash = default;
            foreach (Tag tag in alternate)
            {
                hash.Add(tag.Value);
            }

            return hash.ToHashCode();
        }
    }
}
