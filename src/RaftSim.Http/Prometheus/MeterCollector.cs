using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>
/// Collects the instruments of all meters with one name. It keeps each series of a counter or histogram for good, because one
/// that began again at 0 would hide an increase. A gauge has only the series that it reports at the scrape, so that a former
/// leader publishes nothing about autopilot. The series of a server that has stopped are left out until it runs again.
/// </summary>
internal sealed class MeterCollector : IDisposable
{
    private static readonly Lazy<MeterCollector> _ofServers = new(static () => new(ServerMetrics.MeterName));

    private readonly MeterListener _listener = new();
    private readonly ConcurrentDictionary<string, MetricFamily> _totals = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, MetricFamily> _gauges = new(StringComparer.Ordinal);

    // How many instruments each server has now, by its label.
    private readonly ConcurrentDictionary<string, int> _instrumentCounts = new(StringComparer.Ordinal);
    private readonly Lock _scrapeLock = new();

    /// <summary>Starts to collect.</summary>
    public MeterCollector(string meterName)
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (string.Equals(instrument.Meter.Name, meterName, StringComparison.Ordinal))
            {
                MetricFamily family = (instrument.IsObservable ? _gauges : _totals)
                    .GetOrAdd(instrument.Name, static (_, first) => new(first), instrument);
                listener.EnableMeasurementEvents(instrument, family);
                Count(instrument, 1);
            }
        };
        _listener.MeasurementsCompleted = (instrument, _) => Count(instrument, -1);
        _listener.SetMeasurementEventCallback<int>(static (from, value, tags, family) => Record(from, value, tags, family));
        _listener.SetMeasurementEventCallback<long>(static (from, value, tags, family) => Record(from, value, tags, family));
        _listener.SetMeasurementEventCallback<double>(Record);
        _listener.Start();
    }

    /// <summary>
    /// Returns the collector for the servers of this process, which starts at the first call. All ports share it, so that they
    /// report the same totals, and a measurement is processed once.
    /// </summary>
    public static MeterCollector OfServers() => _ofServers.Value;

    /// <summary>Reads the gauges, and writes all metrics.</summary>
    public void WriteTo(PrometheusWriter writer)
    {
        lock (_scrapeLock)
        {
            foreach (MetricFamily gauge in _gauges.Values)
            {
                gauge.Clear();
            }

            _listener.RecordObservableInstruments();
            HashSet<string> stopped = _instrumentCounts.Where(static one => one.Value == 0).Select(static one => one.Key)
                .ToHashSet(StringComparer.Ordinal);
            foreach ((_, MetricFamily family) in _totals.Concat(_gauges).OrderBy(static one => one.Key, StringComparer.Ordinal))
            {
                family.WriteTo(writer, stopped);
            }
        }
    }

    /// <summary>Stops collecting.</summary>
    public void Dispose() => _listener.Dispose();

    private void Count(Instrument instrument, int change)
    {
        foreach ((string key, object? value) in instrument.Meter.Tags ?? [])
        {
            string label = PrometheusWriter.Label(key, $"{value}");
            _instrumentCounts.AddOrUpdate(label, static (_, first) => first, static (_, count, more) => count + more, change);
        }
    }

    private static void Record(Instrument from, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
    {
        var family = (MetricFamily)state!;
        if (from.IsObservable)
        {
            family.Set(value, tags);
        }
        else
        {
            family.Add(value, tags);
        }
    }
}
