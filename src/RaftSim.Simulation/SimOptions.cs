using Microsoft.Extensions.DependencyInjection;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>The configuration of a world. The defaults describe a fault-free world.</summary>
public sealed record SimOptions
{
    /// <summary>The consensus engine of all servers. Default: <see cref="SimEngine.Builtin"/>.</summary>
    public SimEngine Engine { get; init; } = SimEngine.Builtin;

    /// <summary>The initial network latency and message fault rates. Default: <see cref="LinkOptions.Calm"/>.</summary>
    internal LinkOptions Network { get; init; } = LinkOptions.Calm;

    /// <summary>Whether messages are serialized with the real codec. Default: no, which is faster.</summary>
    public bool EncodesMessages { get; init; }

    /// <summary>The mean time to apply a batch of commands. Not negative; default 50 µs.</summary>
    public Duration ApplyMean { get; init; } = Duration.Microseconds(50);

    /// <summary>
    /// How long a server is busy after each step, on average. Inputs that arrive meanwhile are handled together. Not negative;
    /// default 0, which handles every input in a separate step.
    /// </summary>
    public Duration StepMean { get; init; }

    /// <summary>
    /// The maximum clock drift, in parts per million. 0 to 200,000; default 0.
    /// </summary>
    public int DriftPpmMax { get; init; }

    /// <summary>The maximum wall clock skew, in either direction. Not negative; default 0.</summary>
    public Duration WallSkewMax { get; init; }

    /// <summary>The initial disk options.</summary>
    internal SimDiskOptions Disk { get; init; } = new();

    /// <summary>Creates the state machine of a server. Default: the simulator's own, which counts commands.</summary>
    public Func<IStateMachine> StateMachine { get; init; } = () => new TallyMachine();

    /// <summary>
    /// Creates the next version of the state machine. During <see cref="SimWorld.Run"/>, a rolling upgrade installs it, and in
    /// some worlds one server is temporarily rolled back. <see langword="null"/>, the default: there is no upgrade.
    /// </summary>
    public Func<IStateMachine>? UpgradedStateMachine { get; init; }

    /// <summary>
    /// A failed command, on which the state machine throws. It replaces about one in a hundred commands of the workload, and
    /// fails alone. A server that stops at it is restarted with the setting that its error message names. Default:
    /// <see langword="null"/>, for no such command.
    /// </summary>
    public ReadOnlyMemory<byte>? FatalCommand { get; init; }

    /// <summary>The share that <see cref="FailedCommandInjector"/> makes fail. It needs a <see cref="FatalCommand"/>.</summary>
    internal int ThrowsPerMille { get; init; }

    /// <summary>
    /// The client requests of <see cref="SimWorld.StartWorkload"/> and <see cref="SimWorld.Run"/>, unless
    /// <see cref="SimWorld.WithWorkload"/> sets them. In a world of a swarm, the seed draws the properties that are left at their
    /// defaults. <see langword="null"/>: about 20 requests per second, or what the seed draws.
    /// </summary>
    public Workload? Workload { get; init; }

    /// <summary>
    /// Simulates a job on the leader: returns the command for a fencing token, or an empty array to send nothing. Each server
    /// with a leadership session sends it every 200 ms, even while it is paused. Default: no job.
    /// </summary>
    public Func<ulong, byte[]>? LeaderJob { get; init; }

    /// <summary>
    /// Adds your services, as in production. Each start of a server gets a new host, in which its hosted services and leader jobs
    /// run in virtual time. A crash drops their work, and a graceful stop cancels it first. Default: no services.
    /// </summary>
    public Action<IServiceCollection>? Services { get; init; }

    /// <summary>
    /// Selects the exceptions after which a leader job of <see cref="Services"/> is restarted, besides those of failed requests,
    /// timeouts and cancellations. Any other exception of a job fails the world. Default: no further ones.
    /// </summary>
    public Func<Exception, bool>? IsExpectedInJob { get; init; }

    /// <summary>
    /// Changes the options of a server, by its number, once before its first start. Use <c>with</c>, or
    /// <see cref="SimServerExtensions.WithRedundancyZone"/>, <see cref="SimServerExtensions.WithUpgradeVersion"/>,
    /// <see cref="SimServerExtensions.WithNonVotingServer"/>, <see cref="SimServerExtensions.WithLeaderPriority"/> and
    /// <see cref="SimServerExtensions.WithPruneDelay"/>. Default: leaves them as they are.
    /// </summary>
    public Func<int, ServerOptions, ServerOptions> Configure { get; init; } = (_, options) => options;

