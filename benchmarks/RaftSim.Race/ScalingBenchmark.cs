using System.Diagnostics;
using System.Globalization;
using System.Net;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Race;

/// <summary>Measures how performance scales with cluster size, log length and a follower's downtime.</summary>
internal static class ScalingBenchmark
{
    private const int Clients = 256;
    private const int LogEntries = 1_000_000;

    // Ten minutes at 1,000 commands per second.
    private const int MissedCommands = 600_000;

    private static readonly ProposeRequest _command = new(KeyValueStore.Put(WriteRace.Key, WriteRace.Value));

    public static async Task RunAsync(DirectoryInfo directory)
    {
        Write($"| servers | commits/s, 64 clients | p50 ms, 1 client |");
        Write($"|---|---|---|");
        foreach (int servers in new[] { 3, 5, 11, 51 })
        {
            await MeasureServersAsync(directory, servers);
        }

        await MeasureLogAsync(directory);
        await MeasureDowntimeAsync(directory);
    }

    private static async Task MeasureServersAsync(DirectoryInfo directory, int count)
    {
        int[] ports = Ports.Free(count);
        ServerHost[] servers = [.. ports.Select((port, i) =>
        {
            RaftServerOptions options = new()
            {
                Name = $"s{i}",
                Bind = new(IPAddress.Loopback, port),
                DataFolder = Path.Combine(directory.FullName, $"{count}", $"s{i}"),
            };
            foreach (int other in ports)
            {
                options.Peers.Add(new ListedPeer($"s{Array.IndexOf(ports, other)}", new ServerAddress($"127.0.0.1:{other}")));
            }

            return new ServerHost(options, new KeyValueStore());
        })];
        await Task.WhenAll(servers.Select(static server => server.StartAsync()));
        await Polling.UntilAsync(
            () => Task.FromResult(Array.Exists(servers, server => server.Status.Configuration.VoterCount == count
                && server.Status.Role == RaftRole.Leader)),
            "no server leads them all");
        ServerHost leader = Array.Find(servers, static server => server.Status.Role == RaftRole.Leader)!;
        Load many = await Load.MeasureAsync(64, TimeSpan.FromSeconds(2), () => CommitAsync(leader));
        Load one = await Load.MeasureAsync(1, TimeSpan.FromSeconds(1), () => CommitAsync(leader));
        Write($"| {count} | {many.PerSecond:0} | {one.Median:0.00} |");
        await Task.WhenAll(servers.Select(static server => server.DisposeAsync().AsTask()));
    }

    private static async Task MeasureLogAsync(DirectoryInfo directory)
    {
        await using LocalCluster cluster = await StartAsync(directory, takesSnapshots: false);
        LocalServer leader = await cluster.WaitForLeaderAsync();
        double first = await FillAsync(leader, LogEntries / 10);
        long before = GC.GetTotalMemory(forceFullCollection: true);
        await FillAsync(leader, LogEntries * 8 / 10);
        double last = await FillAsync(leader, LogEntries / 10);
        double bytes = (GC.GetTotalMemory(forceFullCollection: true) - before) / 3.0 / (LogEntries * 9 / 10);
        Write($"");
        Write($"log of a million entries: {first:0} commits/s in the first tenth, {last:0} in the last");
        Write($"memory of an entry: {bytes:0} bytes");
        Write($"a killed server is back after {await CatchUpAsync(cluster, _ => Task.CompletedTask):0.0} s");
    }

    private static async Task MeasureDowntimeAsync(DirectoryInfo directory)
    {
        await using LocalCluster cluster = await StartAsync(directory, takesSnapshots: true);
        double seconds = await CatchUpAsync(cluster, leader => FillAsync(leader, MissedCommands));
        Write($"after missing {MissedCommands} commands: {seconds:0.0} s");
    }

    // Kills and restarts a follower. Returns the seconds from the restart until it has caught up with the leader.
    private static async Task<double> CatchUpAsync(LocalCluster cluster, Func<LocalServer, Task> whileDown)
    {
        LocalServer leader = await cluster.WaitForLeaderAsync();
        LocalServer follower = cluster.Servers.First(server => server != leader);
        await follower.KillAsync();
        await whileDown(leader);
        long startedAt = Stopwatch.GetTimestamp();
        await follower.StartAsync();
        await Polling.UntilAsync(
            () => Task.FromResult(follower.Status.Applied >= leader.Status.Commit), "a server does not catch up");
        return Stopwatch.GetElapsedTime(startedAt).TotalSeconds;
    }

    private static async Task<LocalCluster> StartAsync(DirectoryInfo directory, bool takesSnapshots)
    {
        LocalCluster cluster = new(new LocalClusterOptions
        {
            DataFolder = Directory.CreateDirectory(Path.Combine(directory.FullName, Guid.NewGuid().ToString())).FullName,
            StateMachine = _ => takesSnapshots ? new KeyValueStore() : new NoOpStateMachine(),

            // Autopilot must not remove the server that is down.
            Configure = static options => options.InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = false },
        });
        await cluster.StartAsync();
        return cluster;
    }

    // Returns the commits per second.
    private static async Task<double> FillAsync(LocalServer leader, int commands)
    {
        long startedAt = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => Task.Run(async () =>
        {
            for (int i = 0; i < commands / Clients; i++)
            {
                await CommitAsync(leader);
            }
        })));
        return commands / Stopwatch.GetElapsedTime(startedAt).TotalSeconds;
    }

    private static async Task CommitAsync(IOperator leader)
    {
        if (await leader.RequestAsync(_command) is not CommandReply)
        {
            throw new InvalidOperationException("a command was not committed");
        }
    }

    private static void Write(FormattableString line) => Console.WriteLine(line.ToString(CultureInfo.InvariantCulture));

    /// <summary>Takes no snapshots, so the log keeps everything.</summary>
    private sealed class NoOpStateMachine : IStateMachine
    {
        public void Apply(in AppliedEntry entry, System.Buffers.IBufferWriter<byte> result)
        {
        }
    }
}
