namespace RaftSim.Testing;

/// <summary>
/// Runs the user's code only inside the simulator's events. Its requests and timers complete their tasks inline. But .NET
/// continues on the thread pool after a cancelled delay, and the simulator then waits for that thread. Anything else that the
/// code awaits is an escape.
/// </summary>
internal sealed class SimulatedCodeRunner : UserCodeRunner
{
    private const string AwaitsOutside = "awaits something other than a request or a timer of the simulation";
    private const string Blocks = "blocks its thread instead of awaiting";

    private static readonly TimeSpan _blockedLimit = TimeSpan.FromSeconds(5);

    private readonly ScheduleRun _run;
    private readonly Thread _simulator = Thread.CurrentThread;
    private readonly ContinuationGate _gate = new();
    private readonly int[] _pending = new int[Enum.GetValues<WakeSource>().Length];
    private Func<string> _name = static () => "";
    private Task _running = Task.CompletedTask;
    private volatile bool _isInCode;
    private bool _hasCancelled;

    // Cancelled delays whose continuations have not run. It is an upper bound, because the code need not await a delay.
    private int _cancelledDelays;

    public SimulatedCodeRunner(ScheduleRun run)
    {
        _run = run;
        Time = new SimulatedTime(run.Cluster, this);
        run.Ended += _gate.Open;
    }

    public override TimeProvider Time { get; }

    private bool AwaitsNothing => !_running.IsCompleted && _pending[(int)WakeSource.Awaited] == 0;

    private bool MayResumeFromCancellation => _cancelledDelays > 0 || (_hasCancelled && _pending.Sum() == 0);

    private bool ExpectsContinuation =>
        AwaitsNothing && _pending[(int)WakeSource.PeriodicTimer] == 0 && MayResumeFromCancellation;

    public override Task Start(Func<string> name, Func<Task> code)
    {
        _name = name;
        Resume(() => _running = _gate.RunAsync(code));
        return _running;
    }

    public override void Resume(Action action)
    {
        if (_run.HasEnded)
        {
            return;
        }

        RunInline(action);
        while (ExpectsContinuation && TryRunContinuation())
        {
            // A continuation may cancel further delays.
        }

        if (!_running.IsCompleted && _pending.Sum() == 0)
        {
            FailAsEscaped(AwaitsOutside);
        }
    }

    /// <summary>Fires a periodic timer. Only its effect shows whether the code awaits it, or a cancelled delay.</summary>
    public void Tick(Action callback)
    {
        if (_cancelledDelays == 0 || !AwaitsNothing)
        {
            Resume(callback);
            return;
        }

        _cancelledDelays = 0;
        Resume(callback);
        ContinueIfIdle();
    }

    public override void Cancel(CancellationTokenSource source)
    {
        // An infinite delay has no timer that would report its cancellation.
        _hasCancelled = true;
        Resume(source.Cancel);
        if (_cancelledDelays > 0)
        {
            ContinueIfIdle();
        }
    }

    /// <summary>Records that the code may continue on the thread pool.</summary>
    public void RecordCancellation()
    {
        _hasCancelled = true;
        _cancelledDelays++;
    }

    public override void CheckForEscape()
    {
        if (_gate.HasWaiting && !_hasCancelled)
        {
            FailAsEscaped(AwaitsOutside);
        }
    }

    public override bool CheckThread()
    {
        if (_run.HasEnded)
        {
            return false;
        }

        if ((_isInCode && Thread.CurrentThread == _simulator) || _gate.Admitted == Thread.CurrentThread)
        {
            return true;
        }

        FailAsEscaped("continues on another thread, or is resumed by another client");
        return false;
    }

    public override void CountPending(WakeSource source, int change) => Interlocked.Add(ref _pending[(int)source], change);

    // Code that blocks on a response would stop the thread that has to deliver it.
    private void RunInline(Action action)
    {
        using ITimer watchdog = TimeProvider.System.CreateTimer(_ => InterruptIfBlocked(), null, _blockedLimit, _blockedLimit);
        _isInCode = true;
        action();
        _isInCode = false;
    }

    private void ContinueIfIdle()
    {
        if (AwaitsNothing && TryRunContinuation())
        {
            Resume(static () => { });
        }
    }

    private bool TryRunContinuation()
    {
        bool hasRun = !_run.HasEnded && _run.Operations.Failure is null && _gate.TryRunNext();
        _cancelledDelays = hasRun ? Math.Max(0, _cancelledDelays - 1) : 0;
        if (_gate.Admitted is not null)
        {
            FailAsEscaped(Blocks);
        }

        return hasRun;
    }

    private void InterruptIfBlocked()
    {
        if (_isInCode && _simulator.ThreadState.HasFlag(ThreadState.WaitSleepJoin))
        {
            FailAsEscaped(Blocks);
            _simulator.Interrupt();
        }
    }

    private void FailAsEscaped(string how) => _run.Operations.Fail(
        $"{_name()} has escaped the simulation, so the run would not be deterministic: it {how}. Pass the client's Time to "
        + "every delay, timer and timeout. Use neither Task.Run, Task.Yield, real I/O, nor anything that clients share");
}
