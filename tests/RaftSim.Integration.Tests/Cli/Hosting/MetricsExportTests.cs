using RaftSim.Integration.Tests.Cli.Otlp;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// Tests the export of metrics to an OpenTelemetry collector. An export covers all servers of this process, so no other test may
/// run any meanwhile.
/// </summary>
[TestGroup(TestGroup.Exclusive)]
public sealed class MetricsExportTests : IDisposable
{
    private const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";
    private const string MetricsEndpoint = "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT";
    private const string Protocol = "OTEL_EXPORTER_OTLP_PROTOCOL";
    private const string FailureWarning = "warning: cannot export metrics";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("--otlp", "grpc")]
    [InlineData("--otlp", "http/protobuf")]
    [InlineData(Endpoint, "grpc")]
    public async Task Metrics_arrive_at_a_collector(string setting, string protocol)
    {
        await using Collector collector = await Collector.StartAsync(isGrpc: protocol is "grpc");
        Dictionary<string, string> environment = new(StringComparer.Ordinal)
        {
            ["OTEL_METRIC_EXPORT_INTERVAL"] = "100",
            ["OTEL_SERVICE_NAME"] = "autopilot",
            [Protocol] = protocol,
            [Endpoint] = setting is Endpoint ? collector.Url : "http://127.0.0.1:1",
        };
        string[] option = setting is Endpoint ? [] : [setting, collector.Url];
        await using InProcess run = InProcess.StartWith(
            _directory.Path, environment, ["cluster", "--ephemeral", "--servers", "2", "--base-port", "0", .. option]);

        ExportMetricsServiceRequest export = await collector.WaitForAsync(export =>
            Roles(export) is { Count: 2 } roles && roles.ContainsValue(3));

        Assert.Equal(["s1", "s2"], Roles(export).Keys.Order(StringComparer.Ordinal));
        Assert.Equal("autopilot", export.ResourceMetrics[0].Resource.Attributes
            .Single(attribute => attribute.Key is "service.name").Value.StringValue);
        Assert.Equal(protocol is "grpc" ? null : "/v1/metrics", collector.Path);
        Assert.Equal(0, await run.InterruptAsync());
        Assert.DoesNotContain(FailureWarning, run.Error.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("grpc", false)]
    [InlineData("http/protobuf", false)]
    [InlineData("grpc", true)]
    [InlineData("http/protobuf", true)]
    [Slow]
    public async Task A_failing_export_warns_once(string protocol, bool isClosed)
    {
        await using Collector otherProtocol = await Collector.StartAsync(isGrpc: protocol is not "grpc");
        string address = isClosed ? $"127.0.0.1:{ChildServer.FreePorts(1)[0]}" : new Uri(otherProtocol.Url).Authority;
        Dictionary<string, string> environment = new(StringComparer.Ordinal)
        {
            ["OTEL_METRIC_EXPORT_INTERVAL"] = "1",
            [Protocol] = protocol,
        };
        await using InProcess run = InProcess.StartWith(
            _directory.Path, environment,
            "cluster", "--ephemeral", "--servers", "1", "--base-port", "0", "--otlp", $"http://user:secret@{address}");

        await run.Error.WaitForAsync(FailureWarning);
        await run.Out.WaitForAsync("Try: ");
        Assert.Equal(0, await run.InterruptAsync());

        string warning = Assert.Single(
            run.Error.Text.Split('\n'), static line => line.StartsWith(FailureWarning, StringComparison.Ordinal));
        Assert.StartsWith($"{FailureWarning} to {address} with {protocol}: ", warning, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", run.Error.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("/general")]
    public async Task The_variables_for_metrics_come_first(string general)
    {
        await using Collector collector = await Collector.StartAsync(isGrpc: false);

        await RunBrieflyAsync(new(StringComparer.Ordinal)
        {
            [Endpoint] = general.Length > 0 ? collector.Url + general : "",
            [MetricsEndpoint] = collector.Url + "/own",
            [Protocol] = "grpc",
            ["OTEL_EXPORTER_OTLP_METRICS_PROTOCOL"] = "HTTP/protobuf",
            ["OTEL_EXPORTER_OTLP_HEADERS"] = "team=all",
            ["OTEL_EXPORTER_OTLP_METRICS_HEADERS"] = "team=metrics",
        },
        collector);

        Assert.Equal(("/own", "metrics"), (collector.Path, collector.Team));
    }

    [Theory]
    [InlineData("grpc", "team=a,,", "a")]
    [InlineData("http/protobuf", "team=a,,", "a")]
    [InlineData("grpc", "x=1, team = a%2Cb%2520=", "a,b%20=")]
    [InlineData("http/protobuf", "x=1, team = a%2Cb%2520=", "a,b%20=")]
    public async Task Headers_arrive_as_the_specification_says(string protocol, string headers, string team)
    {
        await using Collector collector = await Collector.StartAsync(isGrpc: protocol is "grpc");

        await RunBrieflyAsync(new(StringComparer.Ordinal)
        {
            [Endpoint] = collector.Url,
            [Protocol] = protocol,
            ["OTEL_EXPORTER_OTLP_HEADERS"] = headers,
            ["OTEL_exporter_otlp_headers"] = "not a variable of OpenTelemetry",
        },
        collector);

        Assert.Equal(team, collector.Team);
    }

    [Theory]
    [InlineData("OTEL_METRICS_EXPORTER", "None", false, false)]
    [InlineData("OTEL_METRICS_EXPORTER", "console", false, true)]
    [InlineData("OTEL_METRICS_EXPORTER", "console, otlp", true, true)]
    [InlineData("OTEL_METRICS_EXPORTER", "", true, false)]
    [InlineData("OTEL_SDK_DISABLED", "true", false, false)]
    public async Task The_export_can_be_turned_off(string name, string value, bool exports, bool warns)
    {
        await using Collector collector = await Collector.StartAsync(isGrpc: false);

        string errors = await RunBrieflyAsync(
            new(StringComparer.Ordinal) { [Endpoint] = collector.Url, [Protocol] = "http/protobuf", [name] = value },
            exports ? collector : null);

        Assert.Equal(exports, collector.Path is not null);
        string warning = $"warning: {name} \"console\" is ignored: must be otlp or none";
        Assert.Equal(warns, errors.Contains(warning, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("--otlp", "collector:4317")]
    [InlineData("--otlp", "")]
    [InlineData(Endpoint, "ftp://collector")]
    [InlineData(MetricsEndpoint, "collector")]
    public async Task A_wrong_address_is_reported(string setting, string url)
    {
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { [setting is "--otlp" ? Endpoint : setting] = url };
        string[] option = setting is "--otlp" ? [setting, url] : [];

        string line = await InProcess.FailAsync(
            _directory.Path, environment, ["cluster", "--ephemeral", "--base-port", "0", .. option]);

        Assert.Equal($"error: {setting} \"{url}\": must be a URL such as http://collector:4317", line);
    }

    [Theory]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "secret")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "a=1,,b=secret")]
    [InlineData("OTEL_EXPORTER_OTLP_METRICS_HEADERS", "api key=secret")]
    [InlineData("OTEL_EXPORTER_OTLP_METRICS_HEADERS", "a=secret%0Ab")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "=secret")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "secret=1,secret=2")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "a=1,A=secret")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "User-Agent=secret")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "te=secret")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "Content-Type=secret")]
    [InlineData("OTEL_EXPORTER_OTLP_METRICS_HEADERS", "grpc-accept-encoding=secret")]
    [InlineData("OTEL_EXPORTER_OTLP_CLIENT_KEY", "missing.pem")]
    [InlineData("OTEL_EXPORTER_OTLP_CERTIFICATE", "missing.pem")]
    [InlineData("OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE", "missing.pem")]
    public async Task Unusable_credentials_are_reported(string name, string value)
    {
        Dictionary<string, string> environment = new(StringComparer.Ordinal)
        {
            [Endpoint] = $"https://127.0.0.1:{ChildServer.FreePorts(1)[0]}",
            [name] = value,
        };

        string line = await InProcess.FailAsync(_directory.Path, environment, "cluster", "--ephemeral", "--base-port", "0");

        Assert.StartsWith($"error: {name}: must ", line, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", line, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("false")]
    [InlineData("TRUE")]
    public async Task Each_malformed_value_gets_a_warning_unless_the_export_is_disabled(string disabled)
    {
        await using Collector collector = await Collector.StartAsync(isGrpc: true);
        Dictionary<string, string> malformed = new(StringComparer.Ordinal)
        {
            ["OTEL_DOTNET_EXPERIMENTAL_OTLP_RETRY"] = "disk",
            ["OTEL_EXPORTER_OTLP_COMPRESSION"] = "zip",
            ["OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE"] = "7",
            [Protocol] = "http/json",
            ["OTEL_EXPORTER_OTLP_TIMEOUT"] = "-5",
            ["OTEL_METRIC_EXPORT_TIMEOUT"] = "10s",
            ["OTEL_RESOURCE_ATTRIBUTES"] = "team",
        };
        bool exports = disabled is "false";

        string errors = await RunBrieflyAsync(
            new(malformed) { ["OTEL_SDK_DISABLED"] = disabled, [Endpoint] = exports ? collector.Url : "collector" },
            exports ? collector : null);

        Assert.Equal(
            exports ? malformed.Select(static one => $"warning: {one.Key} \"{one.Value}\"") : [],
            errors.Split('\n').Where(static line => line.Contains("OTEL_", StringComparison.Ordinal))
                .Select(static line => line.Split(" is ignored: must be ")[0]));
    }

    // Starts a server, waits for an export if one is expected, and stops it, which would export the metrics a last time.
    // Returns the error output.
    private async Task<string> RunBrieflyAsync(Dictionary<string, string> environment, Collector? expecting)
    {
        environment["OTEL_METRIC_EXPORT_INTERVAL"] = "100";
        await using InProcess run = InProcess.StartWith(
            _directory.Path, environment, "cluster", "--ephemeral", "--servers", "1", "--base-port", "0");
        await run.Out.WaitForAsync("Try: ");
        await (expecting?.WaitForAsync(static _ => true) ?? Task.CompletedTask);
        Assert.Equal(0, await run.InterruptAsync());
        return run.Error.Text;
    }

    // Returns the role of each server by its name.
    private static Dictionary<string, long> Roles(ExportMetricsServiceRequest export) => export.ResourceMetrics
        .SelectMany(resource => resource.ScopeMetrics)
        .SelectMany(scope => scope.Metrics)
        .Where(metric => metric.Name is "raftsim.role")
        .SelectMany(metric => metric.Gauge.DataPoints)
        .ToDictionary(
            point => point.Attributes.Single(tag => tag.Key is "server").Value.StringValue,
            point => point.AsInt,
            StringComparer.Ordinal);
}
