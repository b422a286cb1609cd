using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Threading.Channels;

namespace RaftSim.Cli.Processes;

/// <summary>
/// The child process of <c>var lock</c> and its descendants. It shares this program's terminal and process group, so that it can
/// read input. Each signal sent to this program is delivered to it once, and it is killed if this program dies.
/// </summary>
internal sealed class LockedProcess : IAsyncDisposable
{
    // A command may restore its terminal before it suspends. If it is still running after 5 s, it has ignored the signal.
    private const int SuspendPollsMax = 250;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(20);

    // A process that reads the command's output, as in `command > >(gzip > log)`, ends by itself just after the command.
    private static readonly TimeSpan _finishTime = TimeSpan.FromSeconds(2);

    private readonly Terminal _terminal;
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _interrupted = new();
    private readonly Channel<int> _caughtSignals = Channel.CreateUnbounded<int>();
    private readonly List<IDisposable> _registrations = [];
    private GroupSignalProbe? _groupProbe;
    private ICommandGuard? _guard;

    // The children of this program that do not belong to the command.
    private int[] _helpers = [];
    private Task _forwarding = Task.CompletedTask;
    private bool _adoptsOrphans;
    private Process? _child;
    private int _signal;

    // Whether a stop signal has arrived since the last SIGCONT, and whether this program has suspended all processes in response.
    private bool _suspendRequested;
    private bool _isSuspended;

    /// <summary>Prepares a command. Signals are caught after <see cref="CatchSignalsAsync"/>.</summary>
    public LockedProcess(Terminal terminal) => _terminal = terminal;

    /// <summary>Cancelled by a signal that arrives before the command has started.</summary>
    public CancellationToken Interrupted => _interrupted.Token;

    /// <summary>The exit code that a shell reports for a process terminated by that signal.</summary>
    public int SignalExitCode => 128 + _signal;

    /// <summary>
    /// Terminates this process with the signal that terminated the command, if this process received it, too. A shell aborts its
    /// script after Ctrl+C only if its child died from the signal.
    /// </summary>
    public void ReraiseSignal(int exitCode)
    {
        bool diedFromSignal = exitCode == SignalExitCode && _signal is (Signals.SigInt or Signals.SigTerm or Signals.SigHup);
        if (diedFromSignal && _terminal.OwnsProcess && !OperatingSystem.IsWindows())
        {
            DisposeGuard();
            Signals.Reset(_signal);
            Signals.Send(Environment.ProcessId, _signal);
        }
    }

    /// <summary>Installs the signal handlers, and the guard for the signals that cannot be caught.</summary>
    public async Task CatchSignalsAsync()
    {
        // When hosted in another program, the process's signals and other children belong to the host.
        int[] signals = _terminal.OwnsProcess ? [Signals.SigHup, Signals.SigInt, Signals.SigQuit, Signals.SigTerm] : [];
        if (!_terminal.OwnsProcess)
        {
            _registrations.Add(_terminal.CatchInterruption().Register(() => OnSignal(Signals.SigTerm)));
        }
        else if (OperatingSystem.IsWindows())
        {
            _guard = new JobObjectGuard();
        }
        else
        {
            Signals.ResetSigPipeForChildren();
            Array.ForEach(Signals.Aborting, static signal => Signals.Reset(signal));
            signals = [.. signals, .. Signals.Unused, .. Signals.Aborting, .. Signals.JobControl, Signals.SigWinch];
            _groupProbe = new(signals);
            await _groupProbe.TryTakeSignalAsync(0);
            ShellGuard guard = new();
            _guard = guard;
            _helpers = [_groupProbe.Id, guard.Id];
            _adoptsOrphans = Posix.BecomeSubreaper();
            _registrations.Add(PosixSignalRegistration.Create((PosixSignal)Signals.SigChld, _ => LiveProcesses()));
            _registrations.Add(Signals.Catch(Signals.SigCont, Resume));
        }

        _registrations.AddRange(signals.Select(signal => Signals.Catch(signal, () => OnSignal(signal))));
        _forwarding = ForwardSignalsAsync();
    }

    /// <summary>Starts the command. The task completes when it has exited, and none of its descendants runs any more.</summary>
    /// <param name="start">The command.</param>
    /// <param name="grace">The time between SIGTERM and SIGKILL for the descendants that outlive the command.</param>
    public Task<int> RunAsync(ProcessStartInfo start, TimeSpan grace)
    {
        lock (_gate)
        {
            Interrupted.ThrowIfCancellationRequested();
            try
            {
                _child = _guard?.Start(start) ?? Process.Start(start)!;
            }
            catch (Win32Exception e)
            {
                string cause = Marshal.GetPInvokeErrorMessage(e.NativeErrorCode);
                throw new UsageException($"{start.FileName}: cannot be started: {cause}", e);
            }
        }

        return WaitAsync(_child, grace);
    }

