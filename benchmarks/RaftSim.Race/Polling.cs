using System.Diagnostics;

namespace RaftSim.Race;

internal static class Polling
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(60);

    /// <summary>Polls until a condition holds. Throws after a timeout.</summary>
    public static async Task UntilAsync(Func<Task<bool>> condition, string failureMessage)
    {
        long startedAt = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            if (Stopwatch.GetElapsedTime(startedAt) > _timeout)
            {
                throw new TimeoutException($"{failureMessage} within {_timeout.TotalSeconds:0} s");
            }

            await Task.Delay(20);
        }
    }
}
