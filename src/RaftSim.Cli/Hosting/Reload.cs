using RaftSim.Cli.Output;
using RaftSim.Cli.Settings;
using RaftSim.Runtime;

namespace RaftSim.Cli.Hosting;

/// <summary>
/// Handles SIGHUP: reloads the certificates and the access file, and reports which versions are in use afterwards. A signal that
/// arrives during startup is deferred until the servers are running.
/// </summary>
internal sealed class Reload
{
    private readonly Lock _reading = new();
    private Action? _read;
    private bool _isWanted;

    /// <summary>Installs the signal handlers.</summary>
    public Reload(Terminal terminal) =>
        Interrupted = terminal.CatchAndReload is { } catchBoth ? catchBoth(Run) : terminal.CatchInterruption();

    /// <summary>Cancelled when the servers must stop.</summary>
    public CancellationToken Interrupted { get; }

    /// <summary>Registers the files to reload, and handles a deferred signal.</summary>
    /// <param name="name">The name in the line that reports the result.</param>
    /// <param name="events">Prints that line.</param>
    /// <param name="certificates">The certificates; <see langword="null"/> without TLS.</param>
    /// <param name="access">The access file.</param>
    public void Begin(string name, EventLines events, TlsCertificates? certificates, AccessFile access)
    {
        lock (_reading)
        {
            _read = () => events.Add(name, $"received SIGHUP: {Read(certificates, access)}");
            if (_isWanted)
            {
                _read();
            }
        }
    }

    private static string Read(TlsCertificates? certificates, AccessFile access)
    {
        List<string> results = [];
        if (certificates is not null)
        {
            results.Add(certificates.Reload() ? "reloaded the certificates" : "kept the previous certificates");
        }

        if (access.IsGiven)
        {
            results.Add(access.Reload() ? "reloaded the access file" : "kept the previous access file");
        }

        return results.Count > 0 ? string.Join(", ", results) : "has no certificates and no access file to reload";
    }

    private void Run()
    {
        lock (_reading)
        {
            _isWanted = true;
            _read?.Invoke();
        }
    }
}
