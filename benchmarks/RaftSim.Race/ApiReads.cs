using System.Diagnostics;
using System.Net;
using Microsoft.AspNetCore.Builder;
using RaftSim.Http;
using RaftSim.Runtime;

namespace RaftSim.Race;

/// <summary>
/// Compares reads of the operator API with an empty endpoint of the same web server, on the leader and on a follower of three
/// servers in one process. The paths are interleaved in short rounds, so that drift in machine speed affects all of them equally.
/// </summary>
internal static class ApiReads
{
    private const int Clients = 64;
    private const int RequestsPerRound = 4_000;
    private const int Rounds = 40;

    // JIT warm-up takes several seconds when all cores are busy.
    private const int WarmUpRounds = 25;
    private const string EmptyPath = "/nothing";
    private const string HealthPath = "/v1/operator/autopilot/health";

    private static readonly string[] _paths =
        [EmptyPath, HealthPath, "/v1/operator/raft/configuration", "/v1/operator/autopilot/configuration"];

    public static async Task RunAsync(Report report)
    {
        await using LocalCluster cluster = new(new LocalClusterOptions());
        await cluster.StartAsync();
        LocalServer leader = await cluster.WaitForLeaderAsync();
        report.PrintReads("leader", _paths, await MeasureAsync(leader));
        report.PrintReads("follower", _paths, await MeasureAsync(cluster.Servers.First(server => server != leader)));
    }

    // Returns the requests per second of each path, for each round.
    private static async Task<double[][]> MeasureAsync(LocalServer server)
    {
        await using WebApplication web = OperatorWebHost.Create(server, "127.0.0.1:0");
        web.Map(EmptyPath, static _ => Task.CompletedTask);
        await web.StartAsync();
        IPEndPoint address = IPEndPoint.Parse(new Uri(web.Urls.First()).Authority);
        using (HttpClients first = new(address, clients: 1))
        {
            await Polling.UntilAsync(() => Task.FromResult(first.StatusOf(HealthPath) == 200), "the cluster is not healthy");
        }

        // The clients block, so they must not take a thread from the web server's pool.
        return await Task.Factory.StartNew(
            () => RunRounds(address), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    private static double[][] RunRounds(IPEndPoint address)
    {
        using HttpClients clients = new(address, Clients);
        double[][] rounds = new double[WarmUpRounds + Rounds][];
        for (int round = 0; round < rounds.Length; round++)
        {
            rounds[round] = Array.ConvertAll(_paths, path =>
            {
                long startedAt = Stopwatch.GetTimestamp();
                clients.Get(path, RequestsPerRound);
                return RequestsPerRound / Stopwatch.GetElapsedTime(startedAt).TotalSeconds;
            });
        }

        return rounds[WarmUpRounds..];
    }
}
