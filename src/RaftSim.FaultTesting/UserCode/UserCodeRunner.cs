namespace RaftSim.Testing;

/// <summary>What can resume the user's code.</summary>
internal enum WakeSource
{
    /// <summary>A request or a delay, which the code awaits.</summary>
    Awaited,

    /// <summary>A cancellation token, while the code awaits something else.</summary>
    Cancellation,

    /// <summary>A periodic timer, which the code may or may not await.</summary>
    PeriodicTimer,
}

/// <summary>Runs the user's code of one client or job. On real nodes, that needs only the thread pool.</summary>
internal class UserCodeRunner
{
    public virtual TimeProvider Time => TimeProvider.System;

    public static UserCodeRunner For(ScheduleRun run) =>
        run.Cluster.IsSimulated ? new SimulatedCodeRunner(run) : new UserCodeRunner();

    /// <summary>Starts code that does not throw.</summary>
    /// <param name="name">Names the code in a report.</param>
    /// <param name="code">The code.</param>
    public virtual Task Start(Func<string> name, Func<Task> code) => Task.Run(code);

    /// <summary>Runs an action that lets the code continue.</summary>
    public virtual void Resume(Action action) => action();

    /// <summary>Cancels a token of the code.</summary>
    public virtual void Cancel(CancellationTokenSource source) => _ = source.CancelAsync();

    /// <summary>Returns whether the calling thread may use the cluster. If not, the run has failed or ended.</summary>
    public virtual bool CheckThread() => true;

    /// <summary>Fails the run if code that seemed to wait for its token has continued by itself.</summary>
    public virtual void CheckForEscape()
    {
    }

    /// <summary>Counts what will resume the code, or with -1, what no longer will.</summary>
    public virtual void CountPending(WakeSource source, int change)
    {
    }
}
