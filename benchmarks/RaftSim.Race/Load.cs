using System.Diagnostics;
using System.Globalization;

namespace RaftSim.Race;

/// <summary>The throughput and latency of closed-loop clients.</summary>
/// <param name="PerSecond">The total throughput, in calls per second.</param>
/// <param name="Median">The median latency, in milliseconds.</param>
/// <param name="Slow">The p99 latency, in milliseconds.</param>
internal sealed record Load(double PerSecond, double Median, double Slow)
{
    // Connections, buffers and compiled code are ready after this time.
    private static readonly TimeSpan _warmUp = TimeSpan.FromSeconds(1);

    public static async Task<Load> MeasureAsync(int callers, TimeSpan duration, Func<Task> call)
    {
        await RunAsync(callers, elapsed => elapsed >= _warmUp, call);
        return await RunAsync(callers, elapsed => elapsed >= duration, call);
    }

    /// <summary>Measures for as long as other work takes, without a warm-up.</summary>
    public static async Task<Load> MeasureAsync(int callers, Task work, Func<Task> call)
    {
        Load load = await RunAsync(callers, _ => work.IsCompleted, call);
        await work;
        return load;
    }

    public static Load Parse(string line)
    {
        double[] parts = [.. line.Split(' ').Select(part => double.Parse(part, CultureInfo.InvariantCulture))];
        return new(parts[0], parts[1], parts[2]);
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{PerSecond} {Median} {Slow}");

    private static async Task<Load> RunAsync(int callers, Func<TimeSpan, bool> isOver, Func<Task> call)
    {
        long startedAt = Stopwatch.GetTimestamp();
        List<long>[] times = await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => Task.Run(async () =>
        {
            List<long> own = [];
            long before = Stopwatch.GetTimestamp();
            do
            {
                await call();
                long now = Stopwatch.GetTimestamp();
                own.Add(now - before);
                before = now;
            }
            while (!isOver(Stopwatch.GetElapsedTime(startedAt)));

            return own;
        })));
        double seconds = Stopwatch.GetElapsedTime(startedAt).TotalSeconds;
        long[] all = [.. times.SelectMany(static own => own)];
        Array.Sort(all);
        return new(all.Length / seconds, At(0.5), At(0.99));

        double At(double share) => Stopwatch.GetElapsedTime(0, all[(int)(share * (all.Length - 1))]).TotalMilliseconds;
    }
}
