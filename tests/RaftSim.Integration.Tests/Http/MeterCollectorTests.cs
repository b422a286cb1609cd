using System.Diagnostics.Metrics;
using System.Text;
using RaftSim.Http;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests how instruments become Prometheus's text. Source: Prometheus, "Exposition formats".</summary>
[Deterministic]
public sealed class MeterCollectorTests : IDisposable
{
    private const string MeterName = "Collected";

    private static readonly KeyValuePair<string, object?> _server = new("server", "s1");

    private readonly Meter _meter = new(MeterName);
    private readonly MeterCollector _collector = new(MeterName);

    public void Dispose()
    {
        _meter.Dispose();
        _collector.Dispose();
    }

    [Fact]
    public void A_counter_keeps_its_total_across_scrapes_and_restarts_of_its_server()
    {
        using (Meter earlier = new(MeterName))
        {
            Counter<long> counter = earlier.CreateCounter<long>("a.writes", "{write}", "Writes.");
            Parallel.For(0, 5_000, _ => counter.Add(1, _server, new("peer.kind", "x")));
        }

        Assert.Equal(
            [
                "# HELP collected_a_writes ({write}) Writes.", "# TYPE collected_a_writes counter",
                """collected_a_writes{peer_kind="x",server="s1"} 5000""",
            ],
            Scrape());
        _meter.CreateCounter<long>("a.writes").Add(1, _server, new("peer.kind", "x"));
        Assert.Equal("""collected_a_writes{peer_kind="x",server="s1"} 5001""", Scrape()[^1]);
    }

    [Fact]
    public void A_stopped_server_is_left_out_until_it_runs_again()
    {
        MeterOptions ofServer = new(MeterName) { Tags = [_server] };
        using (Meter stopped = new(ofServer))
        {
            stopped.CreateCounter<long>("writes").Add(2, _server);
        }

        Assert.Empty(Scrape());
        using Meter restarted = new(ofServer);
        restarted.CreateCounter<long>("writes").Add(1, _server);
        Assert.Equal("""collected_writes{server="s1"} 3""", Scrape()[^1]);
    }

    [Fact]
    public void A_bucket_counts_the_values_up_to_its_bound()
    {
        Histogram<double> histogram =
            _meter.CreateHistogram<double>("time", "s", "", null, new() { HistogramBucketBoundaries = [0.000_025, 0.000_1, 1] });
        histogram.Record(0.5, _server);
        histogram.Record(1, _server);
        histogram.Record(2, _server);

        Assert.Equal(
            [
                "# TYPE collected_time histogram",
                """collected_time_bucket{server="s1",le="2.5e-05"} 0""",
                """collected_time_bucket{server="s1",le="0.0001"} 0""",
                """collected_time_bucket{server="s1",le="1"} 2""",
                """collected_time_bucket{server="s1",le="+Inf"} 3""",
                """collected_time_sum{server="s1"} 3.5""",
                """collected_time_count{server="s1"} 3""",
            ],
            Scrape()[1..]);
    }

    [Fact]
    public void A_gauge_has_only_what_it_reports_at_the_scrape()
    {
        List<Measurement<int>> reported = [new(7, _server), new(7, _server)];
        _meter.CreateObservableGauge<int>("depth", () => reported);
        Assert.Equal(["# TYPE collected_depth gauge", """collected_depth{server="s1"} 7"""], Scrape()[1..]);

        reported.Clear();

        Assert.Empty(Scrape());
    }

    // Text from users stays within its label, and does not control a terminal.
    [Fact]
    public void Labels_are_escaped()
    {
        _meter.CreateCounter<long>("escaped").Add(1, new KeyValuePair<string, object?>("server", "a\"b\\c\nd\r\u001b[2J"));

        Assert.Equal("""collected_escaped{server="a\"b\\c\nd\\u000d\\u001b[2J"} 1""", Scrape()[^1]);
    }

    private string[] Scrape()
    {
        PrometheusWriter writer = new();
        _collector.WriteTo(writer);
        return Encoding.UTF8.GetString(writer.ToUtf8()).Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
