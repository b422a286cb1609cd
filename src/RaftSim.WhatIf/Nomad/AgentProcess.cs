namespace RaftSim.WhatIf.Nomad;

/// <summary>One incarnation of a server's process, from start to exit. It owns that incarnation's timers.</summary>
/// <param name="number">The number of the server.</param>
/// <param name="scheduler">The event scheduler.</param>
internal sealed class AgentProcess(int number, EventScheduler scheduler)
{
    // Tickers that are due at the same moment run in either order.
    private static readonly Duration _jitter = Duration.Milliseconds(1);

    /// <summary>The number of the server.</summary>
    public int Number => number;

    /// <summary>The event scheduler.</summary>
    public EventScheduler Scheduler => scheduler;

    /// <summary>False after the process has ended.</summary>
    public bool IsRunning { get; set; } = true;

    /// <summary>The end of the latest pause.</summary>
    public Duration PausedUntil { get; set; }

    /// <summary>Whether the process is paused now.</summary>
    public bool IsPaused => scheduler.Now < PausedUntil;

    /// <summary>The processes to which this one holds an RPC connection, by server number.</summary>
    public SortedDictionary<int, AgentProcess> Connections { get; } = [];

    /// <summary>Schedules an action of this process.</summary>
    public void After(Duration delay, Action action) => scheduler.After(delay, action, this);

    /// <summary>Calls a function at a time and then periodically, until it returns false. Missed ticks are dropped.</summary>
    public void Tick(Duration first, Duration interval, Func<bool> tick) =>
        After(first - scheduler.Now + scheduler.Below(_jitter), () =>
        {
            if (tick())
            {
                long missed = (scheduler.Now - first).Nanos / interval.Nanos;
                Tick(first + (interval * (missed + 1)), interval, tick);
            }
        });
}
