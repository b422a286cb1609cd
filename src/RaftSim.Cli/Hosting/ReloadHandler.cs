using RaftSim.Cli.Output;
using RaftSim.Cli.Settings;
using RaftSim.Runtime;

namespace RaftSim.Cli.Hosting;

/// <summary>
/// Handles SIGHUP: reloads the certificates and the access file, and reports which versions are in use afterwards. A signal that
/// arrives during startup is deferred until the servers are running.
/// </summary>
internal sealed class ReloadHandler
{
    private readonly Lock _gate = new();
    private Action? _reload;
    private bool _isRequested;

    /// <summary>Installs the signal handlers.</summary>
    public ReloadHandler(Terminal terminal) =>
        Interrupted = terminal.CatchAndReload is { } catchBoth ? catchBoth(OnHangUp) : terminal.CatchInterruption();

    /// <summary>Cancelled when the servers must stop.</summary>
    public CancellationToken Interrupted { get; }

    /// <summary>Registers the files to reload, and handles a deferred signal.</summary>
    /// <param name="name">The name in the line that reports the result.</param>
    /// <param name="events">Prints that line.</param>
    /// <param name="certificates">The certificates; <see langword="null"/> without TLS.</param>
    /// <param name="access">The access file.</param>
    public void Register(string name, EventPrinter events, TlsCertificates? certificates, AccessFile access)
    {
        lock (_gate)
        {
            _reload = () => events.Add(name, $"received SIGHUP: {ReloadFiles(certificates, access)}");
            if (_isRequested)
            {
                _reload();
            }
        }
    }

    private static string ReloadFiles(TlsCertificates? certificates, AccessFile access)
    {
        List<string> results = [];
        if (certificates is not null)
        {
            results.Add(certificates.Reload() ? "reloaded the certificates" : "kept the previous certificates");
        }

        if (access.IsConfigured)
        {
            results.Add(access.Reload() ? "reloaded the access file" : "kept the previous access file");
        }

        return results.Count > 0 ? string.Join(", ", results) : "has no certificates and no access file to reload";
    }

    private void OnHangUp()
    {
        lock (_gate)
        {
            _isRequested = true;
            _reload?.Invoke();
        }
    }
}
