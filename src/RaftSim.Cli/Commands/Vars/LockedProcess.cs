using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace RaftSim.Cli.Commands.Vars;

/// <summary>
/// The command of <c>var lock</c>, with all processes that it starts. It shares the terminal and the process group of this
/// program, so that it can read input, and gets the signals that this program gets.
/// </summary>
internal sealed class LockedProcess : IDisposable
{
    private static readonly TimeSpan _poll = TimeSpan.FromMilliseconds(20);

    private readonly Terminal _terminal;
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _interrupted = new();
    private readonly List<IDisposable> _registrations = [];
    private readonly bool _adoptsOrphans;
    private Process? _child;
    private int _signal;

    /// <summary>Starts to catch signals.</summary>
    public LockedProcess(Terminal terminal)
    {
        _terminal = terminal;

        // Inside another program, the signals and the other children of the process are not ours.
        if (!terminal.IsOfProcess)
        {
            _registrations.Add(terminal.CatchInterruption().Register(() => Pass(Posix.Terminate)));
            return;
        }

        Catch(PosixSignal.SIGHUP, Posix.HangUp);
        Catch(PosixSignal.SIGINT, Posix.Interrupt);
        Catch(PosixSignal.SIGQUIT, Posix.Quit);
        Catch(PosixSignal.SIGTERM, Posix.Terminate);
        Posix.LetChildrenGetPipeSignal();
        _adoptsOrphans = Posix.AdoptOrphans();
        if (_adoptsOrphans && OperatingSystem.IsLinux())
        {
            _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGCHLD, _ => Living()));
        }
    }

    /// <summary>Cancelled by a signal that arrives before the command has started.</summary>
    public CancellationToken Interrupted => _interrupted.Token;

    /// <summary>The exit code that a shell reports for a program which that signal has ended.</summary>
    public int InterruptedCode => 128 + _signal;

    /// <summary>Starts the command. The task ends with it; after a signal, only once its children have ended, too.</summary>
    public Task<int> RunAsync(string[] command, bool usesShell)
    {
        ProcessStartInfo start = StartOf(command, usesShell);
        start.WorkingDirectory = _terminal.Folder;
        lock (_gate)
        {
            Interrupted.ThrowIfCancellationRequested();
            try
            {
                _child = Process.Start(start)!;
            }
            catch (Win32Exception e)
            {
                string cause = Marshal.GetPInvokeErrorMessage(e.NativeErrorCode);
                throw new UsageException($"{start.FileName}: cannot be started: {cause}", e);
            }
        }

        return WaitAsync(_child);
    }

    /// <summary>Asks all processes to end, and kills those that are left after a time.</summary>
    public async Task StopAsync(TimeSpan grace)
    {
        // Without a list of processes, children can be found only while their parent lives.
        if (!_adoptsOrphans)
        {
            _child!.Kill(entireProcessTree: true);
            await _child.WaitForExitAsync();
            return;
        }

        Send(Posix.Terminate);
        using CancellationTokenSource over = new(grace, _terminal.Time);
        await WaitForAllAsync(over.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A process may start another one just before it is killed.
        HashSet<int> killed = [];
        while (Living().Where(killed.Add).ToList() is { Count: > 0 } more)
        {
            more.ForEach(static id => Posix.Signal(id, Posix.Kill));
        }

        await WaitForAllAsync(CancellationToken.None);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _registrations.ForEach(static registration => registration.Dispose());
        lock (_gate)
        {
            _child?.Dispose();
            _child = null;

            // A signal that is still on its way must not use the source.
            _signal = Posix.Kill;
            _interrupted.Dispose();
        }
    }

    private ProcessStartInfo StartOf(string[] command, bool usesShell) => (OperatingSystem.IsWindows(), usesShell) switch
    {
        (true, true) => WindowsShell.StartOf(string.Join(' ', command), _terminal),
        (true, false) => new(command[0], command[1..]),
        (false, true) => new(_terminal.Variable("SHELL") ?? "/bin/sh", ["-c", string.Join(' ', command)]),

        // .NET would look for the program in its own and in the current folder before PATH.
        (false, false) => new("/bin/sh", ["-c", "exec \"$@\"", "raftsim", .. command]),
    };

    private async Task<int> WaitAsync(Process child)
    {
        await child.WaitForExitAsync();
        int code = child.ExitCode;
        if (Volatile.Read(ref _signal) is not 0 and int signal)
        {
            // A shell starts background commands with SIGINT and SIGQUIT ignored.
            if (signal != Posix.Terminate)
            {
                Send(Posix.Terminate);
            }

            await WaitForAllAsync(CancellationToken.None);
        }

        return code;
    }

    private async Task WaitForAllAsync(CancellationToken cancellation)
    {
        while (Living().Count > 0)
        {
            await Task.Delay(_poll, _terminal.Time, cancellation);
        }
    }

    private void Catch(PosixSignal signal, int number) => _registrations.Add(PosixSignalRegistration.Create(signal, context =>
    {
        context.Cancel = true;
        Pass(number);
    }));

    private void Pass(int signal)
    {
        lock (_gate)
        {
            bool isFirst = _signal == 0;
            _signal = signal;
            if (_child is null && isFirst)
            {
                _ = _interrupted.CancelAsync();
            }

            Send(signal);
        }
    }

    private void Send(int signal) => Living().ForEach(id => Posix.Signal(id, signal));

    private List<int> Living()
    {
        lock (_gate)
        {
            return _child switch
            {
                null => [],
                _ when _adoptsOrphans => Posix.Descendants(awaited: _child.Id),
                _ => _child.HasExited ? [] : [_child.Id],
            };
        }
    }
}
