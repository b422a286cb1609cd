using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the command that a new user runs first.</summary>
public sealed partial class ClusterCommandTests : IDisposable
{
    /// <summary>Timings that make a cluster run several times as fast as by default.</summary>
    internal static readonly string[] Timings =
    [
        "--base-port", "0", "--election-timeout", "300ms", "--announce-interval", "100ms", "--failure-timeout", "1s",
        "--last-contact-threshold", "500ms", "--server-stabilization-time", "200ms",
        "--autopilot-state-interval", "100ms", "--autopilot-reconcile-interval", "200ms",
    ];

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task A_cluster_serves_the_API_stops_on_demand_and_continues(string engine)
    {
        string[] command = ["cluster", "--engine", engine, .. Timings];
        IReadOnlyList<string> addresses;
        string configuration;
        await using (InProcess run = InProcess.Start(_directory.Path, command))
        {
            addresses = await AddressesAsync(run);
            Assert.Equal(3, addresses.Count);

            // Each server prints its events on its own thread, so a follower may report this before the leader its election.
            await run.Out.WaitForAsync("autopilot configuration written");
            foreach (string address in NonEmpty(addresses))
            {
                Assert.Contains(
                    "\"Servers\":[",
                    await GetAsync(address, "/v1/operator/raft/configuration"),
                    StringComparison.Ordinal);
                await WaitForHealthAsync(address);
            }

            configuration = await GetAsync(addresses[0], "/v1/operator/autopilot/configuration");
            Assert.Contains("\"LastContactThreshold\":\"500ms\"", configuration, StringComparison.Ordinal);
            Assert.Equal(0, await run.InterruptAsync());
            Assert.True(run.Error.Text is "", run.Error.Text);
            Assert.Contains("leads in term", run.Out.Text, StringComparison.Ordinal);
            Assert.Equal(2, run.Out.Text.Split("autopilot configuration written").Length);
        }

        await using (InProcess again = InProcess.Start(_directory.Path, command))
        {
            Assert.Equal(addresses, await AddressesAsync(again));
            await again.Out.WaitForAsync("leads in term");
            Assert.Equal(configuration, await GetAsync(addresses[2], "/v1/operator/autopilot/configuration"));
            Assert.Equal(0, await again.InterruptAsync());
        }

        string line = await InProcess.FailAsync(_directory.Path, null, ["cluster", "--servers", "5"]);
        Assert.Matches(
            "^error: --servers \"5\": the directory .* contains a cluster of 3; use that number, or another --data-dir$",
            line);
    }

