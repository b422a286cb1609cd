using System.Security.Cryptography;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using RaftSim.Cli.Settings;
using RaftSim.Client;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Cli.Hosting;

/// <summary>
/// Sends the metrics of the servers of this process to an OpenTelemetry collector. Source: OpenTelemetry's specification,
/// "Environment Variable Specification" and "OpenTelemetry Protocol Exporter".
/// </summary>
internal static class MetricsExport
{
    private const string GeneralPrefix = OtelVariables.GeneralPrefix;
    private const string MetricsPrefix = OtelVariables.MetricsPrefix;
    private const string Endpoint = "ENDPOINT";
    private const string Exporter = "OTEL_METRICS_EXPORTER";
    private const string UrlRule = "must be a URL such as http://collector:4317";

    /// <summary>
    /// Starts the export if <c>--otlp</c> or the OpenTelemetry environment variables enable it. Disposing the result stops it.
    /// Throws <see cref="UsageException"/> if the endpoint, the headers, the TLS files or the proxy are unusable.
    /// </summary>
    public static IDisposable? Start(SettingValues values, Terminal terminal)
    {
        // An empty variable is treated as unset. The SDK ignores the case of names, so it gets only those that are checked here.
        Dictionary<string, string?> variables = terminal.Environment
            .Where(static one => one.Key.StartsWith("OTEL_", StringComparison.Ordinal) && one.Value.Length > 0)
            .Where(static one => !one.Key.Any(char.IsLower))
            .ToDictionary(static one => one.Key, static string? (one) => one.Value, StringComparer.Ordinal);
        string? endpoint = values.TextOrNull(KnownSettings.Otlp);
        if (endpoint is not null)
        {
            variables[GeneralPrefix + Endpoint] = IsUrl(endpoint) ? endpoint : throw values.Invalid(KnownSettings.Otlp, UrlRule);
            variables.Remove(MetricsPrefix + Endpoint);
        }

        if (OtelVariables.IsDisabled(variables, terminal) || (endpoint is null && !IsEnabled(variables, terminal)))
        {
            return null;
        }

        string name = variables.ContainsKey(MetricsPrefix + Endpoint) ? MetricsPrefix + Endpoint : GeneralPrefix + Endpoint;
        if (variables.GetValueOrDefault(name) is { } url && !IsUrl(url))
        {
            throw new UsageException($"{name} {GoText.Quote(url)}: {UrlRule}");
        }

        Dictionary<string, string> headers = OtlpHeaders.Take(variables);
        RequireCertificateForKey(variables);
        OtelVariables.Check(variables, terminal);
        string[] files = [.. variables.Keys.Where(IsTlsFile).Order(StringComparer.Ordinal)];
        try
        {
            return Export(variables, headers, terminal);
        }
        catch (Exception e) when (files.Length > 0
            && e is IOException or UnauthorizedAccessException or InvalidOperationException or CryptographicException)
        {
            throw new UsageException($"{string.Join(", ", files)}: must name usable PEM files: {e.Message}", e);
        }
    }

    private static bool IsTlsFile(string name) => name.StartsWith(GeneralPrefix, StringComparison.Ordinal)
        && name.Split('_')[^1] is "CERTIFICATE" or "KEY";

    // The SDK would ignore the key.
    private static void RequireCertificateForKey(Dictionary<string, string?> variables)
    {
        if (Find("CLIENT_KEY") is { } key && Find("CLIENT_CERTIFICATE") is null)
        {
            throw new UsageException($"{key}: must be set together with {GeneralPrefix}CLIENT_CERTIFICATE");
        }

        string? Find(string suffix) => Array.Find([MetricsPrefix + suffix, GeneralPrefix + suffix], variables.ContainsKey);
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

    private static ExportFailureListener Export(
        Dictionary<string, string?> variables, Dictionary<string, string> headers, Terminal terminal)
    {
        // The SDK reads only the general variables, so copy the metrics-specific ones over them.
        foreach (string name in variables.Keys.Where(static key => key.StartsWith(MetricsPrefix, StringComparison.Ordinal))
            .ToList())
        {
            variables[GeneralPrefix + name[MetricsPrefix.Length..]] = variables[name];
        }

        string protocol = variables.GetValueOrDefault(GeneralPrefix + "PROTOCOL")?.ToLowerInvariant() ?? "grpc";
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

                UseHeaders(options, headers);
                UseProxies(options, new(terminal.EnvVar));
            })
            .Build();
        return new(provider, protocol, terminal);
    }

    private static void UseHeaders(OtlpExporterOptions options, Dictionary<string, string> headers)
    {
        Func<HttpClient> create = options.HttpClientFactory;
        options.HttpClientFactory = () =>
        {
            HttpClient client = create();
            foreach ((string name, string value) in headers)
            {
                client.DefaultRequestHeaders.TryAddWithoutValidation(name, value);
            }

            return client;
        };
    }

    private static void UseProxies(OtlpExporterOptions options, ProxyRules proxies)
    {
        if (proxies.ProblemFor(options.Endpoint) is { } problem)
        {
            throw new UsageException(problem);
        }

        // Only the SDK's own client loads the TLS files, and it has no setting for a proxy.
        HttpClient.DefaultProxy = proxies;
    }

    private static bool IsUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? uri) && uri is { Scheme: "http" or "https", Host.Length: > 0 };
}
