using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>Holds the latest valid options of the WebSocket transport, and revokes credentials that a reload removes.</summary>
internal sealed class WebSocketSettings(IOptionsMonitor<RaftWebSocketOptions> monitor, ILoggerFactory loggers) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly ILogger _logger = WebSocketLog.LoggerOf(loggers);
    private IDisposable? _subscription;
    private volatile WebSocketCredentials? _current;
    private volatile string? _serverName;

    /// <summary>The path at which the endpoint is mapped. A reload does not change it.</summary>
    public string Path => field ??= monitor.CurrentValue.Path;

    /// <summary>The credentials and options for new connections.</summary>
    public WebSocketCredentials Current => _current ?? Load();

    /// <summary>Loads the options once. Throws <see cref="OptionsValidationException"/> if they are invalid.</summary>
    public WebSocketCredentials Load()
    {
        lock (_gate)
        {
            if (_current is null && monitor.CurrentValue.Validate() is { } problem)
            {
                throw new OptionsValidationException(
                    Options.DefaultName, typeof(RaftServerOptions), [$"WebSockets: {problem}"]);
            }

            _subscription ??= monitor.OnChange(Reload);
            WebSocketCredentials? current = _current;
            if (current is null)
            {
                current = new(monitor.CurrentValue, previous: null);
                _current = current;
            }

            return current;
        }
    }

    /// <summary>
    /// Requires a name of this server's client certificate, now and at each reload, because the other servers require it, too.
    /// Throws <see cref="ServerFailedException"/> if the certificate lacks it.
    /// </summary>
    /// <param name="name">The name; <see langword="null"/> for any.</param>
    public void RequireServerName(string? name)
    {
        _serverName = name;
        if (FindNameProblem(Current.Options) is { } problem)
        {
            throw new ServerFailedException($"WebSockets: {problem}");
        }
    }

    public void Dispose() => _subscription?.Dispose();

    private string? FindNameProblem(RaftWebSocketOptions options) =>
        _serverName is { } name && options.ClientCertificate is { } own && TlsTrust.HostnameError(own, name) is not null
            ? $"ClientCertificate \"{own.Subject}\": must be a certificate for {name}. Or, if only servers have certificates "
                + "from its CA, set Tls:VerifyServerHostname to false in the settings of every server"
            : null;

    private void Reload(RaftWebSocketOptions options, string? name)
    {
        if (!string.IsNullOrEmpty(name))
        {
            return;
        }

        if ((options.Validate() ?? FindNameProblem(options)) is { } problem)
        {
            WebSocketLog.ReloadRefused(_logger, problem);
            return;
        }

        lock (_gate)
        {
            WebSocketCredentials previous = Current;
            _current = new(options, previous);
            bool revokes = _current.Revocation != previous.Revocation;
            if (revokes)
            {
                previous.Revocation.Cancel();
            }

            WebSocketLog.Reloaded(_logger, revokes ? "all connections are reopened" : "open connections continue");
        }
    }
}
