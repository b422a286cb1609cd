using System.Diagnostics;

namespace RaftSim.Race;

internal static class Waiting
{
    private static readonly TimeSpan _most = TimeSpan.FromSeconds(60);

    /// <summary>Polls until a condition holds. Throws after a timeout.</summary>
    public static async Task UntilAsync(Func<Task<bool>> holds, string otherwise)
    {
        long startedAt = Stopwatch.GetTimestamp();
        while (!await holds())
        {
            if (Stopwatch.GetElapsedTime(startedAt) > _most)
            {
                throw new TimeoutException($"{otherwise} within {_most.TotalSeconds:0} s");
            }

            await Task.Delay(20);
        }
    }
}
