using System.Globalization;
using System.Net;
using Microsoft.Extensions.Logging;
using RaftSim.Cli.Hosting;
using RaftSim.Cli.Output;
using RaftSim.Cli.Settings;
using RaftSim.Http.Lab;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Cli.Commands;

/// <summary>Hosts the Raft servers of <c>raftsim cluster</c>, each with its web server.</summary>
internal sealed class ClusterRun : IAsyncDisposable
{
    private readonly SettingValues _values;
    private readonly Terminal _terminal;
    private readonly ScratchFolder _scratch = new();
    private readonly TlsCertificates? _certificates;
    private readonly AccessFile _access;
    private readonly WebServers _webs;
    private ClusterLayout _layout;
    private bool _takesAnyPort;

    /// <summary>Creates the servers without starting them. Throws <see cref="UsageException"/> for an invalid setting.</summary>
    public ClusterRun(SettingValues values, Terminal terminal, ILoggerFactory loggers)
    {
        _values = values;
        _terminal = terminal;
        Folder = values.Flag(KnownSettings.Ephemeral)
            ? null
            : OptionFile.PathOf(values.Text(KnownSettings.ClusterDataDir), terminal.Folder);
        _layout = ClusterLayout.Decide(values, Folder);

        // One engine for all servers, including those that are added later or whose directory was emptied.
        Engine = ServerSettings.EngineOf(values, Directory.Exists(Folder) ? Directory.EnumerateDirectories(Folder, "s?") : []);
        _certificates = TlsSettings.OpenForCluster(
            values, terminal, loggers, () => Path.Combine(Folder ?? _scratch.Path, "tls"));
        _access = new(values, terminal, loggers.CreateLogger<AccessFile>());
        _webs = new(_certificates, _access);
        Events = new EventLines(terminal);
        Cluster = new LocalCluster(new LocalClusterOptions
        {
            Servers = _layout.Count,
            DataFolder = Folder,
            Bind = i => IPEndPoint.Parse(i < _layout.Count ? _layout.Raft[i] : PlaceOf(i).Raft),
            Configure = Configure,
            StateMachine = static _ => new VariableStore(),
            Loggers = loggers,
        });
        Lab = new ClusterLab(Cluster, HttpOf, AddAsync, Acted);
    }

    /// <summary>The parent of the servers' data directories; <see langword="null"/> if everything is in memory.</summary>
    public string? Folder { get; }

    /// <summary>The name of the consensus engine.</summary>
    public string Engine { get; }

    /// <summary>The Raft servers.</summary>
    public LocalCluster Cluster { get; }

    /// <summary>Executes actions on the servers, such as kill, pause and isolate.</summary>
    public ClusterLab Lab { get; }

    /// <summary>Prints the servers' events.</summary>
    public EventLines Events { get; }

    /// <summary>The addresses and the data directory of each server.</summary>
    public IReadOnlyList<AddressRow> Addresses => [.. Cluster.Servers.Select((server, i) => new AddressRow(
        server.Name,
        $"{_webs.Scheme}://{_layout.Http[i]}",
        _layout.Raft[i],
        Folder is null ? "memory" : Path.Combine(Folder, server.Name)))];

    /// <summary>The CA certificate file for the servers' certificates; <see langword="null"/> without HTTPS.</summary>
    public string? CaFile => _certificates is { Options: { Http: true, CaFile.Length: > 0 } options } ? options.CaFile : null;

    /// <summary>Starts the web servers and the Raft servers, then saves the layout.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        for (int i = 0; i < _layout.Count; i++)
        {
            await _webs.StartAsync(Cluster.Servers[i], _layout.Http[i], _values, _terminal, Lab);
        }

        await Cluster.StartAsync(cancellationToken);
        _webs.Admit();
        SaveLayout();
    }

    /// <summary>Starts printing events and handling SIGHUP.</summary>
    public void Begin(Reload reload)
    {
        Events.Begin();
        reload.Begin(ClusterCommand.Name, Events, _certificates, _access);
    }

    /// <summary>Stops the Raft servers first, which completes the requests that the web servers are waiting for.</summary>
    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        await _webs.DisposeAsync();
        _certificates?.Dispose();
        _scratch.Delete();
    }

    private void Configure(RaftServerOptions server)
    {
        // Servers are named s1, s2, ….
        int position = int.Parse(server.Name.AsSpan(1), CultureInfo.InvariantCulture) - 1;
        ServerSettings.ApplyCommon(_values, server, KnownSettings.OfCluster, Engine);
        ServerSettings.ApplyTags(_values, position, _layout.FormedBy, server);
        (server.Certificates, server.SystemTime) = (_certificates, _terminal.Time);
        _values.Require(server);
    }

    private string HttpOf(LocalServer server)
    {
        IReadOnlyList<string> addresses = _webs.Addresses;
        int position = Cluster.Servers.ToList().IndexOf(server);
        return position >= 0 && position < addresses.Count ? addresses[position] : "";
    }

    private (string Http, string Raft) PlaceOf(int position) =>
        _takesAnyPort ? ("127.0.0.1:0", "127.0.0.1:0") : _layout.PlaceOf(position);

    private async Task AddAsync(CancellationToken cancellationToken)
    {
        _takesAnyPort = false;
        LocalServer server = await OnFreePortAsync(() => Cluster.AddServerAsync(cancellationToken));
        await OnFreePortAsync(async () =>
        {
            await _webs.StartAsync(server, PlaceOf(_layout.Count).Http, _values, _terminal, Lab);
            return server;
        });
        SaveLayout();
        Events.Add(server.Name, $"was added: {_webs.Scheme}://{HttpOf(server)}");
    }

    // Another program may be using the next port; in that case, retries on any free port.
    private async Task<LocalServer> OnFreePortAsync(Func<Task<LocalServer>> start)
    {
        try
        {
            return await start();
        }
        catch (Exception e) when (!_takesAnyPort && e is ServerFailedException or UsageException)
        {
            _takesAnyPort = true;
            return await start();
        }
    }

    private void SaveLayout()
    {
        _layout = new ClusterLayout(
            _webs.Addresses,
            [.. Cluster.Servers.Select(static server => server.Address.Value)],
            _layout.FormedBy == Cluster.Servers.Count ? 0 : _layout.FormedBy);
        if (Folder is not null)
        {
            _layout.Save(Folder);
        }
    }

    private void Acted(LocalServer server, LabAction action) => Events.Add(server.Name, action switch
    {
        LabAction.Kill => "was killed",
        LabAction.Start => "was restarted",
        LabAction.Pause => "was paused",
        LabAction.Resume => "was resumed",
        LabAction.CutOff => "was cut off from the others",
        LabAction.Reconnect => "was reconnected",
        _ => "was asked to become the leader",
    });
}
