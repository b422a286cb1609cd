using System.Globalization;

namespace RaftSim.Http.Nomad;

/// <summary>Writes the body of <c>GET /v1/metrics</c>. Source: Nomad HTTP API, "Metrics".</summary>
internal static class MetricsBody
{
    // The interval over which Nomad aggregates its metrics.
    private const double IntervalSeconds = 10;

    /// <summary>Returns the body with the current metrics.</summary>
    public static byte[] Encode(Figures figures, bool pretty) => NomadJson.Reply(pretty, json =>
    {
        json.BeginObject();
        json.Name("Counters");
        json.BeginArray();
        if (figures.Applied is { } applied)
        {
            WriteSample(json, Figures.AppliedName, [applied]);
        }

        json.EndArray();
        json.Name("Gauges");
        json.Array(figures.Gauges, gauge =>
        {
            json.BeginObject();
            WriteLabels(json);
            json.Text("Name", gauge.Key);
            json.Real("Value", gauge.Value);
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
        if (figures.Contacts.Count > 0)
        {
            WriteSample(json, Figures.ContactsName, figures.Contacts);
        }

        json.EndArray();
        json.Text("Timestamp", TimeProvider.System.GetUtcNow()
            .ToString("yyyy-MM-dd HH:mm:ss '+0000 UTC'", CultureInfo.InvariantCulture));
        json.EndObject();
    });

    private static void WriteSample(NomadJson json, string name, IReadOnlyList<double> values)
    {
        double mean = values.Average();
        json.Element();
        json.BeginObject();
        json.Number("Count", values.Count);
        WriteLabels(json);
        json.Real("Max", values.Max());
        json.Real("Mean", mean);
        json.Real("Min", values.Min());
        json.Text("Name", name);
        json.Real("Rate", values.Sum() / IntervalSeconds);
        json.Real("Stddev", Math.Sqrt(values.Average(value => (value - mean) * (value - mean))));
        json.Real("Sum", values.Sum());
        json.EndObject();
    }

    private static void WriteLabels(NomadJson json)
    {
        json.Name("Labels");
        json.BeginObject();
        json.EndObject();
    }
}
