using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Runtime;

/// <summary>
/// One server of a <see cref="LocalCluster"/>. It can be stopped, killed, paused, partitioned and restarted; as an
/// <see cref="IOperator"/> it represents the running incarnation. Thread-safe, but starts and stops must not overlap.
/// </summary>
public sealed partial class LocalServer : IBuiltInOperator
{
    private readonly LocalClusterOptions _cluster;
    private readonly Action<LocalServer, ServerEvent> _onEvent;
    private readonly Action _onStateChanged;
    private readonly Func<Func<ServerHost>, ServerHost> _prepareStart;
    private volatile ServerHost? _lastStartedHost;
    private readonly MemoryDisk _memoryDisk = new();
    private readonly ScratchDirectory _scratch = new();
    private ListeningTransport? _listener;
    private TcpTransport? _tcp;
    private ServerHost? _host;
    private Task _job = Task.CompletedTask;

    internal LocalServer(
        LocalClusterOptions cluster,
        RaftServerOptions options,
        Action<LocalServer, ServerEvent> onEvent,
        Action onStateChanged,
        Func<Func<ServerHost>, ServerHost> prepareStart)
    {
        _cluster = cluster;
        Options = options;
        _onEvent = onEvent;
        _onStateChanged = onStateChanged;
        _prepareStart = prepareStart;
    }

    /// <inheritdoc/>
    public string Name => Options.Name;

    /// <inheritdoc/>
    public string Region => Options.Region;

    /// <summary>The Raft address; the same after every start.</summary>
    public ServerAddress Address => Options.Address;

    /// <summary>Whether the server is running.</summary>
    public bool IsRunning => _host is { Completion.IsCompleted: false };

    /// <summary>The last known status of the latest incarnation.</summary>
    public ServerStatus Status => _host?.Status ?? ServerStatus.Unknown;

    /// <summary>The <see cref="CommonServerOptions.SkipCommands"/> of its next start.</summary>
    public string SkipCommands
    {
        get => Options.SkipCommands;
        set => Options.SkipCommands = value;
    }

    internal RaftServerOptions Options { get; }

    /// <summary>The latest incarnation, if there is one.</summary>
    internal ServerHost? Host => _host;

    /// <summary>The failure of the latest incarnation that started successfully, if any.</summary>
    internal ServerFailedException? Failure => _lastStartedHost?.Completion.Exception?.InnerException as ServerFailedException;

    /// <inheritdoc/>
    public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default) =>
        _host is { Completion.IsCompleted: false } host
            ? host.RequestAsync(request, cancellationToken)
            : Task.FromResult<ServerReply>(HostReplies.Unavailable($"{Name} is not running"));

    /// <summary>
    /// Starts the server, or restarts it with its existing data. Throws <see cref="ServerFailedException"/> with a one-line
    /// message if that fails, and <see cref="InvalidOperationException"/> if it is already running, or its cluster is disposed.
    /// </summary>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        ServerHost host = _prepareStart(CreateHost);
        await host.StartAsync(cancellationToken).ConfigureAwait(false);
        _lastStartedHost = host;
        _onStateChanged();
        _ = WatchAsync(host);
        if (_cluster.LeaderJob is { } job)
        {
            _job = RunAfterAsync(_job, host, job);
        }
    }

    /// <summary>
    /// Stops the server gracefully. A leader first transfers leadership to another voter. Does nothing if it is not running.
    /// </summary>
    public Task StopAsync(CancellationToken cancellationToken = default)
    {
        lock (_stateLock)
        {
            EndPause();
        }

        return _host?.StopAsync(cancellationToken) ?? Task.CompletedTask;
    }

    /// <summary>Stops the server as a crash would: from now on it sends and writes nothing, not even pending output.</summary>
    public Task KillAsync(CancellationToken cancellationToken = default) =>
        _host?.KillAsync(cancellationToken) ?? Task.CompletedTask;

    /// <summary>Keeps the server from warning about those that stop a moment before it.</summary>
    internal void ExpectPeersToStop() => _tcp?.ExpectsPeersToStop = true;

    /// <summary>Stops the server without a leadership transfer, because the whole cluster is stopping.</summary>
    internal Task StopImmediatelyAsync() => _host?.StopImmediatelyAsync() ?? Task.CompletedTask;

    /// <summary>Opens the listener, so that the address is known before any server starts.</summary>
    internal void Listen()
    {
        if (_listener is null)
        {
            if (Options.Problems() is [string problem, ..])
            {
                throw new ServerFailedException(problem);
            }

            _listener = ListeningTransport.Of(Options, _cluster.Loggers);
            Options.Address = _listener.Address;
            if (_listener.Transport is TcpTransport { UsesWebSockets: false } tcp)
            {
                // Pin the port, so that a restart binds to the same endpoint.
                Options.Bind = tcp.BoundEndPoint;
                _tcp = tcp;
            }
        }
    }

    /// <summary>Closes a listener that was never attached to a server, and deletes the scratch directory.</summary>
    internal async ValueTask CloseListenerAsync()
    {
        _scratch.Delete();
        if (_listener is { } listener)
        {
            _listener = null;
            await listener.DisposeAsync().ConfigureAwait(false);
        }
    }

    private ServerHost CreateHost()
    {
        if (IsRunning)
        {
            throw new InvalidOperationException($"{Name} is already running");
        }

        Listen();
        IStateMachine? machine = _cluster.StateMachine?.Invoke(Name);
        ListeningTransport listener = _listener!;
        ServerLink link = new();
        ServerHost host = new(
            Options,
            machine,
            _cluster.Time,
            _cluster.Loggers,
            null,
            new ServerResources(
                Attach,
                completed => ServerResources.OpenDiskOf(Options, _memoryDisk, completed),
                () => Options.DataFolder ?? _scratch.Path)
            {
                Link = link,
            });
        host.Subscribe(serverEvent => _onEvent(this, serverEvent));
        lock (_stateLock)
        {
            _host = host;
            _link = link;
            _isPaused = false;
        }

        return host;

        // Until the host owns the listener, disposing the cluster must close it.
        (ITransport, ServerAddress) Attach(Action<Envelope> received)
        {
            _listener = null;
            return listener.Attach(received);
        }
    }

    // The job of the last incarnation may not have returned yet.
    private static async Task RunAfterAsync(Task previousRun, ServerHost host, Func<Tenure, CancellationToken, Task> job)
    {
        await previousRun.ConfigureAwait(false);
        await host.RunLeaderJobAsync(job).ConfigureAwait(false);
    }

    private async Task WatchAsync(ServerHost host)
    {
        try
        {
            await host.Completion.ConfigureAwait(false);
        }
        catch (ServerFailedException)
        {
            _onStateChanged();
        }
    }
}
