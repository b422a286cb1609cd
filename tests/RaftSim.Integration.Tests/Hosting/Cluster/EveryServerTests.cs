using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Asks every server of a real cluster for everything that it reports about the others.</summary>
public sealed class EveryServerTests
{
    // More than the failure timeout, so that a report cannot rest on what a server heard at its start.
    private static readonly TimeSpan _stablePeriod = TimeSpan.FromSeconds(1.5);

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Every_server_reports_the_truth_about_the_others(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            4, directory.Path, configure: TestBed.KeepDeadServers, engine: engine);
        await RequireCorrectReportsAsync(cluster);

        LocalServer dead = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await dead.KillAsync();
        await RequireCorrectReportsAsync(cluster);

        await dead.StartAsync();
        await cluster.AddServerAsync();
        await RequireCorrectReportsAsync(cluster);
    }

    // Waits until all reports have been correct without interruption for the stable period.
    private static async Task RequireCorrectReportsAsync(LocalCluster cluster)
    {
        List<(LocalServer Server, ApiServer Api)> asked = [];
        foreach (LocalServer server in cluster.Servers.Where(server => server.IsRunning))
        {
            asked.Add((server, await ApiServer.StartAsync(server, _ => { }, RunningTime.Clock)));
        }

        long trueSince = RunningTime.Clock.GetTimestamp();
        try
        {
            // The latest mismatch is part of the result, so that a timeout reports it.
            string latest = "";
            await Wait.UntilAsync(CheckAsync, _ => RunningTime.Clock.GetElapsedTime(trueSince) > _stablePeriod);

            async Task<string> CheckAsync()
            {
                foreach ((LocalServer server, ApiServer api) in asked)
                {
                    if (await FindMismatchAsync(cluster, api) is { } mismatch)
                    {
                        latest = $"{server.Name}: {mismatch}";
                        trueSince = RunningTime.Clock.GetTimestamp();
                    }
                }

                return latest;
            }
        }
        finally
        {
            await Task.WhenAll(asked.Select(one => one.Api.DisposeAsync().AsTask()));
        }
    }

    private static async Task<string?> FindMismatchAsync(LocalCluster cluster, ApiServer api)
    {
        foreach ((string path, Func<JsonNode, IEnumerable<string>> read, Func<LocalServer, string?> truth) in Checks(cluster))
        {
            Reply reply = await api.SendAsync("GET", path);
            string expected = Sorted(cluster.Servers.Select(truth).OfType<string>());
            string actual = reply.Status is 200 or 429 ? Sorted(read(JsonNode.Parse(reply.Text)!)) : reply.Text;
            if (!string.Equals(expected, actual, StringComparison.Ordinal))
            {
                return $"{path} says [{actual}], not [{expected}]";
            }
        }

        return null;
    }

    // Each check has a path, the lines of its response, and the expected line for a server; null for no line.
    private static IEnumerable<(string, Func<JsonNode, IEnumerable<string>>, Func<LocalServer, string?>)> Checks(
        LocalCluster cluster)
    {
        LocalServer? leader = cluster.Leader;
        string version = new RaftServerOptions().Version;
        yield return ("/v1/agent/members",
            body => Each(
                body["Members"], one => $"{one["Name"]} {one["Addr"]}:{one["Port"]} {one["Status"]} {one["Tags"]!["build"]}"),
            server => $"{server.Name}.global {server.Address} {StatusOf(server)} {version}");
        yield return ("/v1/agent/servers", Texts, server => server.IsRunning ? $"{server.Address}" : null);
        yield return ("/v1/operator/autopilot/health",
            body => Each(body["Servers"], one => $"{one["Name"]} {one["SerfStatus"]} {one["Healthy"]} {one["Leader"]}"),
            server => $"{server.Name}.global {StatusOf(server)} {Json(server.IsRunning)} {Json(server == leader)}");
        yield return ("/ui/state",
            body => Each(body["Now"]?["Servers"], one => $"{one["Name"]} {one["Answers"]} {one["Health"]} {one["Votes"]}"),
            server => $"{server.Name} {Json(server.IsRunning)} {(server.IsRunning ? "healthy" : "failed")} true");
        foreach (string query in (string[])["", "?stale"])
        {
            yield return ("/v1/status/peers" + query, Texts, server => $"{server.Address}");
            yield return ("/v1/status/leader" + query,
                body => [$"{body}"],
                server => server == leader ? $"{server.Address}" : null);
            yield return ("/v1/operator/raft/configuration" + query,
                body => Each(body["Servers"], one => $"{one["Node"]} {one["Leader"]} {one["Voter"]} {one["RaftProtocol"]}"),
                server => $"{server.Name}.global {Json(server == leader)} true 3");
        }
    }

    private static string StatusOf(LocalServer server) => server.IsRunning ? "alive" : "failed";

    private static string Json(bool value) => value ? "true" : "false";

    private static string Sorted(IEnumerable<string> lines) => string.Join(", ", lines.Order(StringComparer.Ordinal));

    private static IEnumerable<string> Texts(JsonNode list) => Each(list, one => $"{one}");

    private static IEnumerable<string> Each(JsonNode? list, Func<JsonNode, string> line) =>
        list?.AsArray().Select(one => line(one!)) ?? [];
}
