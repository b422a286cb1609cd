using System.Diagnostics;
using Grpc.Core;

namespace RaftSim.Race;

/// <summary>Measures the write throughput and latency of two clusters in alternating rounds, then their failover time.</summary>
internal sealed class WriteRace(RaceSettings settings, ICluster baseline, ICluster subject)
{
    /// <summary>The length of <see cref="Value"/>.</summary>
    public const int ValueBytes = 256;

    /// <summary>The key that every write sets.</summary>
    public static byte[] Key => "race"u8.ToArray();

    /// <summary>The value that every write sets, unless another size is chosen.</summary>
    public static byte[] Value => ValueOf(ValueBytes);

    /// <summary>Returns an incompressible value, so that every disk has to store all of it.</summary>
    public static byte[] ValueOf(int bytes)
    {
        byte[] value = new byte[bytes];
        RandomBytes.Fill(value, seed: 1);
        return value;
    }

    public async Task<RaceResult> RunAsync()
    {
        RaceResult result = new();
        ICluster[] clusters = [baseline, subject];
        foreach (ICluster cluster in clusters)
        {
            await cluster.StartAsync();
        }

        for (int round = 0; round < settings.Rounds; round++)
        {
            foreach (int clients in settings.Clients)
            {
                await Console.Error.WriteLineAsync($"turn {round + 1} of {settings.Rounds}: {clients} clients");
                foreach (ICluster cluster in clusters)
                {
                    int leader = await cluster.LeaderAsync();
                    foreach ((string mode, Func<int, int, TimeSpan, Task<Load>> measure) in cluster.WriteModes)
                    {
                        result.Add(cluster.Name, mode, clients, await measure(leader, clients, settings.Duration));
                    }
                }
            }
        }

        for (int kill = 0; kill < settings.Kills; kill++)
        {
            await Console.Error.WriteLineAsync($"leader {kill + 1} of {settings.Kills} is killed");
            foreach (ICluster cluster in clusters)
            {
                result.AddFailOver(cluster.Name, await FailOverAsync(cluster));
            }
        }

        return result;
    }

    // Returns the failover time in milliseconds: from killing the leader until another member has committed a write.
    private static async Task<double> FailOverAsync(ICluster cluster)
    {
        int leader = await cluster.LeaderAsync();
        int[] others = [.. Enumerable.Range(0, 3).Where(member => member != leader)];

        // Opens the connections in advance, as a continuously active client would have.
        await Task.WhenAll(others.Select(member => cluster.WriteAsync(member, default)));
        using CancellationTokenSource done = new();
        TaskCompletionSource committed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.Kill(leader);
        long killedAt = Stopwatch.GetTimestamp();
        Task writing = WriteLoopAsync();
        await committed.Task.WaitAsync(TimeSpan.FromSeconds(60));
        double time = Stopwatch.GetElapsedTime(killedAt).TotalMilliseconds;
        await done.CancelAsync();
        await writing;
        cluster.Restart(leader);
        await Polling.UntilAsync(
            () => TryWriteAsync(leader, default), $"{cluster.Name}: the member that was killed accepts no writes");
        return time;

        // A write that waits for a leader may fail much later, so a new one is sent every 10 ms.
        async Task WriteLoopAsync()
        {
            while (!done.IsCancellationRequested)
            {
                foreach (int member in others)
                {
                    _ = TryWriteAsync(member, done.Token);
                }

                await Task.Delay(10);
            }
        }

        async Task<bool> TryWriteAsync(int member, CancellationToken cancellation)
        {
            try
            {
                await cluster.WriteAsync(member, cancellation);
                committed.TrySetResult();
                return true;
            }
            catch (RpcException)
            {
                return false;
            }
        }
    }
}
