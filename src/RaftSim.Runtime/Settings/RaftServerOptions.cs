using System.Net;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Settings of a server that runs in this process. They are read once, when the server starts.
/// </summary>
/// <remarks>
/// A copy made by <c>with</c> shares <see cref="Peers"/>, <see cref="Join"/>, <see cref="Meta"/> and <see cref="Tls"/> with its
/// original.
/// </remarks>
public sealed record RaftServerOptions : CommonServerOptions
{
    // Preallocated space is free in a file, but not in memory.
    private const long MemorySegmentBytesMax = 1 << 20;

    private readonly IPEndPoint _initialBind = new(IPAddress.Loopback, 0);
    private BoundEngineName? _boundEngine;

    static RaftServerOptions() => IPEndPointConverter.Register();

    /// <summary>Creates the default settings.</summary>
    public RaftServerOptions() => Bind = _initialBind;

    /// <summary>
    /// The data directory, which holds the server's log. It is created if it does not exist, and only one server at a time can
    /// use it. The server does not start without one, unless <see cref="Ephemeral"/> is set. Servers with empty data directories
    /// form a cluster only after <see cref="ServerHost.InitCluster"/>.
    /// </summary>
    public string? DataFolder { get; set; }

    /// <summary>
    /// Whether the server has no <see cref="DataFolder"/>, and loses everything when it stops. If it knows no other server, it
    /// forms a cluster alone, and logs a warning. Default: no.
    /// </summary>
    [Setting(SettingGroup.General, "Keep everything in memory")]
    public bool Ephemeral { get; set; }

    /// <summary>
    /// The endpoint at which the transport listens; with port 0 the system chooses one. Default: the address of this
    /// server in <see cref="Peers"/>, found by its <see cref="CommonServerOptions.Name"/>. If that is a host name, the server
    /// listens at all addresses of the machine. Without an entry the default is <c>127.0.0.1:0</c>, and a server that has a
    /// <see cref="DataFolder"/> and joins a cluster must set it.
    /// </summary>
    public IPEndPoint Bind { get; set; }

    /// <summary>
    /// The advertised Raft address, at which other servers reach this one. Default: the one in <see cref="Peers"/>, or the one at
    /// which the transport listens.
    /// </summary>
    public ServerAddress Address { get; set; }

    /// <summary>
    /// The initial peers: all servers that bootstrap the cluster, including this one. The list must be the same on every server.
    /// A server with <see cref="Join"/> need not be in the list, and then never bootstraps a cluster. Without a list, the server
    /// is the only initial peer.
    /// </summary>
    public IList<ListedPeer> Peers { get; } = [];

    /// <inheritdoc cref="ServerOptions.Join"/>
    public IList<ServerAddress> Join { get; } = [];

    /// <summary>
    /// The server's redundancy zone, used while <see cref="AutopilotConfig.EnableRedundancyZones"/> is on. Default: none.
    /// </summary>
    public string? RedundancyZone { get; set; }

    /// <summary>
    /// The version (X, X.Y or X.Y.Z) that upgrades compare while <see cref="AutopilotConfig.EnableCustomUpgrades"/> is on.
    /// Default: the build version.
    /// </summary>
    public string? UpgradeVersion { get; set; }

    /// <summary>Whether the server is a read replica, which receives the log and does not vote. Default: no.</summary>
    public bool NonVotingServer { get; set; }

    /// <summary>
    /// The server's priority for leadership, from -1000 to 1000. Autopilot transfers leadership to the available voter with the
    /// highest one. Default: 0.
    /// </summary>
    public int LeaderPriority { get; set; }

    /// <summary>
    /// How long a failed server must be silent before autopilot prunes it, up to 720 hours. The longest delay of any member
    /// applies. It ends early if the removal raises the failure tolerance. Default: 0, with which only
    /// <see cref="CommonServerOptions.FailureTimeout"/> counts.
    /// </summary>
    [Setting(SettingGroup.AutopilotLoop,
        "How long a failed server must be silent before it is pruned; the longest delay of any server applies")]
    public Duration PruneDelay { get; set; }

