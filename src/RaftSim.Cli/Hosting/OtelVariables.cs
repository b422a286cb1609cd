using System.Globalization;
using RaftSim.Server;

namespace RaftSim.Cli.Hosting;

/// <summary>Checks the environment variables of the export of metrics, which the SDK would ignore silently or crash on.</summary>
internal static class OtelVariables
{
    /// <summary>The prefix of the exporter's variables for all signals.</summary>
    public const string GeneralPrefix = "OTEL_EXPORTER_OTLP_";

    /// <summary>The prefix of the variables that take precedence for metrics.</summary>
    public const string MetricsPrefix = GeneralPrefix + "METRICS_";

    private const string RetryDirectory = "OTEL_DOTNET_EXPERIMENTAL_OTLP_DISK_RETRY_DIRECTORY_PATH";

    /// <summary>Whether <c>OTEL_SDK_DISABLED</c> turns the export off.</summary>
    public static bool IsDisabled(Dictionary<string, string?> variables, Terminal terminal)
    {
        const string Name = "OTEL_SDK_DISABLED";
        RemoveIfMalformed(variables, Name, terminal);
        return string.Equals(variables.GetValueOrDefault(Name), "true", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Removes each malformed value with a warning, as OpenTelemetry's specification asks.</summary>
    public static void Check(Dictionary<string, string?> variables, Terminal terminal)
    {
        foreach (string name in variables.Keys.Order(StringComparer.Ordinal).ToList())
        {
            RemoveIfMalformed(variables, name, terminal);
        }
    }

    private static void RemoveIfMalformed(Dictionary<string, string?> variables, string name, Terminal terminal)
    {
        if (variables.GetValueOrDefault(name) is { } value && BrokenRule(name, value, variables) is { } rule)
        {
            terminal.Error.WriteLine($"warning: {name} {GoText.Quote(value)} is ignored: must be {rule}");
            variables.Remove(name);
        }
    }

    private static string? BrokenRule(string name, string value, Dictionary<string, string?> variables)
    {
        bool isPositive = int.TryParse(value, CultureInfo.InvariantCulture, out int number) && number > 0;
        return name.Replace(MetricsPrefix, GeneralPrefix, StringComparison.Ordinal) switch
        {
            "OTEL_SDK_DISABLED" => OneOf("true", "false"),
            "OTEL_METRIC_EXPORT_INTERVAL" or "OTEL_METRIC_EXPORT_TIMEOUT" or GeneralPrefix + "TIMEOUT" =>
                isPositive ? null : "a number of milliseconds above 0, such as 10000",
            "OTEL_METRIC_EXPORT_MAX_BATCH_SIZE" => isPositive ? null : "a number above 0",
            "OTEL_METRICS_EXEMPLAR_FILTER" => OneOf("always_on", "always_off", "trace_based"),
            "OTEL_RESOURCE_ATTRIBUTES" => ArePairs(value) ? null : "pairs such as team=a,zone=b",
            "OTEL_DOTNET_EXPERIMENTAL_OTLP_RETRY" =>
                Is("in_memory") || (Is("disk") && !string.IsNullOrWhiteSpace(variables.GetValueOrDefault(RetryDirectory)))
                    ? null
                    : $"in_memory, or disk with {RetryDirectory}",
            GeneralPrefix + "PROTOCOL" => OneOf("grpc", "http/protobuf"),
            GeneralPrefix + "COMPRESSION" => OneOf("gzip", "none"),
            GeneralPrefix + "TEMPORALITY_PREFERENCE" => OneOf("cumulative", "delta", "lowmemory"),
            GeneralPrefix + "DEFAULT_HISTOGRAM_AGGREGATION" =>
                OneOf("explicit_bucket_histogram", "base2_exponential_bucket_histogram"),
            _ => null,
        };

        bool Is(string choice) => value.Equals(choice, StringComparison.OrdinalIgnoreCase);

        string? OneOf(params string[] choices) => Array.Exists(choices, Is) ? null : string.Join(" or ", choices);
    }

    private static bool ArePairs(string list) => list.TrimEnd(',').Split(',')
        .All(static pair => pair.Split('=', 2, StringSplitOptions.TrimEntries) is [{ Length: > 0 }, _]);
}
