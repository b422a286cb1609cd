using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>The configuration of a world. The defaults describe a calm one.</summary>
public sealed record SimOptions
{
    /// <summary>How the network treats messages at first. Default: <see cref="LinkOptions.Calm"/>.</summary>
    public LinkOptions Network { get; init; } = LinkOptions.Calm;

    /// <summary>Whether messages travel as bytes, by the real codec. Default: no, which is faster.</summary>
    public bool EncodesMessages { get; init; }

    /// <summary>How long it takes to apply a batch of commands, on average. Not negative; default 50 µs.</summary>
    public Duration ApplyMean { get; init; } = Duration.Microseconds(50);

    /// <summary>
    /// How long a server is busy after each step, on average. Inputs that arrive meanwhile are handled together. Not
    /// negative; default 0, which gives every input a step of its own.
    /// </summary>
    public Duration StepMean { get; init; }

    /// <summary>
    /// How much a clock may run too fast or too slow, in millionths. 0 to <see cref="RaftOptions.ClockDriftPpmLimit"/>;
    /// default 0.
    /// </summary>
    public int DriftPpmMax { get; init; }

    /// <summary>How much a wall clock may be ahead or behind. Not negative; default 0.</summary>
    public Duration WallSkewMax { get; init; }

    /// <summary>How disks behave at first.</summary>
    public SimDiskOptions Disk { get; init; } = new();

    /// <summary>Creates the state machine of a server. Default: <see cref="TallyMachine"/>.</summary>
    public Func<IStateMachine> StateMachine { get; init; } = () => new TallyMachine();

    /// <summary>
    /// Creates the next version of the state machine. During <see cref="SimWorld.Run"/>, one server after another changes to it,
    /// and in some worlds one changes back for a while. <see langword="null"/>, the default: there is no upgrade.
    /// </summary>
    public Func<IStateMachine>? UpgradedStateMachine { get; init; }

    /// <summary>
    /// A command at which the state machine throws. It replaces about one in a hundred commands of the workload. A server that
    /// fails at it is started again with the setting that its error names. Default: <see langword="null"/>, for no such command.
    /// </summary>
    public ReadOnlyMemory<byte>? FatalCommand { get; init; }

    /// <summary>
    /// The requests of callers during <see cref="SimWorld.Run"/>, unless <see cref="SimWorld.WithWorkload"/> sets them.
    /// In a world of a swarm, the seed draws the numbers that have their default values here. <see langword="null"/>:
    /// about 20 requests per second, or what the seed draws.
    /// </summary>
    public Workload? Workload { get; init; }

    /// <summary>
    /// Simulates a job on the leader: returns the command for a fencing number, or an empty array to send nothing. Each server
    /// with a tenure sends it every 200 ms, even while it is paused. Default: no job.
    /// </summary>
    public Func<ulong, byte[]>? LeaderJob { get; init; }

    /// <summary>Changes the options of a server, by its number, before it starts. Default: leaves them as they are.</summary>
    public Func<int, ServerOptions, ServerOptions> Configure { get; init; } = (_, options) => options;

    /// <summary>
    /// How many servers are missing at first. These are the last ones; those before them form the cluster without them.
    /// They come during <see cref="SimWorld.Run"/>, or with <see cref="SimWorld.Admit()"/>. Must be fewer than all
    /// servers; default 0.
    /// </summary>
    public int Newcomers { get; init; }

    /// <summary>
    /// Whether newcomers join by request, each through any member, so that no other server restarts. Default: every
    /// server restarts with a longer list.
    /// </summary>
    public bool NewcomersJoin { get; init; }

    /// <summary>Additional checkers, besides the built-in ones.</summary>
    public IReadOnlyList<IChecker> Checkers { get; init; } = [];

    /// <summary>The release of the servers that do not run <see cref="UpgradedStateMachine"/> yet. Default: today's.</summary>
    internal OldRelease? OldRelease { get; init; }

    /// <summary>Returns the transport that a server uses in place of the network's, by its number. Default: that one.</summary>
    internal Func<int, ITransport, ITransport> TransportOf { get; init; } = static (_, transport) => transport;

    /// <summary>Creates additional checkers that need their world.</summary>
    internal Func<SimWorld, IChecker[]> CheckersOf { get; init; } = static _ => [];

    /// <summary>What is checked in the world.</summary>
    internal Profile Profile { get; init; } = Profile.Checked;

    /// <summary>
    /// Throws <see cref="ArgumentOutOfRangeException"/>, with the name of the value and the rule, if a value is out of
    /// range, here or in the options of the network or the disk.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Validate()
    {
        Network.Validate();
        Disk.Validate();
        Workload?.Validate();
        Rule.RequireNotNegative(ApplyMean, nameof(ApplyMean));
        Rule.RequireNotNegative(StepMean, nameof(StepMean));
        Rule.RequireNotNegative(WallSkewMax, nameof(WallSkewMax));
        Rule.Require(DriftPpmMax is >= 0 and <= RaftOptions.ClockDriftPpmLimit,
            nameof(DriftPpmMax), DriftPpmMax, $"must be 0 to {RaftOptions.ClockDriftPpmLimit}");
        Rule.Require(Newcomers >= 0, nameof(Newcomers), Newcomers, "must not be negative");
    }
}
