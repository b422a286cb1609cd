using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using RaftSim.Cli.Settings;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Cli.Hosting;

/// <summary>
/// Sends the metrics of the servers of this process to an OpenTelemetry collector. Source: OpenTelemetry's specification,
/// "Environment Variable Specification" and "OpenTelemetry Protocol Exporter".
/// </summary>
internal static class MetricsExport
{
    private const string GeneralPrefix = "OTEL_EXPORTER_OTLP_";
    private const string MetricsPrefix = GeneralPrefix + "METRICS_";
    private const string Endpoint = "ENDPOINT";
    private const string Exporter = "OTEL_METRICS_EXPORTER";
    private const string UrlRule = "must be a URL such as http://collector:4317";

    /// <summary>
    /// Starts the export if <c>--otlp</c> or the OpenTelemetry environment variables enable it. Disposing the result stops it.
    /// Throws <see cref="UsageException"/> if the collector endpoint is not a URL.
    /// </summary>
    public static IDisposable? Start(SettingValues values, Terminal terminal)
    {
        // An empty variable is treated as unset.
        Dictionary<string, string?> variables = terminal.Environment
            .Where(static one => one.Key.StartsWith("OTEL_", StringComparison.Ordinal) && one.Value.Length > 0)
            .ToDictionary(static one => one.Key, static string? (one) => one.Value, StringComparer.Ordinal);
        if (values.TextOrNull(KnownSettings.Otlp) is { } endpoint)
        {
            variables[GeneralPrefix + Endpoint] = IsUrl(endpoint) ? endpoint : throw values.Invalid(KnownSettings.Otlp, UrlRule);
            variables.Remove(MetricsPrefix + Endpoint);
        }
        else if (!IsEnabled(variables, terminal))
        {
            return null;
        }

        string name = variables.ContainsKey(MetricsPrefix + Endpoint) ? MetricsPrefix + Endpoint : GeneralPrefix + Endpoint;
        return variables.GetValueOrDefault(name) is { } url && !IsUrl(url)
            ? throw new UsageException($"{name} {GoText.Quote(url)}: {UrlRule}")
            : Export(variables, terminal);
    }

    private static bool IsEnabled(Dictionary<string, string?> variables, Terminal terminal)
    {
        if (variables.GetValueOrDefault(Exporter) is not { } list)
        {
            return variables.ContainsKey(GeneralPrefix + Endpoint) || variables.ContainsKey(MetricsPrefix + Endpoint);
        }

        string[] exporters = list.ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries);
        foreach (string other in exporters.Where(static exporter => exporter is not ("otlp" or "none")))
        {
            terminal.Error.WriteLine($"warning: {Exporter} {GoText.Quote(other)} is ignored: must be otlp or none");
        }

        return exporters.Contains("otlp", StringComparer.Ordinal);
    }

    private static ExportFailureListener Export(Dictionary<string, string?> variables, Terminal terminal)
    {
        // The SDK reads only the general variables, so copy the metrics-specific ones over them.
        foreach (string name in variables.Keys.Where(static key => key.StartsWith(MetricsPrefix, StringComparison.Ordinal))
            .ToList())
        {
            variables[GeneralPrefix + name[MetricsPrefix.Length..]] = variables[name];
        }

        string protocol = variables.GetValueOrDefault(GeneralPrefix + "PROTOCOL")?.ToLowerInvariant() ?? "grpc";
        if (protocol is not ("grpc" or "http/protobuf"))
        {
            terminal.Error.WriteLine(
                $"warning: the OTLP protocol {GoText.Quote(protocol)} is ignored: must be grpc or http/protobuf");
        }

        variables[MetricsPrefix + "PROTOCOL"] = protocol;
        variables[GeneralPrefix + "PROTOCOL"] = protocol;
        IConfiguration environment = new ConfigurationBuilder().AddInMemoryCollection(variables).Build();
        MeterProvider provider = Sdk.CreateMeterProviderBuilder()
            .ConfigureServices(services => services.AddSingleton(environment))
            .SetResourceBuilder(ResourceBuilder.CreateEmpty()
                .AddService("raftsim").AddTelemetrySdk().AddEnvironmentVariableDetector())
            .AddMeter(ServerMetrics.MeterName)
            .AddOtlpExporter(options =>
            {
                // An endpoint set here is used verbatim: /v1/metrics is not appended.
                if (variables.GetValueOrDefault(MetricsPrefix + Endpoint) is { } url)
                {
                    options.Endpoint = new Uri(url);
                }
            })
            .Build();
        return new(provider, protocol is "http/protobuf" ? protocol : "grpc", terminal);
    }

    private static bool IsUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? uri) && uri is { Scheme: "http" or "https", Host.Length: > 0 };
}
