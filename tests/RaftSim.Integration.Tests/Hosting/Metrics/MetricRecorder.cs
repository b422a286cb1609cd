using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>A measurement that a listener has received.</summary>
internal sealed record MetricSample(string Name, double Value, IReadOnlyDictionary<string, object?> Tags)
{
    public string Server => (string)Tags["server"]!;
}

/// <summary>
/// Listens to the servers with a given name prefix. Tests run in parallel in one process, and every listener gets the
/// measurements of all servers.
/// </summary>
internal sealed class MetricRecorder : IDisposable
{
    private readonly string _prefix;
    private readonly MeterListener _listener = new();
    private readonly ConcurrentQueue<MetricSample> _told = new();
    private readonly ConcurrentQueue<Instrument> _instruments = new();

    public MetricRecorder(string prefix)
    {
        _prefix = prefix;
        _listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Meter.Name == ServerMetrics.MeterName)
            {
                _instruments.Enqueue(instrument);
                self.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<int>((what, value, tags, _) => Take(what, value, tags));
        _listener.SetMeasurementEventCallback<long>((what, value, tags, _) => Take(what, value, tags));
        _listener.SetMeasurementEventCallback<double>((what, value, tags, _) => Take(what, value, tags));
        _listener.Start();
    }

    /// <summary>The instruments of all servers, including those of other tests.</summary>
    public IEnumerable<Instrument> Instruments => _instruments;

    /// <summary>Returns all measurements of an instrument so far.</summary>
    public IReadOnlyList<MetricSample> Of(string name) => [.. _told.Where(measured => measured.Name == name)];

    /// <summary>Reads all gauges, and returns their values together with everything that was counted meanwhile.</summary>
    public IReadOnlyList<MetricSample> Collect()
    {
        int before = _told.Count;
        _listener.RecordObservableInstruments();
        return [.. _told.Skip(before)];
    }

    public void Dispose() => _listener.Dispose();

    private void Take(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        MetricSample measured = new(instrument.Name, value, new Dictionary<string, object?>(tags.ToArray()));
        if (measured.Server.StartsWith(_prefix, StringComparison.Ordinal))
        {
            _told.Enqueue(measured);
        }
    }
}