    /// <summary>
    /// The number of joining servers, which start later. They have the highest numbers; the others form the cluster. They are
    /// added during <see cref="SimWorld.Run"/>, or by <see cref="SimWorld.AddServer"/> or <see cref="SimWorld.Admit()"/>. They
    /// count among the world's servers, and must be fewer than those; default 0.
    /// </summary>
    public int Newcomers { get; init; }

    /// <summary>
    /// Whether joining servers send a join request, each to any member, so that no other server restarts. Default: every
    /// server restarts with a longer list of initial peers.
    /// </summary>
    public bool NewcomersJoin { get; init; }

    /// <summary>Additional checkers, besides the built-in ones.</summary>
    public IReadOnlyList<IChecker> Checkers { get; init; } = [];

    /// <summary>Wraps or replaces the simulated transport of a server, by its number. Default: leaves it unchanged.</summary>
    internal Func<int, ITransport, ITransport> TransportOf { get; init; } = static (_, transport) => transport;

    /// <summary>
    /// Returns the queries by which states are compared, in a world whose script sends the user's commands without a workload.
    /// </summary>
    internal Func<IEnumerable<byte[]>>? SampleQueries { get; init; }

    /// <summary>Creates the connection of a server's services. Default: it leads straight to that server.</summary>
    internal Func<SimProcess, UserConnection>? ConnectServices { get; init; }

    /// <summary>Whether <see cref="Services"/> has only leader jobs of a fault test, which need no startup hook.</summary>
    internal bool HasOnlyLeaderJobs { get; init; }

    /// <summary>The fixtures of the run. Default: a world with <see cref="Services"/> has its own.</summary>
    internal RunScope? Scope { get; init; }

    /// <summary>How many real seconds one call of the user's code may compute.</summary>
    internal int HangSeconds { get; init; } = 30;

    /// <summary>Runs when the cluster has recovered from the faults of a run, while the services can write.</summary>
    internal Action<SimWorld>? AfterRecovery { get; init; }

    /// <summary>Creates additional checkers that need their world.</summary>
    internal Func<SimWorld, IChecker[]> CheckersOf { get; init; } = static _ => [];

    /// <summary>Whether a campaign requires the named faults of all its worlds together, so that this one need not.</summary>
    internal bool IsInCampaign { get; init; }

    /// <summary>Creates the simulator's own checkers. Default: all of them.</summary>
    internal Func<SimWorld, IChecker[]> BuiltInCheckers { get; init; } = static world => world.Runner.AllCheckers();

    /// <summary>Whether the trace hash covers each event, and the contents of messages, replies and writes.</summary>
    internal bool HashesContents { get; init; } = true;

    /// <summary>Whether a run requires progress under faults, and afterwards the right voters, leader and health.</summary>
    internal bool ChecksClusterLiveness { get; init; } = true;

    /// <summary>Whether the workload of a run includes <see cref="RareRequests"/>.</summary>
    internal bool SendsRareRequests { get; init; }

    /// <summary>Whether a run ends with checks that corrupt copies of data directories, and that stop servers.</summary>
    internal bool EndsWithFaultFreeChecks { get; init; }

    /// <summary>
    /// Throws <see cref="ArgumentOutOfRangeException"/>, with the name of the value and the rule, if a value is out of
    /// range, here or in the options of the network or the disk.
    /// </summary>
    internal void Validate()
    {
        Network.Validate();
        Disk.Validate();
        Workload?.Validate();
        Rule.RequireNotNegative(ApplyMean, nameof(ApplyMean));
        Rule.RequireNotNegative(StepMean, nameof(StepMean));
        Rule.RequireNotNegative(WallSkewMax, nameof(WallSkewMax));
        Rule.Require(DriftPpmMax is >= 0 and <= ConsensusOptions.ClockDriftPpmLimit,
            nameof(DriftPpmMax), DriftPpmMax, $"must be 0 to {ConsensusOptions.ClockDriftPpmLimit}");
        Rule.Require(Newcomers >= 0, nameof(Newcomers), Newcomers, "must not be negative");
    }
}
