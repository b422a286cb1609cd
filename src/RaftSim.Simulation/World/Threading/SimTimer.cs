namespace RaftSim.Simulation;

/// <summary>A timer in virtual time. Like a real one, it counts whole milliseconds. An engine's fires a little late.</summary>
/// <param name="process">The process in which the callback runs.</param>
/// <param name="callback">The callback.</param>
/// <param name="state">Its argument.</param>
/// <param name="context">Its execution context; <see langword="null"/> for that of the process.</param>
internal sealed class SimTimer(SimProcess process, TimerCallback callback, object? state, ExecutionContext? context)
    : ITimer, IThreadPoolWorkItem
{
    private static readonly Duration _latenessMax = Duration.Milliseconds(1);

    private MonoTime _due = MonoTime.Never;
    private MonoTime _checkedAt = MonoTime.Never;
    private TimeSpan _period;
    private bool _hasFired;
    private bool _isDisposed;

    /// <summary>Whether the timer has fired. DotNext reads and resets this field of a real timer.</summary>
    public ref bool HasFired => ref _hasFired;

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        long milliseconds = dueTime.Ticks / TimeSpan.TicksPerMillisecond;
        ArgumentOutOfRangeException.ThrowIfLessThan(milliseconds, Timeout.Infinite, nameof(dueTime));
        if (_isDisposed || !process.RequireRunning())
        {
            return false;
        }

        _period = period;
        _due = milliseconds == Timeout.Infinite
            ? MonoTime.Never
            : process.Now + Duration.Milliseconds(milliseconds)
                + process.NextDraw().Between(Draw.OnlyValue, Duration.Zero, process.RunsUserCode ? Duration.Zero : _latenessMax);
        Schedule();
        return true;
    }

    public void Dispose()
    {
        _isDisposed = true;
        _due = MonoTime.Never;
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    // During a pause, the timer may have been changed by work that ran first.
    void IThreadPoolWorkItem.Execute()
    {
        if (_due > process.Now)
        {
            return;
        }

        _hasFired = true;
        Change(_period.Ticks >= TimeSpan.TicksPerMillisecond ? _period : Timeout.InfiniteTimeSpan, _period);
        if (context is not null)
        {
            ExecutionContext.Restore(context);
        }

        callback(state);
    }

    // Most timers are postponed before they fire, so only one that moves earlier needs a new event.
    private void Schedule()
    {
        if (_due < _checkedAt)
        {
            _checkedAt = _due;
            process.CallAt(_due, Check);
        }
    }

    private void Check()
    {
        MonoTime now = process.Now;
        if (now < _checkedAt)
        {
            return;
        }

        _checkedAt = MonoTime.Never;
        if (_due > now)
        {
            Schedule();
        }
        else
        {
            process.Run(this);
        }
    }
}
