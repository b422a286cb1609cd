namespace RaftSim.Runtime;

/// <summary>Converts settings, which have no upper limit, to the delays that timers accept.</summary>
internal static class TimerDelays
{
    private static readonly TimeSpan _max = TimeSpan.FromDays(24);

    /// <summary>Returns the delay for a timeout: infinite if it is beyond the range of a timer.</summary>
    public static TimeSpan ToTimerDelay(this Duration timeout)
    {
        TimeSpan delay = timeout.ToTimeSpan();
        return delay < _max ? delay : Timeout.InfiniteTimeSpan;
    }
}
