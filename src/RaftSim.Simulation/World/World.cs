using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>
/// Servers and their clients on simulated hardware. A world knows no fault plan and no checker: it publishes what happens to
/// its <see cref="Listeners"/>. Its parts assert only what they rely on, such as that a server replies once to each request.
/// </summary>
/// <remarks>
/// Its parts own their state, and reach each other through it: a step can crash a server, and a start is a step.
/// </remarks>
internal sealed class World : IReadOnlyWorld
{
    /// <summary>Creates a world whose servers start with <see cref="Start"/>, so that listeners can subscribe first.</summary>
    public World(ulong seed, int servers, SimOptions options)
    {
        Seed = seed;
        Options = options;
        Workload = options.Workload ?? new();
        Servers = new SimServer[servers];
        Clients = new(Timeline);
        Delays = new(this);
        Loop = new(this);
        Observer = new(this);
        Tracer = new(this);
        History = new(Timeline);
        Filter = new(this);
        Processes = new(this);
        Clocks = new(this);
        Disks = new(this);
        StateDirectories = new(this);
        Links = new(this);
        Addresses = new(this);
        Clones = new(this);
        Membership = new(this);
        Versions = new(this);
        FailedCommandInjector = new(this);
        Calls = new(this);
        Commands = new(this);
        Network = NewNetwork([.. Addresses.Peers.Select(static peer => peer.Address)]);
        Jobs = options.LeaderJob is { } command ? new SimJobs(this, command) : null;
        Scope = options.Scope ?? (options.Services is null ? null : new(seed));
        Scope?.World = this;
        Scope?.Enter();
    }

    /// <inheritdoc cref="SimWorld.Seed"/>
    public ulong Seed { get; }

    public SimOptions Options { get; }

    public WorldListeners Listeners { get; } = new();

    public Timeline Timeline { get; } = new();

    public Duration Now => new(Timeline.Now);

    public SimNetwork Network { get; }

    public SimServer[] Servers { get; }

    public int ServerCount => Servers.Length;

    /// <summary>The number of server slots: the cluster's servers, then the clones, including removed ones.</summary>
    public int SlotCount => Servers.Length + Clones.All.Count;

