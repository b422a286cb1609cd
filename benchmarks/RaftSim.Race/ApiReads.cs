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
    private const int Callers = 64;
    private const int RequestsOfTurn = 4_000;
    private const int Turns = 40;

    // JIT warm-up takes several seconds when all cores are busy.
    private const int WarmUpTurns = 25;
    private const string Nothing = "/nothing";
    private const string Health = "/v1/operator/autopilot/health";

    private static readonly string[] _paths =
        [Nothing, Health, "/v1/operator/raft/configuration", "/v1/operator/autopilot/configuration"];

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
        web.Map(Nothing, static _ => Task.CompletedTask);
        await web.StartAsync();
        IPEndPoint address = IPEndPoint.Parse(new Uri(web.Urls.First()).Authority);
        using (HttpCallers first = new(address, callers: 1))
        {
            await Waiting.UntilAsync(() => Task.FromResult(first.StatusOf(Health) == 200), "the cluster is not healthy");
        }

        // The clients block, so they must not take a thread from the web server's pool.
        return await Task.Factory.StartNew(
            () => TakeTurns(address), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    private static double[][] TakeTurns(IPEndPoint address)
    {
        using HttpCallers callers = new(address, Callers);
        double[][] turns = new double[WarmUpTurns + Turns][];
        for (int turn = 0; turn < turns.Length; turn++)
        {
            turns[turn] = Array.ConvertAll(_paths, path =>
            {
                long startedAt = Stopwatch.GetTimestamp();
                callers.Get(path, RequestsOfTurn);
                return RequestsOfTurn / Stopwatch.GetElapsedTime(startedAt).TotalSeconds;
            });
        }

        return turns[WarmUpTurns..];
    }
}
