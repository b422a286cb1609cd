using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Prometheus;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>
/// Writes metrics in the Prometheus format: those with Nomad's names, the server's own instruments, and those of
/// the process.
/// </summary>
internal sealed class PrometheusText : IDisposable
{
    private const string ContentType = "text/plain; version=0.0.4; charset=utf-8; escaping=underscores";

    // The adapter evicts metrics that have not changed for a while. A counter would then restart at 1, which no alert would
    // detect, so counters get the longest expiry that the adapter allows. Gauges are set on every scrape, so an old one is
    // stale, such as those of a former leader.
    private static readonly TimeSpan _counterTtl = TimeSpan.FromDays(1);
    private static readonly TimeSpan _gaugeTtl = TimeSpan.FromSeconds(5);

    private readonly CollectorRegistry _registry = Metrics.NewCustomRegistry();
    private readonly SemaphoreSlim _writeLock = new(1, 1);
    private readonly MetricFactory _metrics;
    private readonly List<Gauge> _published = [];
    private readonly ConcurrentDictionary<string, string> _typeLines = new(StringComparer.Ordinal);
    private readonly IDisposable _counters;
    private readonly IDisposable _gauges;

    /// <summary>Starts to collect metrics. Until then, instruments cost nothing.</summary>
    public PrometheusText()
    {
        _metrics = Metrics.WithCustomRegistry(_registry);
        DeclareCounter(NameOf(MetricsSnapshot.ApplyCounterName));
        DotNetStats.Register(_registry);
        _counters = Listen(_counterTtl, static instrument => !instrument.IsObservable);
        _gauges = Listen(_gaugeTtl, static instrument => instrument.IsObservable);
    }

    /// <summary>Writes all metrics, including the given ones.</summary>
    public async Task<ApiResult> WriteAsync(MetricsSnapshot stats, CancellationToken cancellation)
    {
        await _writeLock.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            // A former leader must not keep publishing its last autopilot metrics.
            _published.ForEach(static gauge => gauge.Unpublish());
            _published.Clear();
            foreach ((string name, double value) in stats.Gauges)
            {
                Publish(name, name, value);
            }

            if (stats.Leader is { } leader)
            {
                Publish(
                    MetricsSnapshot.ApplyCounterName, "Entries that this server has committed as the leader.", leader.Entries);
            }

            MemoryStream text = new();
            await using (text.ConfigureAwait(false))
            {
                await _registry.CollectAndExportAsTextAsync(text, cancellation).ConfigureAwait(false);
                text.Write(Encoding.UTF8.GetBytes(stats.Leader is { } measured ? ContactSummary(measured) : ""));
                return new ApiResult(StatusCodes.Status200OK, ContentType, PostProcess(text));
            }
        }
        finally
        {
            _writeLock.Release();
        }
    }

    /// <summary>Stops collecting metrics.</summary>
    public void Dispose()
    {
        _counters.Dispose();
        _gauges.Dispose();
        _writeLock.Dispose();
    }

    // The library's summary would only see the values at each scrape.
    private static string ContactSummary(LeaderStats stats)
    {
        string name = NameOf(MetricsSnapshot.LastContactName);
        long[] sorted = [.. stats.RecentContacts.Order()];
        return string.Create(
            CultureInfo.InvariantCulture,
            $"# HELP {name} Time since the leader's last contact with each voter, in milliseconds.\n# TYPE {name} summary\n"
                + $"{name}_sum {stats.ContactSum}\n{name}_count {stats.ContactCount}\n")
            + Quantile(0.5) + Quantile(0.9) + Quantile(0.99);

        string Quantile(double rank) =>
            string.Create(CultureInfo.InvariantCulture, $"{name}{{quantile=\"{rank}\"}} {ValueAt(rank)}\n");

        double ValueAt(double rank) => sorted is [] ? double.NaN : sorted[(int)Math.Ceiling(rank * sorted.Length) - 1];
    }

    private IDisposable Listen(TimeSpan ttl, Func<Instrument, bool> filter) => MeterAdapter.StartListening(new()
    {
        Registry = _registry,
        MetricFactory = _metrics,
        MetricsExpireAfter = ttl,
        ResolveHistogramBuckets = static instrument =>
            instrument is Histogram<double> { Advice.HistogramBucketBoundaries: { } bounds }
                ? [.. bounds]
                : MeterAdapterOptions.DefaultHistogramBuckets,
        InstrumentFilterPredicate = instrument => filter(instrument) && Accept(instrument),
    });

    private bool Accept(Instrument instrument)
    {
        bool isOurs = string.Equals(instrument.Meter.Name, ServerMetrics.MeterName, StringComparison.Ordinal);
        if (isOurs && instrument is Counter<long> or Counter<double>)
        {
            DeclareCounter(NameOf($"{ServerMetrics.MeterName}.{instrument.Name}".ToLowerInvariant()));
        }

        return isOurs;
    }

    private void DeclareCounter(string name) => _typeLines[$"# TYPE {name} gauge"] = $"# TYPE {name} counter";

    private void Publish(string name, string help, double value)
    {
        Gauge gauge = _metrics.CreateGauge(NameOf(name), help);
        gauge.Set(value);
        _published.Add(gauge);
    }

    // The library declares the counters of .NET as gauges, and its own counters cannot return to 0 when a server restarts in
    // this process. In labels, it leaves all control characters but the newline as they are.
    private byte[] PostProcess(MemoryStream text)
    {
        string[] lines = Encoding.UTF8.GetString(text.GetBuffer(), 0, (int)text.Length).Split('\n');
        IEnumerable<string> corrected = lines.Select(line => _typeLines.GetValueOrDefault(line) ?? Escaped(line));
        return Encoding.UTF8.GetBytes(string.Join('\n', corrected));
    }

    // The format has no escapes for these characters, so the backslash is itself escaped.
    private static string Escaped(string line) => line.Any(char.IsControl)
        ? string.Concat(line.Select(static c => char.IsControl(c) ? $"\\\\u{(int)c:x4}" : $"{c}"))
        : line;

    private static string NameOf(string name) => name.Replace('.', '_');
}