    public int? Leader
    {
        get
        {
            SimServer? leader = null;
            foreach (SimServer server in Servers)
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

    /// <summary>Whether leaders serve lease-based reads.</summary>
    public bool HasLeases => Servers[0].Options.ReadLease;

    /// <summary>What the clients send while a workload runs.</summary>
    public Workload Workload { get; set; }

    public IReadOnlyList<SimRequest> Requests => Calls.Requests;

    /// <inheritdoc cref="SimWorld.Faults"/>
    public FaultCounts Faults { get; } = new();

    public LogIndex Committed => Commits.Last;

    /// <summary>What was committed at each index.</summary>
    public CommitHistory Commits { get; } = new();

    public AppliedRestores Restores { get; } = new();

    /// <summary>How much longer a recovery may take under the servers' settings.</summary>
    public RecoveryDelays Delays { get; }

    public ConfigurationCodec Configurations { get; } = new SharedConfigurations().Codec;

    public IStateMachine Validator => Versions.Validator;

    public bool HasUserMachine => Validator is not (TallyMachine or DiskTallyMachine);

    /// <summary>Whether a state machine has published an event, so that clients have something to watch.</summary>
    public bool HasPublishedEvents { get; set; }

    /// <summary>Whether divergence was injected, so that the cluster need not become healthy.</summary>
    public bool HasDivergence { get; private set; }

    /// <inheritdoc cref="SimWorld.Record"/>
    public RunRecord? Record => Tracer.Record;

    /// <inheritdoc cref="SimWorld.Trace"/>
    public TextWriter? Trace => Tracer.Trace;

    /// <summary>Adds to the <see cref="Result"/> what only the world's owner knows, such as how to replay the run.</summary>
    public Func<SimulationResult, SimulationResult> CompleteResult { get; init; } = static result => result;

    /// <summary>The result so far.</summary>
    public SimulationResult Result => CompleteResult(new()
    {
        Seed = Seed,
        Servers = ServerCount,
        TraceHash = Tracer.Hash,
        Elapsed = Now,
        Events = Loop.Events,
        MessagesSent = Network.Sent,
        MessagesDelivered = Network.Delivered,
        CopiesDelivered = Network.CopiesDelivered,
        Committed = Committed,
        Requests = Requests.Count,
        Answered = Calls.ReplyCount,
        Acknowledged = Calls.Acknowledged,
        Faults = Faults,
        Violation = Loop.Violation,
        Engine = Options.Engine,
        Elections = 0,
        Asked = [],
        Traits = "",
        ReplayCommand = "",
    });

    public SimEventLoop Loop { get; }

    public Observer Observer { get; }

    public Tracer Tracer { get; }

    public WorldHistory History { get; }

    public DecisionFilter Filter { get; }

    public Processes Processes { get; }

    public Clocks Clocks { get; }

    public Disks Disks { get; }

    public StateDirectories StateDirectories { get; }

    public Links Links { get; }

    public Addresses Addresses { get; }

    public Clones Clones { get; }

    public Membership Membership { get; }

    public Versions Versions { get; }

    public FailedCommandInjector FailedCommandInjector { get; }

    public SimClients Clients { get; }

    public RequestDispatcher Calls { get; }

    public UserCommands Commands { get; }

    /// <summary>The jobs of all servers; <see langword="null"/> without <see cref="SimOptions.LeaderJob"/>.</summary>
    public SimJobs? Jobs { get; }

    /// <summary>The fixtures of the run; <see langword="null"/> if it can have none.</summary>
    public RunScope? Scope { get; }

    /// <summary>Creates all servers, and starts those that do not join later.</summary>
    public void Start() => Membership.CreateServers();

    public SimServer At(int number) => number < Servers.Length ? Servers[number] : Clones.All[number - Servers.Length];

    /// <summary>Like <see cref="At"/>, for a number that a caller has passed as the argument <paramref name="name"/>.</summary>
    public SimServer ServerOf(int server, string name = "server")
    {
        Rule.RequireServer(server, SlotCount, name);
        return At(server);
    }

    public bool IsClone(int number) => number >= Servers.Length;

    /// <summary>Returns whether an address is that of a clone.</summary>
    public bool IsCloneAt(ServerAddress address) => Clones.IsCloneAt(address);

    public bool IsPresent(int server) => At(server).Presence == Presence.Present;

    /// <inheritdoc cref="SimWorld.IsUp"/>
    public bool IsUp(int server) => ServerOf(server).IsUp;

    public RaftStatus Status(int server) => ServerOf(server).Status;

    public ServerNode Node(int server) => ServerOf(server).Node ?? throw IsDown(server);

    /// <inheritdoc cref="SimWorld.StateMachine"/>
    public IStateMachine StateMachine(int server) => ServerOf(server).Apply?.Machine ?? throw IsDown(server);

    /// <summary>Returns the address of a server, up or down.</summary>
    public ServerAddress AddressOf(int server) => Servers[server].Options.Address;

    /// <summary>
    /// Returns the last known identity of a server's data directory; none after a wipe, until the server has started.
    /// </summary>
    public DiskId DiskOf(int server) => ServerOf(server).DiskId;

    public string DescribeServers() => string.Join("; ",
        from server in Servers
        let status = server.Status
        select $"s{server.Number} {status.Role} term {status.Term} log {status.LastIndex}@{status.LastTerm} committed "
            + $"{status.Commit}, {status.Configuration.VoterCount} voters of {status.Configuration.Servers.Length} servers");

    /// <summary>Returns the listeners to a server or a clone.</summary>
    public ServerListeners ListenersTo(int server) => IsClone(server) ? Listeners.OfClones : Listeners.OfServers;

    public void RunFor(Duration span) => Loop.RunFor(span);

    public bool RunUntil(Func<bool> condition, Duration limit) => Loop.RunUntil(condition, limit);

    public void RunChecked(Action action) => Loop.RunChecked(action);

    public void Fail(string checker, string explanation) => RunChecked(() => throw new ViolationException(checker, explanation));

    public void Crash(int server, SimDiskCrash loss = SimDiskCrash.Any) => Processes.Crash(server, loss);

    public void Kill(int server) => Processes.Kill(server);

    public void Restart(int server) => Processes.Restart(server);

    public SimRequest Request(int server, ServerRequest request) => Calls.Request(server, request);

    /// <inheritdoc cref="RequestDispatcher.Call"/>
    public SimRequest Call(int server, ServerRequest request) => Calls.Call(server, request);

    /// <summary>Publishes that the state of a server is made to diverge from now on.</summary>
    public void MarkDiverged(int server)
    {
        HasDivergence = true;
        Listeners.Diverged?.Invoke(server);
    }

    /// <summary>Returns an action that counts a fault kind on its first call only.</summary>
    public Action CountOnce(FaultKind kind)
    {
        bool hasFired = false;
        return () =>
        {
            if (!hasFired)
            {
                hasFired = true;
                Faults.Increment(kind);
            }
        };
    }

    public void Log(WorldEvent raised) => Tracer.Report(raised);

    public void Log(string message) => Log(WorldEvent.Of(message));

    public void Log(SimServer server, string action, string? summary = null) =>
        Log(WorldEvent.OfServer(server.Number, action, summary));

    /// <summary>Publishes a line of the log of a server's services.</summary>
    public void LogForServices(SimServer server, string line)
    {
        Tracer.Log(server, $"logs: {line}");
        History.AddStep($"s{server.Number} logs: {line}");
        Listeners.ServiceLogged?.Invoke(server.Number, line);
    }

    private static InvalidOperationException IsDown(int server) => new($"server {server} is down");

    private SimNetwork NewNetwork(ServerAddress[] addresses) => new(Timeline, Seed, addresses, Faults)
    {
        Options = Options.Network,
        EncodesMessages = Options.EncodesMessages,
        OnSendAttempt = Observer.ObserveAttempt,
        OnReroute = (from, address) => Tracer.Mix(OutputDigest.Of(address.ToString(), (ulong)from)),
        OnSent = Observer.Observe,
        OnSettingChanged = History.AddStep,
        FaultFilter = Filter.TryRecordMessageFault,
        OnStatsSent = from => Listeners.StatsSent?.Invoke(At(from), At(from).TimeAt(Timeline.Now)),
        IsUp = number => At(number).IsUp,
    };
}