    /// <summary>Sends SIGTERM to all processes, and SIGKILL to those that remain after the grace period.</summary>
    public async Task StopAsync(TimeSpan grace)
    {
        // Without subreaper support, only the guard can find the descendants whose parent has ended.
        if (!_adoptsOrphans)
        {
            _child!.Kill(entireProcessTree: true);
            await _child.WaitForExitAsync();
            KillOrphans();
            return;
        }

        SendToAll(Signals.SigTerm);
        await WaitForAllAsync(grace);
        SendToAll(Signals.SigKill);
        await WaitForAllAsync(CancellationToken.None);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _registrations.ForEach(static registration => registration.Dispose());
        _caughtSignals.Writer.Complete();
        await _forwarding;
        lock (_gate)
        {
            DisposeGuard();
            _groupProbe?.Dispose();
            _child?.Dispose();
            _child = null;

            // A signal handler that is still in flight must not use the disposed token source.
            _signal = Signals.SigKill;
            _interrupted.Dispose();
        }
    }

    // If an exception has left the command running, the guard stays, and ends it with this process.
    private void DisposeGuard()
    {
        lock (_gate)
        {
            if (_child is null or { HasExited: true })
            {
                _guard?.Dispose();
                _guard = null;
            }
        }
    }

    private async Task<int> WaitAsync(Process child, TimeSpan grace)
    {
        await child.WaitForExitAsync();
        lock (_gate)
        {
            _guard?.OnCommandExited();
        }

        int code = child.ExitCode;
        if (!_adoptsOrphans)
        {
            KillOrphans();
        }
        else if (Volatile.Read(ref _signal) != 0 || code > 128)
        {
            // A signal to the whole group may have terminated the command before this program received it.
            SendToAll(Signals.SigTerm);
            await WaitForAllAsync(CancellationToken.None);
        }
        else if (!await WaitForAllAsync(_finishTime))
        {
            _terminal.Error.WriteLine("warning: the command has exited, so its background processes are stopped before the lock "
                + "is released. To let them finish, end the command with the shell's wait");
            await StopAsync(grace);
        }

        return code;
    }

    private void KillOrphans()
    {
        lock (_gate)
        {
            _guard?.OnCommandExited();
            _guard?.KillDescendants();
            DisposeGuard();
        }
    }

    // Returns whether all processes have ended in time.
    private async Task<bool> WaitForAllAsync(TimeSpan limit)
    {
        using CancellationTokenSource timeout = new(limit, _terminal.Time);
        Task ended = WaitForAllAsync(timeout.Token);
        await ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return ended.IsCompletedSuccessfully;
    }

    private async Task WaitForAllAsync(CancellationToken cancellation)
    {
        while (LiveProcesses().Count > 0)
        {
            await Task.Delay(_pollInterval, _terminal.Time, cancellation);
        }
    }

    private void OnSignal(int signal)
    {
        lock (_gate)
        {
            if (Signals.JobControl.Contains(signal))
            {
                _suspendRequested = true;
            }
            else if (signal != Signals.SigWinch)
            {
                if (_child is null && _signal == 0)
                {
                    _ = _interrupted.CancelAsync();
                }

                _signal = signal;
            }
        }

        _caughtSignals.Writer.TryWrite(signal);
    }

    private async Task ForwardSignalsAsync()
    {
        await foreach (int signal in _caughtSignals.Reader.ReadAllAsync())
        {
            bool sentToGroup = _groupProbe is not null && await _groupProbe.TryTakeSignalAsync(signal);
            lock (_gate)
            {
                List<int> receivers = _child is { HasExited: false } ? [_child.Id] : LiveProcesses();
                receivers.RemoveAll(id => sentToGroup && Posix.IsInOwnGroup(id));
                receivers.ForEach(id => Signals.Send(id, signal));
            }

            if (Signals.JobControl.Contains(signal))
            {
                _ = SuspendWithCommandAsync();
            }
        }
    }

    // While suspended, this program cannot renew the lock. So it suspends itself only after the command has stopped, and suspends
    // all other descendants, too.
    private async Task SuspendWithCommandAsync()
    {
        for (int poll = 0; poll < SuspendPollsMax && Volatile.Read(ref _suspendRequested); poll++)
        {
            lock (_gate)
            {
                if (_suspendRequested && (_child is null || Posix.IsStopped(_child.Id)))
                {
                    _suspendRequested = false;
                    _isSuspended = true;
                    SendToAll(Signals.SigStop);
                    Signals.Send(Environment.ProcessId, Signals.SigStop);
                    return;
                }
            }

            await Task.Delay(_pollInterval, _terminal.Time);
        }
    }

    private void Resume()
    {
        lock (_gate)
        {
            List<int> stopped = LiveProcesses().FindAll(id => _isSuspended || id == _child!.Id);
            _suspendRequested = false;
            _isSuspended = false;
            if (_child is not null)
            {
                stopped.Add(_groupProbe!.Id);
            }

            stopped.ForEach(static id => Signals.Send(id, Signals.SigCont));
        }
    }

    // Loops, because a process may fork just before it is stopped or killed. SIGTERM is sent in one pass only, because processes
    // may start children to clean up.
    private void SendToAll(int signal)
    {
        HashSet<int> signalled = [];
        while (LiveProcesses().Except(signalled).ToList() is { Count: > 0 } more)
        {
            signalled.UnionWith(more);
            more.ForEach(id => Signals.Send(id, signal));
            if (signal == Signals.SigTerm)
            {
                return;
            }
        }
    }

    private List<int> LiveProcesses()
    {
        lock (_gate)
        {
            return _child switch
            {
                null => [],
                _ when _adoptsOrphans => [.. Posix.Descendants([_child.Id, .. _helpers]).Except(_helpers)],
                _ => _child.HasExited ? [] : [_child.Id],
            };
        }
    }
}