    /// <summary>
    /// The server's tags. Typed settings, such as <see cref="RedundancyZone"/>, override those that autopilot reads.
    /// </summary>
    public IDictionary<string, string> Meta { get; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>
    /// Creates the transport, given the callback for incoming messages; <see langword="null"/> for TCP. With a custom transport,
    /// <see cref="Address"/> must be set. The transport is disposed with the server if it is disposable.
    /// </summary>
    public Func<Action<Envelope>, ITransport>? Transport { get; set; }

    /// <summary>
    /// Changes settings of the TCP transport, such as <c>tcp => tcp with { IncomingMax = 64 }</c>;
    /// <see langword="null"/> for none.
    /// </summary>
    public Func<TcpTransportOptions, TcpTransportOptions>? Tcp { get; set; }

    /// <summary>
    /// The certificates of the server, as files. Without files there is no TLS, and the Raft port must be on loopback, unless
    /// <see cref="TlsOptions.Rpc"/> is off.
    /// </summary>
    public TlsOptions Tls { get; } = new();

    /// <summary>
    /// Certificates in place of those that <see cref="Tls"/> names, so that several servers and web servers of one process
    /// can share them. The caller disposes them.
    /// </summary>
    public TlsCertificates? Certificates { get; set; }

    /// <summary>
    /// The consensus engine; <see langword="null"/> for the built-in one. A data directory opens only with the engine that
    /// created it, and all servers of a cluster need the same one. In a section that is passed to <c>AddRaftServer</c>, it is
    /// builtin or dotnext. .NET's own binder cannot set it.
    /// </summary>
    public IRaftEngine? Engine
    {
        get;
        set
        {
            if (value is BoundEngineName bound)
            {
                _boundEngine = bound;
            }
            else
            {
                field = value;
            }
        }
    }

    /// <summary>The default of <see cref="Bind"/>; <see langword="null"/> if the user is known to have set it.</summary>
    internal IPEndPoint? DefaultBind { get; set; } = new(IPAddress.Loopback, 0);

    /// <summary>Whether <see cref="Bind"/> was never set. .NET's binder calls every setter, but with the same object.</summary>
    internal bool HasInitialBind => ReferenceEquals(Bind, _initialBind);

    /// <summary>Whether the server belongs to a <see cref="LocalCluster"/>.</summary>
    internal bool IsInLocalCluster { get; init; }

    /// <summary>Whether the settings neither list another initial peer nor make the server join a cluster.</summary>
    internal bool KnowsNoOtherServer => Peers.Count <= 1 && Join.Count == 0 && !WaitToJoin;

    /// <summary>Whether the server forms a cluster only after <see cref="ServerHost.InitCluster"/>.</summary>
    internal bool NeedsInit => DataFolder is not null && !IsInLocalCluster;

    /// <summary>
    /// Whether a <see cref="CommonServerOptions.FormationDelay"/> of 0 stands for the default. The command has its own.
    /// </summary>
    internal bool HasDefaultFormationDelay { get; init; } = true;

    internal IEnumerable<string> EngineWarnings => _boundEngine?.WarningFor(EngineName) is { } warning ? [warning] : [];

    internal string EngineName => Engine?.Name ?? "builtin";

    /// <summary>
    /// Validates the settings. Returns one line per error, with the value and the rule; empty if all are valid.
    /// </summary>
    public IReadOnlyList<string> Problems()
    {
        SettingErrors ranges = new();
        SettingRanges<RaftServerOptions>.Check(this, ranges);
        List<string> problems =
            [.. Engine?.Problems(this) ?? [], .. DataProblems(), .. ServerTags.Problems(this), .. ranges.Messages];
        if (Bind is null)
        {
            problems.Add($"Bind null: {IPEndPointConverter.Rule}");
        }

        if (Transport is not null && Address.IsNone)
        {
            problems.Add(
                "Address: must be set when Transport is, because a custom transport does not provide the server's address");
        }

        problems.AddRange(Tls.Problems(Region).Select(static problem => $"{nameof(Tls)}:{problem}"));
        if (Transport is not null && (Certificates?.Options ?? Tls) is { IsEnabled: true, Rpc: true })
        {
            problems.Add("Transport: must be TCP for TLS between servers; turn Rpc off if yours is secure");
        }

        if (Transport is null || SharesHttpPort)
        {
            if (Bind is not null)
            {
                problems.AddRange(ToTcpOptions().Problems());
            }
            CheckAddress(nameof(Address), Address, "must be HOST:PORT");
            foreach (ListedPeer peer in Peers)
            {
                CheckAddress(nameof(Peers), peer.Address, "must be NAME=HOST:PORT or HOST:PORT");
            }

            foreach (ServerAddress member in Join)
            {
                CheckAddress(nameof(Join), member, "must be HOST:PORT");
            }
        }

        // The port may not be known yet, and the other rules do not depend on the address.
        ServerEndpoints endpoints = ServerEndpoints.Of(this);
        ServerAddress address =
            endpoints.Address.IsNone ? new ServerAddress(endpoints.Listen?.ToString() ?? "?") : endpoints.Address;
        if (ServerEndpoints.Validate(this) is { } missing)
        {
            problems.Add(missing);
            address = Peers[0].Address;
        }

        return [.. problems, .. ToServerOptions(address, default).Problems()];

        void CheckAddress(string name, ServerAddress address, string rule)
        {
            if (!address.IsNone && TcpAddress.Parse(address) is null)
            {
                problems.Add($"{name} \"{address}\": {rule}");
            }
        }
    }

    /// <inheritdoc cref="TcpTransportOptions.SystemTime"/>
    internal TimeProvider SystemTime { get; set; } = TimeProvider.System;

    /// <summary>Maps the key of a setting, such as <c>Meta:zone</c>, to its name in the source that has set it.</summary>
    internal Func<string, string> NameInSource { get; set; } = static key => key;

    /// <summary>The operator-facing name of <c>AcceptReplay</c>, including its configuration section.</summary>
    internal string NameOfAcceptReplay { get; set; } = nameof(AcceptReplay);

    /// <summary>Whether other servers connect to the application's web server.</summary>
    internal bool SharesHttpPort { get; set; }

    /// <summary>Like <see cref="TlsCertificates.ValidityError"/>, for a transport that has its own certificate.</summary>
    internal Func<string?>? FindCertificateProblem { get; set; }

    /// <summary>Observes the state machine in a fault test; otherwise <see langword="null"/>.</summary>
    internal IApplyObserver? ApplyObserver { get; set; }

    /// <summary>
    /// In a fault test, is called on the disk thread before each operation, and may block. Returns a completion that replaces the
    /// operation, or <see langword="null"/> to execute it.
    /// </summary>
    internal Func<Storage.DiskOp, Storage.DiskCompletion?>? InterceptDisk { get; set; }

    /// <summary>In a fault test, is called by the server loop after each iteration.</summary>
    internal Action<ServerNode>? IterationObserver { get; set; }

    /// <summary>Returns the settings of the TCP transport.</summary>
    internal TcpTransportOptions ToTcpOptions()
    {
        TcpTransportOptions options = new()
        {
            Listen = ServerEndpoints.Of(this).Listen, Certificates = Certificates, SystemTime = SystemTime,
        };
        return Tcp?.Invoke(options) ?? options;
    }

    /// <summary>Returns the settings in the form that the server itself uses.</summary>
    internal ServerOptions ToServerOptions(ServerAddress address, WallTime wallClockOrigin) => new(this)
    {
        Address = address,
        Peers = Peers.Count == 0 || JoinsPeers(address)
            ? [new ListedPeer(Name ?? "", address)]
            : [.. Peers.Select(static peer => peer with { Name = peer.Name ?? "" })],
        IsOutsidePeers = Peers.Count > 0 && JoinsPeers(address),
        Join = JoinAddresses(address),
        FormationDelay = FormationDelay == Duration.Zero && NeedsFormationDelay ? AnnounceInterval * 3 : FormationDelay,
        Meta = ServerTags.Of(this),
        ReadReplicaSetting =
            NameInSource(NonVotingServer ? nameof(NonVotingServer) : $"{nameof(Meta)}:{ServerTraits.NonVoterTag}"),
        WallClockOrigin = wallClockOrigin,
        EngineName = EngineName,
        RequestBytesMax = RequestMemory.RequestBytesMax,
        SegmentBytes = DataFolder is null ? Math.Min(SegmentBytes, MemorySegmentBytesMax) : SegmentBytes,
    };

    // No former cluster knows a port that the system chooses.
    private bool NeedsFormationDelay => (Join.Count > 0 && (Peers.Count > 1 || NeedsInit))
        || (NeedsInit && HasDefaultFormationDelay && !ServerEndpoints.HasRandomPort(this));

    private ServerAddress[] JoinAddresses(ServerAddress address)
    {
        if (JoinsPeers(address))
        {
            return [.. Join, .. Peers.Select(static peer => peer.Address).Except(Join)];
        }

        // The only initial peer shares its settings with the servers that join it.
        return Peers.Count == 1 ? [.. Join.Where(member => !member.IsSameAs(address))] : [.. Join];
    }

    // The rules for where a server keeps its data.
    private IEnumerable<string> DataProblems()
    {
        if (DataFolder is { Length: 0 })
        {
            yield return "DataFolder \"\": must name a directory";
        }

        if (Ephemeral && DataFolder is not null)
        {
            yield return $"Ephemeral true: must not be set together with DataFolder \"{DataFolder}\"";
        }
    }

    // True for a joining server that reuses the initial servers' settings, and so is not in Peers.
    private bool JoinsPeers(ServerAddress address) => Join.Count > 0
        && !Peers.Any(peer => peer.Address.IsSameAs(address) || string.Equals(peer.Name, Name, StringComparison.Ordinal));
}
