using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.States;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation;

/// <summary>
/// A complete cluster in virtual time: real servers on a simulated network, disks and clocks, with checkers that watch
/// every step. Everything depends on the seed. Control it yourself with <see cref="RunFor"/> and the other methods, or
/// let <see cref="Run"/> cause faults and requests. If a rule is violated, <see cref="SimulationFailedException"/> is
/// thrown.
/// </summary>
public sealed partial class SimWorld
{
    // 2024-01-01T00:00:00Z. Any time would do, but entries contain it, so it must be the same in every run.
    private const long WallClockStart = 1_704_067_200_000_000_000;

    // The upper limit for the origins of clocks: about 116 days, which is longer than any run takes.
    private const ulong ClockOriginMax = 10_000_000_000_000_000;

    private readonly SimServer[] _servers;
    private readonly FaultCounts _faults = new();
    private readonly CommitHistory _history = new();
    private readonly KnownPrefixes _prefixes = new();
    private readonly ElectionSafety _elections = new();
    private readonly Linearizability _linearizability;
    private readonly SettingsHistory _settings;
    private readonly Contacts _contacts;
    private readonly HealthTruth _health;
    private readonly TimeKeeper _times;
    private readonly ServerRegistry _registry;
    private readonly StateWatch _states;
    private readonly IChecker[] _checkers;
    private readonly ConfigurationCodec _configurations = new SharedConfigurations().Codec;
    private readonly Listeners _listeners;
    private readonly List<SimRequest> _requests = [];
    private readonly SortedSet<string> _sometimes = new(StringComparer.Ordinal);
    private TraceHash _hash;
    private long _events;
    private int _answered;
    private int _acknowledged;
    private Violation? _violation;

    /// <summary>The maximum number of servers in a world: 1000, as in a configuration.</summary>
    public const int ServersMax = Limits.ConfigurationServersMax;

    /// <summary>The maximum length of a run: 8760 h.</summary>
    public static readonly Duration DurationMax = Duration.Seconds(86_400 * 365);

