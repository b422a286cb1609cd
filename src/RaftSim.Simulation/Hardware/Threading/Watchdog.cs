using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime;
using ThreadState = System.Threading.ThreadState;

namespace RaftSim.Simulation;

/// <summary>Aborts a call of the user's code that blocks the simulator's thread or never returns. Each thread has one.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Its source of cancellation has no timer, and another thread may use it.")]
internal sealed class Watchdog
{
    // It counts its looks instead of the time, so that a pause of the whole program is no hang.
    private const int LooksPerSecond = 10;
    private const int BlockedSecondsMax = 5;

    private static readonly ConcurrentDictionary<Thread, Watchdog> _all = new();

    [ThreadStatic]
    private static Watchdog? _ofThread;

    private CancellationTokenSource _abort = new();
    private volatile int _depth;
    private volatile int _calls;
    private volatile int _secondsMax;
    private volatile string? _problem;
    private bool _isRunning;
    private CallSite? _site;

    // Only the watching thread uses these.
    private int _seenCalls;
    private int _looks;
    private int _blockedLooks;

#pragma warning disable CA1810 // It starts to watch when the first thread needs that.
    static Watchdog()
#pragma warning restore CA1810
    {
        // The abort's own stack trace begins anew at each async method that it passes.
        AppDomain.CurrentDomain.FirstChanceException += static (_, raised) =>
        {
            if (raised.Exception is ThreadAbortException && _ofThread is { } watchdog)
            {
                watchdog._site ??= CallSite.Find();
            }
        };
        new Thread(WatchAll) { Name = "simulator watchdog", IsBackground = true }.UnsafeStart();
    }

    public static Watchdog OfThread => _ofThread ??= _all[Thread.CurrentThread] = new();

    /// <summary>Runs an action. Returns why it was aborted; <see langword="null"/> if it has ended by itself.</summary>
    /// <param name="action">It calls <see cref="Enter"/> and <see cref="Exit"/> around the user's code.</param>
    /// <param name="secondsMax">How long one such call may compute.</param>
    public string? Run(Action action, int secondsMax)
    {
        if (_isRunning)
        {
            action();
            return null;
        }

        if (_problem is not null)
        {
            (_abort, _site, _problem) = (new(), null, null);
        }

        _secondsMax = secondsMax;
        _isRunning = true;
        try
        {
#pragma warning disable SYSLIB0046 // Nothing else ends a loop, and the aborted world is never used again.
            ControlledExecution.Run(action, _abort.Token);
#pragma warning restore SYSLIB0046
            return null;
        }
        catch (Exception) when (_problem is not null)
        {
            return _site is null ? _problem : $"{_problem}, {_site}";
        }
        finally
        {
            _isRunning = false;
            _depth = 0;
        }
    }

    public void Enter()
    {
        _calls++;
        _depth++;
    }

    public void Exit() => _depth--;

    private static void WatchAll()
    {
        while (true)
        {
            Thread.Sleep(1_000 / LooksPerSecond);
            foreach ((Thread thread, Watchdog watchdog) in _all)
            {
                if (thread.IsAlive)
                {
                    watchdog.Look(thread);
                }
                else
                {
                    _all.TryRemove(thread, out _);
                }
            }
        }
    }

    private void Look(Thread thread)
    {
        bool isSameCall = _depth > 0 && _calls == _seenCalls && _problem is null && !Debugger.IsAttached;
        _seenCalls = _calls;
        _looks = isSameCall ? _looks + 1 : 0;
        _blockedLooks = isSameCall && thread.ThreadState.HasFlag(ThreadState.WaitSleepJoin) ? _blockedLooks + 1 : 0;
        if (thread.ThreadState.HasFlag(ThreadState.WaitSleepJoin | ThreadState.AbortRequested))
        {
            // An abort does not end a wait.
            thread.Interrupt();
        }
        else if (_blockedLooks >= BlockedSecondsMax * LooksPerSecond)
        {
            Abort("blocks its thread instead of awaiting");
        }
        else if (isSameCall && _looks >= _secondsMax * LooksPerSecond)
        {
            Abort($"has not returned within {_secondsMax} s");
        }
    }

    // The cancellation waits until the thread is aborted, which native code may delay.
    private void Abort(string problem)
    {
        CancellationTokenSource abort = _abort;
        _problem = problem;
        new Thread(abort.Cancel) { IsBackground = true }.UnsafeStart();
    }
}