    // A local cluster has longer timeouts than servers on separate machines, so that a busy laptop does not make its servers
    // unhealthy. The user's settings override them.
    [Theory]
    [InlineData("2s")]
    [InlineData("300ms", "--last-contact-threshold", "300ms")]
    public async Task A_cluster_uses_long_timeouts_unless_the_user_sets_them(string threshold, params string[] given)
    {
        await using InProcess run = InProcess.Start(
            _directory.Path, ["cluster", "--ephemeral", "--servers", "1", "--base-port", "0", .. given]);
        string address = (await AddressesAsync(run))[0];
        await run.Out.WaitForAsync("autopilot configuration written");

        Assert.Contains(
            $"\"LastContactThreshold\":\"{threshold}\"",
            await GetAsync(address, "/v1/operator/autopilot/configuration"),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_ephemeral_cluster_leaves_no_files()
    {
        await using InProcess run = InProcess.Start(_directory.Path, ["cluster", "--ephemeral", "--servers", "1", .. Timings]);
        Assert.Single(await AddressesAsync(run));
        await run.Out.WaitForAsync("leads in term");

        Assert.Equal(0, await run.InterruptAsync());

        Assert.Empty(Directory.EnumerateFileSystemEntries(_directory.Path));
    }

    [Fact]
    public async Task A_cluster_has_the_requested_zones_versions_and_read_replicas()
    {
        await using InProcess run = InProcess.Start(_directory.Path,
        [
            "cluster", "--ephemeral", "--servers", "5", "--redundancy-zones", "a,b", "--upgrade-versions", "1.2,1.3",
            "--non-voting-servers", "1", "--enable-redundancy-zones", "--disable-upgrade-migration", .. Timings,
        ]);
        string address = (await AddressesAsync(run))[0];
        await run.Out.WaitForAsync("demoted s5.global");
        JsonNode state = await Wait.UntilAsync(
            async () => JsonNode.Parse((await TestWeb.SendAsync("GET", address + "/v1/operator/autopilot/state")).Text)!,
            static state => state["Voters"] is JsonArray { Count: 2 });

        Assert.Single(state["ReadReplicas"]!.AsArray());
        Assert.Equal(["a", "b"], state["RedundancyZones"]!.AsObject().Select(zone => zone.Key));
        Assert.Equal(
            [
                "s1.global a 1.2 zone", "s2.global b 1.3 zone", "s3.global a 1.2 zone", "s4.global b 1.3 zone",
                "s5.global  1.2 read",
            ],
            state["Servers"]!.AsObject().Select(pair => pair.Value!).Select(server =>
                $"{server["Name"]} {server["RedundancyZone"]} {server["UpgradeVersion"]} {$"{server["NodeType"]}"[..4]}")
                .Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task An_added_server_survives_a_restart()
    {
        string[] command = ["cluster", "--servers", "1", .. Timings];
        string[] addresses;
        await using (InProcess run = InProcess.Start(_directory.Path, command))
        {
            string first = (await AddressesAsync(run))[0];
            await run.Out.WaitForAsync("leads in term");
            JsonNode lab = JsonNode.Parse(await TestWeb.RequireAsync("POST", first + "/ui/lab", """{"Action":"add"}"""))!;
            addresses = [.. lab["Servers"]!.AsArray().Select(server => $"http://{server!["Http"]}")];
            Assert.Equal(2, addresses.Length);
            Assert.EndsWith($"s2  was added: {addresses[1]}", await run.Out.WaitForAsync("was added"), StringComparison.Ordinal);

            // The server joins while its HTTP port opens, so its promotion may be printed before that line.
            await Wait.UntilAsync(() => run.Out.Text.Contains("promoted s2.global", StringComparison.Ordinal));
            Assert.Equal(0, await run.InterruptAsync());
        }

        await using (InProcess again = InProcess.Start(_directory.Path, command))
        {
            Assert.Equal(addresses, await AddressesAsync(again));
            await again.Out.WaitForAsync("leads in term");
            await WaitForHealthAsync(addresses[1]);
            Assert.Equal(0, await again.InterruptAsync());
        }

        Assert.Contains("contains a cluster of 2; use that number", await InProcess.FailAsync(
            _directory.Path, null, "cluster", "--servers", "3"), StringComparison.Ordinal);
    }

    // Two clusters must not share a directory.
    [Fact]
    public async Task A_directory_in_use_is_reported_in_one_line()
    {
        await using InProcess run = InProcess.Start(_directory.Path, ["cluster", "--servers", "1", .. Timings]);
        await AddressesAsync(run);
        string folder = Path.Combine(_directory.Path, "raftsim-data", "s1");

        string line = await InProcess.FailAsync(_directory.Path, null,
            "server", "--name", "s1", "--data-dir", folder, "--http", "127.0.0.1:0", "--rpc", "127.0.0.1:0");

        Assert.Equal($"error: data directory {folder}: is in use by another server", line);
    }

    private static async Task<IReadOnlyList<string>> AddressesAsync(InProcess run)
    {
        await run.Out.WaitForAsync("Try: curl");
        return [.. HttpAddress().Matches(run.Out.Text[..run.Out.Text.IndexOf("Try: curl", StringComparison.Ordinal)])
            .Select(match => match.Value)];
    }

    private static Task<string> GetAsync(string address, string path) => TestWeb.RequireAsync("GET", address + path);

    private static Task WaitForHealthAsync(string address) => Wait.UntilAsync(async () =>
        (await TestWeb.SendAsync("GET", address + "/v1/operator/autopilot/health")).Status is HttpStatusCode.OK);

    [GeneratedRegex("http://127\\.0\\.0\\.1:[0-9]+")]
    private static partial Regex HttpAddress();
}
