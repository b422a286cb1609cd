using System.Runtime.InteropServices;

namespace RaftSim.Cli.Processes;

/// <summary>
/// Turns Ctrl+C, SIGTERM and the closing of the terminal into a cancellation, so that the program can end cleanly. A second
/// Ctrl+C or SIGTERM ends the process at once, as if it were not caught. Servers also take SIGHUP as a request to read their
/// files again.
/// </summary>
public sealed class Interruption : IDisposable
{
    // Never disposed: a signal or the watch may cancel it while the process ends.
    private readonly CancellationTokenSource _source = new();
    private readonly List<PosixSignalRegistration> _registrations = [];
    private TerminalWatch? _terminal;
    private Action? _reload;
    private volatile bool _isCtrlC;

    /// <summary>Starts to catch the signals, unless this has been done before. The first signal cancels the token.</summary>
    public CancellationToken Catch()
    {
        if (_registrations.Count == 0)
        {
            _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt));
            _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt));

            // After nohup the signal is ignored, and the runtime would leave it so. Then the terminal does not matter.
            if (_reload is not null && !Signals.Reset(Signals.HangUp))
            {
                _terminal = new(TerminalWatch.CountTies, _source.Cancel, TimeProvider.System);
            }

            _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGHUP, HangUp));
        }

        return _source.Token;
    }

    /// <summary>Stops catching the signals.</summary>
    public void Dispose()
    {
        _registrations.ForEach(registration => registration.Dispose());
        _terminal?.Dispose();
    }

    /// <summary>Does the same as <see cref="Catch"/>, but a SIGHUP calls an action unless the terminal has hung up.</summary>
    internal CancellationToken CatchAndReload(Action reload)
    {
        // Windows has this signal only for a console that is closed.
        _reload = OperatingSystem.IsWindows() ? null : reload;
        CancellationToken interrupted = Catch();

        // Operators and tools send these to servers, and Nomad survives them.
        _registrations.AddRange(Signals.Foreign.Select(static signal => Signals.Catch(signal, static () => { })));
        return interrupted;
    }

    /// <summary>Ends the process by SIGINT if it has caught one. Only then does a shell abort its script or loop.</summary>
    internal void RaiseAgain()
    {
        if (_isCtrlC && !OperatingSystem.IsWindows())
        {
            Signals.Reset(Signals.Interrupt);
            Signals.Send(Environment.ProcessId, Signals.Interrupt);
        }
    }

    private void Interrupt(PosixSignalContext context)
    {
        _isCtrlC |= context.Signal is PosixSignal.SIGINT;
        context.Cancel = !_source.IsCancellationRequested;
        _source.Cancel();
    }

    // One hang-up often sends the signal twice, so a second one does not end the process.
    private void HangUp(PosixSignalContext context)
    {
        context.Cancel = true;
        if (_reload is null)
        {
            _source.Cancel();
        }
        else if (_terminal?.Signal() is not true && !_source.IsCancellationRequested)
        {
            _reload();
        }
    }
}
