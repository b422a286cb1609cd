using System.Runtime.InteropServices;

namespace RaftSim.Cli.Processes;

/// <summary>
/// Turns Ctrl+C, SIGTERM and a terminal hang-up into cancellation, for a graceful shutdown. A second Ctrl+C or SIGTERM terminates
/// the process immediately, as if unhandled. Servers also treat SIGHUP as a reload request.
/// </summary>
public sealed class InterruptHandler : IDisposable
{
    // Never disposed: a signal or the hang-up detector may cancel it during process exit.
    private readonly CancellationTokenSource _source = new();
    private readonly List<PosixSignalRegistration> _registrations = [];
    private HangUpDetector? _hangUpDetector;
    private Action? _reload;
    private volatile bool _isCtrlC;

    /// <summary>Installs the signal handlers on the first call. The first signal cancels the token.</summary>
    public CancellationToken Catch()
    {
        if (_registrations.Count == 0)
        {
            _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGINT, OnInterrupt));
            _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnInterrupt));

            // Under nohup, SIGHUP is ignored and the runtime would leave it ignored, so reset it. Hang-ups then need no
            // detection.
            if (_reload is not null && !Signals.Reset(Signals.SigHup))
            {
                _hangUpDetector = new(HangUpDetector.CountAttachments, _source.Cancel, TimeProvider.System);
            }

            _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnHangUp));
        }

        return _source.Token;
    }

    /// <summary>Removes the signal handlers.</summary>
    public void Dispose()
    {
        _registrations.ForEach(registration => registration.Dispose());
        _hangUpDetector?.Dispose();
    }

    /// <summary>Like <see cref="Catch"/>, but SIGHUP invokes the reload callback unless the terminal has hung up.</summary>
    internal CancellationToken CatchAndReload(Action reload)
    {
        // On Windows, SIGHUP only means that the console was closed.
        _reload = OperatingSystem.IsWindows() ? null : reload;
        CancellationToken interrupted = Catch();

        // Operators and tools send these to servers, and Nomad survives them.
        _registrations.AddRange(Signals.Unused.Select(static signal => Signals.Catch(signal, static () => { })));
        return interrupted;
    }

    /// <summary>Re-raises a caught SIGINT to terminate the process. Only then does a shell abort its script or loop.</summary>
    internal void Reraise()
    {
        if (_isCtrlC && !OperatingSystem.IsWindows())
        {
            Signals.Reset(Signals.SigInt);
            Signals.Send(Environment.ProcessId, Signals.SigInt);
        }
    }

    private void OnInterrupt(PosixSignalContext context)
    {
        _isCtrlC |= context.Signal is PosixSignal.SIGINT;
        context.Cancel = !_source.IsCancellationRequested;
        _source.Cancel();
    }

    // One hang-up often sends SIGHUP twice, so a second one does not terminate the process.
    private void OnHangUp(PosixSignalContext context)
    {
        context.Cancel = true;
        if (_reload is null)
        {
            _source.Cancel();
        }
        else if (_hangUpDetector?.RecordSignal() is not true && !_source.IsCancellationRequested)
        {
            _reload();
        }
    }
}
