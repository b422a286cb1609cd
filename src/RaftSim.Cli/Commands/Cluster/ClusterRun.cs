using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using RaftSim.Cli.Hosting;
using RaftSim.Cli.Output;
using RaftSim.Cli.Settings;
using RaftSim.Http.Control;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Cli.Commands;

/// <summary>Hosts the Raft servers of <c>raftsim cluster</c>, each with its web server.</summary>
internal sealed class ClusterRun : IAsyncDisposable
{
    private readonly SettingValues _values;
    private readonly Terminal _terminal;
    private readonly ScratchDirectory _tempDirectory = new();
    private readonly TlsCertificates? _certificates;
    private readonly AccessFile _access;
    private readonly WebServers _webServers;
    private ClusterLayout _layout;
    private bool _useAnyPort;

    /// <summary>Creates the servers without starting them. Throws <see cref="UsageException"/> for an invalid setting.</summary>
    public ClusterRun(SettingValues values, Terminal terminal, ILoggerFactory loggers)
    {
        _values = values;
        _terminal = terminal;
        DataDir = values.Flag(KnownSettings.Ephemeral)
            ? null
            : OptionFile.PathOf(values.Text(KnownSettings.ClusterDataDir), terminal.CurrentDirectory);
        _layout = ClusterLayout.Resolve(values, DataDir);
        PortProtection.Require(
            values,
            _layout.Http.Select(IPEndPoint.Parse),
            _layout.Raft.Select(IPEndPoint.Parse),
            generatesCertificates: values.Flag(KnownSettings.ClusterTls));

        // One engine for all servers, including those that are added later or whose directory was emptied.
        Engine = ServerSettings.EngineOf(values, Directory.Exists(DataDir) ? Directory.EnumerateDirectories(DataDir, "s?") : []);
        _certificates = TlsSettings.OpenForCluster(
            values, terminal, loggers, () => Path.Combine(DataDir ?? _tempDirectory.Path, "tls"));
        _access = new(values, terminal, loggers.CreateLogger<AccessFile>());
        _webServers = new(_certificates, _access) { PortAdvice = ClusterLayout.PortAdvice(DataDir) };
        Events = new EventPrinter(terminal);
        Cluster = new LocalCluster(new LocalClusterOptions
        {
            Servers = _layout.Count,
            DataFolder = DataDir,
            Bind = i => IPEndPoint.Parse(i < _layout.Count ? _layout.Raft[i] : AddressesOf(i).Raft),
            Configure = Configure,
            StateMachine = static _ => new VariableStore(),
            Loggers = loggers,
        });
        Control = new ClusterControl(Cluster, HttpAddressOf, AddAsync, LogAction);
    }

    /// <summary>The parent of the servers' data directories; <see langword="null"/> if everything is in memory.</summary>
    public string? DataDir { get; }

    /// <summary>The name of the consensus engine.</summary>
    public string Engine { get; }

    /// <summary>The Raft servers.</summary>
    public LocalCluster Cluster { get; }

    /// <summary>Executes actions on the servers, such as kill, pause and isolate.</summary>
    public ClusterControl Control { get; }

    /// <summary>Prints the servers' events.</summary>
    public EventPrinter Events { get; }

    /// <summary>The addresses and the data directory of each server.</summary>
    public IReadOnlyList<AddressRow> Addresses => [.. Cluster.Servers.Select((server, i) => new AddressRow(
        server.Name,
        $"{_webServers.Scheme}://{_layout.Http[i]}",
        _layout.Raft[i],
        DataDir is null ? "memory" : Path.Combine(DataDir, server.Name)))];

    /// <summary>Commands that reach the first server, once it has started.</summary>
    public ClientHints Hints => new(_layout.Http[0], _certificates, _values);

    /// <summary>Starts the web servers and the Raft servers, then saves the layout.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        for (int i = 0; i < _layout.Count; i++)
        {
            await _webServers.StartAsync(Cluster.Servers[i], _layout.Http[i], _values, _terminal, Control);
        }

        try
        {
            await Cluster.StartAsync(cancellationToken);
        }
        catch (ServerFailedException e) when (e.GetBaseException() is SocketException
        {
            SocketErrorCode: SocketError.AddressAlreadyInUse,
        })
        {
            throw new UsageException($"{e.Message}; {_webServers.PortAdvice}", e);
        }

        _webServers.AcceptRequests();
        SaveLayout();
    }

    /// <summary>Starts printing events and handling SIGHUP.</summary>
    public void Begin(ReloadHandler reload)
    {
        Events.Begin();
        reload.Register(LocalClusterCommand.Name, Events, _certificates, _access);
    }

    /// <summary>Stops the Raft servers first, which completes the requests that the web servers are waiting for.</summary>
    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        await _webServers.DisposeAsync();
        _certificates?.Dispose();
        _tempDirectory.Delete();
    }

    private void Configure(RaftServerOptions server)
    {
        // Servers are named s1, s2, ….
        int position = int.Parse(server.Name.AsSpan(1), CultureInfo.InvariantCulture) - 1;
        ServerSettings.ApplyCommon(_values, server, KnownSettings.OfCluster, Engine);
        ServerSettings.ApplyTags(_values, position, _layout.InitialSize, server);
        server.Certificates = _certificates;
        server.SystemTime = _terminal.Time;
        _values.ThrowIfInvalid(server);
    }

    private string HttpAddressOf(LocalServer server)
    {
        IReadOnlyList<string> addresses = _webServers.Addresses;
        int position = Cluster.Servers.ToList().IndexOf(server);
        return position >= 0 && position < addresses.Count ? addresses[position] : "";
    }

    private (string Http, string Raft) AddressesOf(int position) =>
        _useAnyPort ? ("127.0.0.1:0", "127.0.0.1:0") : _layout.AddressesOf(position);

    private async Task AddAsync(CancellationToken cancellationToken)
    {
        _useAnyPort = false;
        LocalServer server = await WithPortFallbackAsync(() => Cluster.AddServerAsync(cancellationToken));
        await WithPortFallbackAsync(async () =>
        {
            await _webServers.StartAsync(server, AddressesOf(_layout.Count).Http, _values, _terminal, Control);
            return server;
        });
        SaveLayout();
        Events.Add(server.Name, $"was added: {_webServers.Scheme}://{HttpAddressOf(server)}");
    }

    // Another program may be using the next port; in that case, retries on any free port.
    private async Task<LocalServer> WithPortFallbackAsync(Func<Task<LocalServer>> start)
    {
        try
        {
            return await start();
        }
        catch (Exception e) when (!_useAnyPort && e is (ServerFailedException or UsageException))
        {
            _useAnyPort = true;
            return await start();
        }
    }

    private void SaveLayout()
    {
        _layout = new ClusterLayout(
            _webServers.Addresses,
            [.. Cluster.Servers.Select(static server => server.Address.Value)],
            _layout.InitialSize == Cluster.Servers.Count ? 0 : _layout.InitialSize);
        if (DataDir is not null)
        {
            _layout.Save(DataDir);
        }
    }

    private void LogAction(LocalServer server, ControlAction action) => Events.Add(server.Name, action switch
    {
        ControlAction.Kill => "was killed",
        ControlAction.Start => "was restarted",
        ControlAction.Pause => "was paused",
        ControlAction.Resume => "was resumed",
        ControlAction.Partition => "was cut off from the others",
        ControlAction.Reconnect => "was reconnected",
        _ => "was asked to become the leader",
    });
}
