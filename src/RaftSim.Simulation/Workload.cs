using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// The client load of <see cref="SimWorld.StartWorkload"/> and <see cref="SimWorld.Run"/>: mostly commands, some reads, some in
/// sessions, each sent to a random server. Use <see cref="Of"/> to supply commands and queries for a custom state machine.
/// </summary>
public sealed record Workload
{
    /// <summary>
    /// Generates the commands. The post-fault checks and the faults that write use it, too. The result must depend only on the
    /// random source. <see langword="null"/>: commands for the simulator's own state machine.
    /// </summary>
    public Func<Prng, byte[]>? Command { get; init; }

    /// <summary>
    /// Generates the queries in the same way as <see cref="Command"/>, which must also be set. <see langword="null"/>: with
    /// custom commands, the state machine is never queried.
    /// </summary>
    public Func<Prng, byte[]>? Query { get; init; }

    /// <summary>
    /// Creates, for each run, stateful clients that remember their replies. They get half of the workload's steps. Not allowed
    /// without <see cref="Command"/>. Default: none.
    /// </summary>
    public Func<ISimCaller>? Caller { get; init; }

    /// <summary>A workload without requests.</summary>
    public static Workload None { get; } = new() { Gap = Duration.Zero };

    /// <summary>The shortest gap. More frequent requests would fill the memory before the first one ends.</summary>
    internal static Duration GapMin => Duration.Microseconds(10);

    /// <summary>Whether the workload sends a steady stream of writes.</summary>
    internal bool HasSteadyWrites => Gap > Duration.Zero && Gap <= Duration.Seconds(1) && ReadsPerMille <= 900;

    /// <summary>Like <see cref="HasSteadyWrites"/>, but a write per second is also enough among any number of reads.</summary>
    internal bool IsSteadyInStory => HasSteadyWrites || (Gap > Duration.Zero && Gap <= Duration.Milliseconds(WritesPerMille));

    /// <summary>Whether any of its steps can be a write.</summary>
    internal bool MayWrite => Gap > Duration.Zero && (WritesPerMille > 0 || Caller is not null);

    // Sessions only write.
    private int WritesPerMille => 1_000 - ((1_000 - SessionsPerMille) * ReadsPerMille / 1_000);

    /// <summary>Whether requests sometimes arrive in bursts, and are coalesced into batches and shared reads.</summary>
    internal bool HasBursts { get; init; }

    /// <summary>
    /// Whether the load alternates between waves at the rate of <see cref="Gap"/> and phases with few requests.
    /// </summary>
    internal bool HasLoadPeaks { get; init; }

    /// <summary>How many of 1000 commands without a session have an idempotency key.</summary>
    internal int KeysPerMille { get; init; }

    /// <summary>The mean interval between requests; 0 for no requests. Default 50 ms.</summary>
    public Duration Gap { get; init; } = Duration.Milliseconds(50);

    /// <summary>How many of 1000 requests are reads. Default 200.</summary>
    public int ReadsPerMille { get; init; } = 200;

    /// <summary>How many of 1000 requests come from clients with sessions. Default 0.</summary>
    public int SessionsPerMille { get; init; }

    /// <summary>How many clients have sessions. At least 1; default 3.</summary>
    public int SessionClients { get; init; } = 3;

    /// <summary>
    /// The maximum command size in bytes. At least 8; default 64. One command in 32 is up to 64 times as long. Not used with
    /// <see cref="Command"/>.
    /// </summary>
    public int PayloadBytesMax { get; init; } = 64;

    /// <summary>A workload for a custom state machine: about 20 requests per second, one in five of them a read.</summary>
    /// <param name="command">Generates a command that depends only on the random source.</param>
    /// <param name="query">Generates a query in the same way. Default: the state machine is never queried.</param>
    public static Workload Of(Func<Prng, byte[]> command, Func<Prng, byte[]>? query = null)
    {
        ArgumentNullException.ThrowIfNull(command);
        return new Workload { Command = command, Query = query };
    }

    /// <summary>The same for a typed state machine, with your own commands and queries.</summary>
    /// <typeparam name="TState">The state.</typeparam>
    /// <typeparam name="TCommand">The commands.</typeparam>
    /// <typeparam name="TCommandResult">Their result.</typeparam>
    /// <typeparam name="TQuery">The queries.</typeparam>
    /// <typeparam name="TQueryResult">Their result.</typeparam>
    /// <param name="machine">Any instance. Only its serializer is used.</param>
    /// <param name="command">Generates a command that depends only on the random source.</param>
    /// <param name="query">Generates a query in the same way. Default: the state machine is never queried.</param>
    public static Workload For<TState, TCommand, TCommandResult, TQuery, TQueryResult>(
        TypedStateMachine<TState, TCommand, TCommandResult, TQuery, TQueryResult> machine,
        Func<Prng, TCommand> command,
        Func<Prng, TQuery>? query = null)
    {
        ArgumentNullException.ThrowIfNull(machine);
        ArgumentNullException.ThrowIfNull(command);
        RaftSerializer serializer = machine.TypedSerializer;
        return Of(
            random => serializer.RequestToBytes(command(random)),
            query is null ? null : random => serializer.RequestToBytes(query(random)));
    }

    /// <summary>
    /// Throws <see cref="ArgumentOutOfRangeException"/> that names the value and the rule when a probability, a number or the gap
    /// is out of range.
    /// </summary>
    internal void Validate()
    {
        Rule.RequireNotNegative(Gap, nameof(Gap));
        Rule.Require(Gap == Duration.Zero || Gap >= GapMin, nameof(Gap), Gap, $"must be 0, or at least {GapMin}");
        Rule.RequirePerMille(ReadsPerMille, nameof(ReadsPerMille));
        Rule.RequirePerMille(SessionsPerMille, nameof(SessionsPerMille));
        Rule.Require(SessionClients >= 1, nameof(SessionClients), SessionClients, "must be at least 1");
        Rule.Require(PayloadBytesMax >= sizeof(ulong), nameof(PayloadBytesMax), PayloadBytesMax, "must be at least 8");
        Rule.Require(Query is null || Command is not null, nameof(Query), "alone", "must be set together with Command");
        Rule.Require(Caller is null || Command is not null, nameof(Caller), "alone", "must be set together with Command");
    }

    /// <summary>Returns a copy in which values that are at their defaults are taken from another workload.</summary>
    internal Workload WithDefaultsFrom(Workload other)
    {
        Workload defaults = new();
        return this with
        {
            Gap = Gap == defaults.Gap ? other.Gap : Gap,
            ReadsPerMille = ReadsPerMille == defaults.ReadsPerMille ? other.ReadsPerMille : ReadsPerMille,
            SessionsPerMille = SessionsPerMille == defaults.SessionsPerMille ? other.SessionsPerMille : SessionsPerMille,
            SessionClients = SessionClients == defaults.SessionClients ? other.SessionClients : SessionClients,
            HasBursts = other.HasBursts,
            HasLoadPeaks = Gap == defaults.Gap && other.HasLoadPeaks,
        };
    }
}
