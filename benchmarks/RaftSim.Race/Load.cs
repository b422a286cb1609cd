using System.Diagnostics;
using System.Globalization;

namespace RaftSim.Race;

/// <summary>The throughput and latency of closed-loop clients.</summary>
/// <param name="PerSecond">The total throughput, in calls per second.</param>
/// <param name="Median">The median latency, in milliseconds.</param>
/// <param name="P99">The p99 latency, in milliseconds.</param>
internal sealed record Load(double PerSecond, double Median, double P99)
{
    // Connections and buffers are ready after this time.
    private static readonly TimeSpan _warmUp = TimeSpan.FromSeconds(1);

    public static async Task<Load> MeasureAsync(int clients, TimeSpan duration, Func<Task> call)
    {
        await RunAsync(clients, elapsed => elapsed >= _warmUp, call);
        return await RunAsync(clients, elapsed => elapsed >= duration, call);
    }

    /// <summary>Measures for as long as other work takes, without a warm-up.</summary>
    public static async Task<Load> MeasureAsync(int clients, Task work, Func<Task> call)
    {
        Load load = await RunAsync(clients, _ => work.IsCompleted, call);
        await work;
        return load;
    }

    public static Load Parse(string line)
    {
        double[] parts = [.. line.Split(' ').Select(part => double.Parse(part, CultureInfo.InvariantCulture))];
        return new(parts[0], parts[1], parts[2]);
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{PerSecond} {Median} {P99}");

    private static async Task<Load> RunAsync(int clients, Func<TimeSpan, bool> isDone, Func<Task> call)
    {
        long startedAt = Stopwatch.GetTimestamp();
        List<long>[] times = await Task.WhenAll(Enumerable.Range(0, clients).Select(_ => Task.Run(async () =>
        {
            List<long> latencies = [];
            long before = Stopwatch.GetTimestamp();
            do
            {
                await call();
                long now = Stopwatch.GetTimestamp();
                latencies.Add(now - before);
                before = now;
            }
            while (!isDone(Stopwatch.GetElapsedTime(startedAt)));

            return latencies;
        })));
        double seconds = Stopwatch.GetElapsedTime(startedAt).TotalSeconds;
        long[] all = [.. times.SelectMany(static latencies => latencies)];
        Array.Sort(all);
        return new(all.Length / seconds, Percentile(0.5), Percentile(0.99));

        double Percentile(double quantile) =>
            Stopwatch.GetElapsedTime(0, all[(int)(quantile * (all.Length - 1))]).TotalMilliseconds;
    }
}
