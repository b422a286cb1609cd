using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Tls;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests that the metrics mean what Prometheus takes them to mean. Source: Prometheus, "Exposition formats".</summary>
public sealed partial class PrometheusTests
{
    private const string Path = "/v1/metrics?format=prometheus";

    // After a restart, the counter of applied entries begins again. It does not count the log that is replayed, which
    // would look like a burst of writes. A stopped server has no value.
    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    public async Task A_replayed_log_is_not_counted(string engine)
    {
        const int Writes = 20;
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            servers: 1, directory.Path, new LoopbackHub(), _ => new SumMachine(), engine: engine);
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await using ApiServer api = await ApiServer.StartAsync(server);
        await TestBed.AddAsync(server, Writes);
        Assert.True(await AppliedAsync(api) >= Writes);

        await server.StopAsync().DefaultTimeout();
        Assert.Null(await AppliedAsync(api));
        await server.StartAsync().DefaultTimeout();
        await TestBed.AddAsync(server, 1);

        Assert.InRange(await AppliedAsync(api) ?? 0, 1, Writes - 1);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_last_contact_grows_while_a_voter_is_silent_and_only_the_leader_counts_entries(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            hub: new LoopbackHub(), stateMachine: _ => new SumMachine(), configure: TestBed.KeepDeadServers, engine: engine);
        await TestBed.AddAsync(cluster.Servers[0], times: 20);
        await using ApiServer first = await ApiServer.StartAsync(cluster.Servers[0]);
        await using ApiServer second = await ApiServer.StartAsync(cluster.Servers[1]);
        await using ApiServer third = await ApiServer.StartAsync(cluster.Servers[2]);
        Assert.InRange(await AppliedAsync(first) + await AppliedAsync(second) + await AppliedAsync(third) ?? 0, 15, 39);

        await cluster.StabilizeAsync();
        await cluster.Servers[2].KillAsync().DefaultTimeout();

        await Wait.UntilAsync(async () => await LastContactAsync(first) > 1_500 || await LastContactAsync(second) > 1_500);

        static Task<double?> LastContactAsync(ApiServer api) =>
            ValueAsync(api, "nomad_raft_leader_lastContact{quantile=\"0.99\"}");
    }

    // An alert on an increase needs a sample from before it. The certificate counts whichever port uses it.
    [Theory]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, true)]
    [InlineData(Engines.Builtin, false)]
    public async Task The_first_scrape_has_every_metric_of_the_recommended_alerts(string engine, bool encryptsRpc)
    {
        string[] alerted = [.. AlertedMetric().Matches(Golden.Read("docs/guides/PRODUCTION.md")).Select(static one => one.Value)];
        Assert.Contains("raftsim_raftsim_threadpool_starvation", alerted);
        using TestAuthority authority = new();
        TlsOptions tls = authority.Issue();
        await using LocalCluster cluster = await TestBed.StartAsync(configure: options =>
        {
            // A scrape also has the servers of other tests.
            options.Name = $"alerts-{options.Name}";
            (options.Tls.CaFile, options.Tls.CertFile, options.Tls.KeyFile) = (tls.CaFile, tls.CertFile, tls.KeyFile);
            options.Tls.Rpc = encryptsRpc;
            options.Tls.Http = true;
        }, engine: engine);
        await cluster.StabilizeAsync();

        // Only the leader reports autopilot's metrics, and it may change between two scrapes.
        await Wait.UntilAsync(async () =>
        {
            List<string[]> missing = [];
            foreach (LocalServer server in cluster.Servers)
            {
                string[] lines = await FirstScrapeAsync(server);
                missing.Add(Array.FindAll(alerted, name => !lines.Any(line =>
                    line.StartsWith($"{name} ", StringComparison.Ordinal)
                    || line.StartsWith($"{name}{{server=\"{server.Name}\"", StringComparison.Ordinal))));
                Assert.DoesNotContain(missing[^1], static name => !name.Contains("_autopilot_", StringComparison.Ordinal));
            }

            return missing.Exists(static names => names is []);
        });
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task The_first_scrape_and_the_log_show_a_full_table_of_keys(string engine)
    {
        ListeningLogger logger = new();
        using LoggerFactory loggers = new([logger.AsProvider()]);
        await using LocalCluster cluster =
            await TestBed.StartAsync(1, null, new LoopbackHub(), static _ => new SumMachine(), Configure, engine, loggers);
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await using ApiServer api = await ApiServer.StartAsync(server);
        foreach (string key in new[] { "a", "b", "c", "d", "e" })
        {
            await new RaftClient(server).ApplyAsync(SumMachine.Add(1).Payload, new IdempotencyKey(key)).DefaultTimeout();
        }

        string[] lines = (await api.SendAsync("GET", Path)).Text.Split('\n');

        Assert.Contains(
            $"raftsim_raftsim_requests{{kind=\"ProposeRequest\",outcome=\"Done\",server=\"{server.Name}\"}} 5", lines);
        Assert.Contains($"raftsim_raftsim_idempotency_keys{{server=\"{server.Name}\"}} 5", lines);
        Assert.Contains($"raftsim_raftsim_idempotency_keys_max{{server=\"{server.Name}\"}} 5", lines);
        await logger.LineWithAsync("is nearly full, with 4 of 5 keys");
        await logger.LineWithAsync("is full, with 5 of 5 keys");

        static void Configure(RaftServerOptions options)
        {
            // A scrape also has the servers of other tests and of earlier runs.
            options.Name = $"keys-{Guid.NewGuid():N}";
            options.IdempotencyKeysMax = 5;
        }
    }

    [Fact]
    public async Task Counters_are_declared_as_counters()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1, hub: new LoopbackHub());
        await using ApiServer api = await ApiServer.StartAsync(await cluster.WaitForLeaderAsync().DefaultTimeout());
        await api.SendAsync("GET", Path);

        string[] lines = (await api.SendAsync("GET", Path)).Text.Split('\n');

        Assert.Contains("# TYPE nomad_raft_apply counter", lines);
        Assert.Contains("# TYPE raftsim_raftsim_requests counter", lines);
        Assert.Contains("# TYPE raftsim_raftsim_requests_waiting gauge", lines);
        Assert.Contains("# TYPE raftsim_raftsim_request_duration histogram", lines);
    }

    // A name in the first column of a table.
    [GeneratedRegex(@"(?<=^\|[^|\n]*`)(nomad|raftsim)_\w+", RegexOptions.Multiline | RegexOptions.ExplicitCapture, 10_000)]
    private static partial Regex AlertedMetric();

    private static async Task<string[]> FirstScrapeAsync(IOperator server)
    {
        await using ApiServer api = await ApiServer.StartAsync(server);
        return (await api.SendAsync("GET", Path)).Text.Split('\n');
    }

    private static Task<double?> AppliedAsync(ApiServer api) => ValueAsync(api, "nomad_raft_apply");

    private static async Task<double?> ValueAsync(ApiServer api, string name) =>
        (await api.SendAsync("GET", Path)).Text.Split('\n')
        .Where(line => line.StartsWith(name + " ", StringComparison.Ordinal))
        .Select(double? (line) => double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture))
        .SingleOrDefault();
}