    /// <summary>Creates a world and starts all of its servers, with empty disks.</summary>
    /// <param name="seed">The seed, which decides everything.</param>
    /// <param name="servers">The number of servers, from 1 to <see cref="ServersMax"/>; default 3.</param>
    /// <param name="options">The configuration of the world. Default: a calm world.</param>
    public SimWorld(ulong seed, int servers = 3, SimOptions? options = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(servers, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(servers, ServersMax);
        Seed = seed;
        Options = options ?? new SimOptions();
        Options.Validate();
        _work = Options.Workload ?? _work;
        Rule.Require(Options.Newcomers < servers, nameof(Options.Newcomers), Options.Newcomers, $"must be 0 to {servers - 1}");
        Timeline = new Timeline(new EventHeap());
        ListedPeer[] peers = new ListedPeer[servers];
        ServerAddress[] addresses = new ServerAddress[servers];
        for (int i = 0; i < servers; i++)
        {
            addresses[i] = FirstAddressOf(i);
            peers[i] = new ListedPeer($"s{i}", addresses[i]);
        }

        Network = NewNetwork(addresses);
        _servers = new SimServer[servers];
        LastObservedIndex shown = new();
        _linearizability = new Linearizability(_history, shown);
        _settings = new SettingsHistory(_history, shown) { Codec = _configurations };
        _contacts = NewContacts();
        _health = new HealthTruth(_settings, _contacts);
        _states = new StateWatch(servers, () => Now, _contacts.Look);
        _registry = new ServerRegistry(WhatIs);
        _times = new TimeKeeper(this);
        Order = new CommandOrder(
            () => Now, () => Array.TrueForAll(_servers, one => one.Options.ClockDriftPpmMax >= Options.DriftPpmMax));

        // The world itself reads what these three record.
        _checkers = Options switch
        {
            { IsChecked: true } => [.. AllCheckers(shown), .. CheckersOfRecordsAndSaves(), .. Options.CheckersOf(this)],
            { HasSeveralClusters: true } => [.. CheckersOfEachServer(), .. Options.CheckersOf(this)],
            _ => [_history, _elections, _times, .. Options.CheckersOf(this)],
        };
        _listeners = new Listeners(_checkers);
        _listenersOfCopies = new Listeners([.. _checkers.Where(SeesCopies)]);
        int founders = servers - Options.Newcomers;
        for (int i = 0; i < servers; i++)
        {
            _servers[i] = NewServer(i, Configure(i, i < founders ? peers[..founders] : peers));
            _servers[i].Presence = i < founders ? Presence.Here : Presence.Coming;
        }

        _peers = peers;
        _fewestVoters = CountFewestVoters();
        Watched(() =>
        {
            foreach (SimServer server in _servers.AsSpan(0, founders))
            {
                Start(server);
            }
        });
    }

    /// <summary>The seed.</summary>
    public ulong Seed { get; }

    /// <summary>The configuration of the world.</summary>
    public SimOptions Options { get; }

    /// <summary>The network.</summary>
    public SimNetwork Network { get; }

    /// <summary>The number of servers, up or down. They are numbered from 0.</summary>
    public int ServerCount => _servers.Length;

    /// <summary>Virtual time since the start of the world.</summary>
    public Duration Now => new(Timeline.Now);

    /// <summary>The number of events so far.</summary>
    public long Events => _events;

    /// <summary>How often each kind of fault has occurred.</summary>
    public FaultCounts Faults => _faults;

    /// <summary>
    /// Receives a line for everything that happens: what servers do, which messages arrive, and what happens to those
    /// that do not, or that arrive twice. Default: no trace.
    /// </summary>
    public TextWriter? Trace
    {
        get;
        set
        {
            field = value;
            HearFates();
        }
    }

    /// <summary>The highest index that any server has committed.</summary>
    public LogIndex Committed => _history.Last;

    /// <summary>All requests made so far.</summary>
    public IReadOnlyList<SimRequest> Requests => _requests;

    /// <summary>Whether servers have run several versions.</summary>
    internal bool IsUpgraded { get; set; }

    /// <summary>Whether leaders answer reads by lease.</summary>
    internal bool HasLeases => _servers[0].Options.ReadLease;

    /// <summary>
    /// The running server that leads the highest term; <see langword="null"/> if no running server leads.
    /// </summary>
    public int? Leader
    {
        get
        {
            SimServer? leader = null;
            foreach (SimServer server in _servers)
            {
                if (server.IsUp
                    && server.Status.Role == RaftRole.Leader
                    && server.IsObserved
                    && (leader is null || server.Status.Term > leader.Status.Term))
                {
                    leader = server;
                }
            }

            return leader?.Number;
        }
    }

    /// <summary>The status of a server before its first observation.</summary>
    internal static readonly RaftStatus Unknown = new()
    {
        Self = default,
        Role = RaftRole.Follower,
        Term = Term.Zero,
        Vote = default,
        Leader = default,
        LastIndex = LogIndex.Zero,
        LastTerm = Term.Zero,
        DurableIndex = LogIndex.Zero,
        Commit = LogIndex.Zero,
        Applied = LogIndex.Zero,
        HasCommittedThisTerm = false,
        Configuration = Configuration.Empty,
        ConfigurationIndex = LogIndex.Zero,
        LeaderContact = null,
    };

    internal Timeline Timeline { get; }

    internal ReadOnlySpan<SimServer> Servers => _servers;

    /// <summary>Knows the times and indexes that state machines see.</summary>
    internal CommandOrder Order { get; }

    /// <summary>All checkers that watch every step.</summary>
    internal IReadOnlyList<IChecker> Checkers => _checkers;

    /// <summary>Returns whether a server is up.</summary>
    public bool IsUp(int server) => ServerOf(server).IsUp;

    /// <summary>
    /// Returns a running server, for reading only; throws <see cref="InvalidOperationException"/> if it is down.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ServerNode Node(int server) =>
        ServerOf(server).Node ?? throw new InvalidOperationException($"server {server} is down");

    /// <summary>Returns the Raft status of a server. While the server is down, this is the last status observed.</summary>
    public RaftStatus Status(int server) => ServerOf(server).Status;

    /// <summary>
    /// Returns the state machine of a running server; throws <see cref="InvalidOperationException"/> if it is down.
    /// </summary>
    public IStateMachine StateMachine(int server) =>
        ServerOf(server).Apply?.Machine ?? throw new InvalidOperationException($"server {server} is down");

    /// <summary>
    /// Returns the last known identity of a server's data folder; none after a wipe, until the server has started.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public DiskId DiskOf(int server) => ServerOf(server).DiskId;

    /// <summary>The result of the world so far.</summary>
    public SimulationResult Result => new()
    {
        Seed = Seed,
        Servers = ServerCount,
        TraceHash = _hash.Value,
        Elapsed = Now,
        Events = _events,
        MessagesSent = Network.Sent,
        MessagesDelivered = Network.Delivered,
        CopiesDelivered = Network.CopiesDelivered,
        Elections = _elections.TermsLed,
        Committed = _history.Last,
        Requests = _requests.Count,
        Times = _times.Times,
        Answered = _answered,
        Acknowledged = _acknowledged,
        Faults = _faults,
        IsRecoverable = _isRecoverable,
        Asked = AskedKinds,
        Traits = DescribeTraits(),
        Reached = _states.Reached,
        Sometimes = [.. _sometimes],
        Judged = Judged(),
        Violation = _violation,
        ReplayCommand = ReplayCommand,
    };

    private SimServer ServerOf(int server, string name = "server")
    {
        Rule.RequireServer(server, _servers.Length + _copies.Count, name);
        return At(server);
    }

    private SimNetwork NewNetwork(ServerAddress[] addresses) => new(Timeline, Seed, addresses, _faults)
    {
        Options = Options.Network,
        EncodesMessages = Options.EncodesMessages,
        Offered = Options.IsChecked || Options.HasSeveralClusters ? NoteSent : null,
        Rerouted = (from, address) => _hash.Add(OutputDigest.Of(address.ToString(), (ulong)from)),
        Watched = Observe,
        Decided = Affects,
        Reporting = Options.IsChecked ? from => NoteReport(At(from)) : null,
        Hears = number => At(number).IsUp,
    };
}
