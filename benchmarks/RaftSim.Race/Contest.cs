using System.Diagnostics;
using Grpc.Core;

namespace RaftSim.Race;

/// <summary>Measures the write throughput and latency of two clusters in alternating rounds, then their failover time.</summary>
internal sealed class Contest(RaceSettings settings, IContender rival, IContender own)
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
        IContender[] both = [rival, own];
        foreach (IContender contender in both)
        {
            await contender.StartAsync();
        }

        for (int turn = 0; turn < settings.Turns; turn++)
        {
            foreach (int callers in settings.Callers)
            {
                await Console.Error.WriteLineAsync($"turn {turn + 1} of {settings.Turns}: {callers} clients");
                foreach (IContender contender in both)
                {
                    int leader = await contender.LeaderAsync();
                    foreach ((string way, Func<int, int, TimeSpan, Task<Load>> measure) in contender.Ways)
                    {
                        result.Add(contender.Name, way, callers, await measure(leader, callers, settings.Duration));
                    }
                }
            }
        }

        for (int kill = 0; kill < settings.Kills; kill++)
        {
            await Console.Error.WriteLineAsync($"leader {kill + 1} of {settings.Kills} is killed");
            foreach (IContender contender in both)
            {
                result.AddFailOver(contender.Name, await FailOverAsync(contender));
            }
        }

        return result;
    }

    // Returns the failover time in milliseconds: from killing the leader until another member has committed a write.
    private static async Task<double> FailOverAsync(IContender cluster)
    {
        int leader = await cluster.LeaderAsync();
        int[] others = [.. Enumerable.Range(0, 3).Where(member => member != leader)];

        // Opens the connections in advance, as a continuously active client would have.
        await Task.WhenAll(others.Select(member => cluster.WriteAsync(member, default)));
        using CancellationTokenSource done = new();
        TaskCompletionSource committed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.Kill(leader);
        long killedAt = Stopwatch.GetTimestamp();
        Task asking = AskAsync();
        await committed.Task.WaitAsync(TimeSpan.FromSeconds(60));
        double time = Stopwatch.GetElapsedTime(killedAt).TotalMilliseconds;
        await done.CancelAsync();
        await asking;
        cluster.Restart(leader);
        await Waiting.UntilAsync(
            () => TryWriteAsync(leader, default), $"{cluster.Name}: the member that was killed accepts no writes");
        return time;

        // A write that waits for a leader may fail much later, so a new one is sent every 10 ms.
        async Task AskAsync()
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
