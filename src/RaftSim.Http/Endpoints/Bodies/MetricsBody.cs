using System.Globalization;
using RaftSim.Server;

namespace RaftSim.Http.Bodies;

/// <summary>Writes the body of <c>GET /v1/metrics</c>. Source: Nomad HTTP API, "Metrics".</summary>
internal static class MetricsBody
{
    /// <summary>Returns the body with the current metrics.</summary>
    public static byte[] Encode(MetricsSnapshot metrics, bool pretty) => NomadJson.Encode(pretty, json =>
    {
        json.BeginObject();
        json.Name("Counters");
        json.BeginArray();
        if (metrics.Leader is { RecentEntries: > 0 and long entries })
        {
            // Each entry increments the counter by one.
            WriteSample(json, MetricsSnapshot.ApplyCounterName, new(entries, entries, Min: 1, Max: 1, Deviation: 0));
        }

        json.EndArray();
        json.Name("Gauges");
        json.Array(metrics.Gauges, gauge =>
        {
            json.BeginObject();
            WriteLabels(json);
            json.Text("Name", gauge.Key);
            json.Float("Value", gauge.Value);
            json.EndObject();
        });
        json.Name("Points");
        json.BeginArray();
        json.EndArray();
        json.Name("PrecisionGauges");
        json.BeginArray();
        json.EndArray();
        json.Name("Samples");
        json.BeginArray();
        if (metrics.Leader is { RecentContacts: [_, ..] contacts })
        {
            WriteSample(json, MetricsSnapshot.LastContactName, Aggregate.Of(contacts));
        }

        json.EndArray();
        json.Text("Timestamp", TimeProvider.System.GetUtcNow()
            .ToString("yyyy-MM-dd HH:mm:ss '+0000 UTC'", CultureInfo.InvariantCulture));
        json.EndObject();
    });

    private static void WriteSample(NomadJson json, string name, Aggregate values)
    {
        json.Element();
        json.BeginObject();
        json.Number("Count", values.Count);
        WriteLabels(json);
        json.Float("Max", values.Max);
        json.Float("Mean", values.Sum / values.Count);
        json.Float("Min", values.Min);
        json.Text("Name", name);
        json.Float("Rate", values.Sum / LeaderStats.IntervalSeconds);
        json.Float("Stddev", values.Deviation);
        json.Float("Sum", values.Sum);
        json.EndObject();
    }

    private static void WriteLabels(NomadJson json)
    {
        json.Name("Labels");
        json.BeginObject();
        json.EndObject();
    }

    // The standard deviation is that of a sample, as in Nomad.
    private sealed record Aggregate(long Count, double Sum, double Min, double Max, double Deviation)
    {
        public static Aggregate Of(IReadOnlyList<long> values)
        {
            double mean = values.Average();
            double squares = values.Sum(value => (value - mean) * (value - mean));
            return new(
                values.Count, values.Sum(), values.Min(), values.Max(), Math.Sqrt(squares / Math.Max(1, values.Count - 1)));
        }
    }
}
