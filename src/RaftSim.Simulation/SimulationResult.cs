using System.Globalization;
using System.Text;
using RaftSim.Simulation.Timing;

namespace RaftSim.Simulation;

/// <summary>An invariant violation in a world.</summary>
/// <param name="Checker">The name of the checker that found it.</param>
/// <param name="Time">When it was found, since the start of the world.</param>
/// <param name="Explanation">What happened.</param>
public sealed record Violation(string Checker, Duration Time, string Explanation);

/// <summary>The result of a run.</summary>
public sealed record SimulationResult
{
    /// <summary>The seed of the world.</summary>
    public required ulong Seed { get; init; }

    /// <summary>The number of servers.</summary>
    public required int Servers { get; init; }

    /// <summary>A hash of everything that happened. The same seed and program always give the same hash.</summary>
    public required UInt128 TraceHash { get; init; }

    /// <summary>The virtual time at the end.</summary>
    public required Duration Elapsed { get; init; }

    /// <summary>The number of events.</summary>
    public required long Events { get; init; }

    /// <summary>The number of messages that were sent.</summary>
    public required long MessagesSent { get; init; }

    /// <summary>The number of messages that arrived, excluding injected duplicates.</summary>
    public required long MessagesDelivered { get; init; }

    /// <summary>The number of duplicate messages that arrived.</summary>
    public long CopiesDelivered { get; init; }

    /// <summary>The number of terms that had a leader.</summary>
    public required int Elections { get; init; }

    /// <summary>The highest committed index.</summary>
    public required LogIndex Committed { get; init; }

    /// <summary>The number of requests.</summary>
    public required int Requests { get; init; }

    /// <summary>The number of requests that got a reply. The others went to a server that stopped.</summary>
    public required int Answered { get; init; }

    /// <summary>
    /// The number of commands (writes) that servers have acknowledged since the start of the world, from the workload or from
    /// <see cref="SimWorld.Propose"/>. A session's retry counts again. For one phase of a story, subtract an earlier value.
    /// </summary>
    public required int Acknowledged { get; init; }

    /// <summary>How often each kind of fault occurred.</summary>
    public required FaultCounts Faults { get; init; }

    /// <summary>The requested kinds of faults that could be injected, without those that the seed left out.</summary>
    public required IReadOnlyList<FaultKind> Asked { get; init; }

    /// <summary>The configuration of the world, as drawn from the seed, in one human-readable line.</summary>
    public required string Traits { get; init; }

    /// <summary>
    /// Whether a majority of the disks survived the run. If not, the world did not have to recover: the run can still pass,
    /// and <see cref="Unchecked"/> says so.
    /// </summary>
    public bool IsRecoverable { get; init; } = true;

    /// <summary>The checks that were left out, each with its reason, such as a fault that makes a wait endless.</summary>
    public IReadOnlyList<string> Unchecked { get; init; } = [];

    /// <summary>
    /// Command latencies, failovers and the longest unavailability: <c>Commands.Max</c>, <c>Failovers.Count</c>,
    /// <c>Standstill</c>. From the start of the world up to now, or in <see cref="SimWorld.Run"/> up to the end of the faults.
    /// </summary>
    public RunTimes Times { get; init; } = new();

    /// <summary>The coverage states that were reached.</summary>
    internal StatesReached Reached { get; init; }

    /// <summary>The names given to <see cref="SimWorld.Sometimes"/>, in ordinal order.</summary>
    public IReadOnlyList<string> Sometimes { get; init; } = [];

    /// <summary>Per-checker coverage, by name: whether the checker evaluated anything that could have failed.</summary>
    public IReadOnlyDictionary<string, bool> Judged { get; init; } = new SortedDictionary<string, bool>(StringComparer.Ordinal);

    /// <summary>The first violation; <see langword="null"/> for none.</summary>
    public Violation? Violation { get; init; }

    /// <summary>How to replay the run: a command, or a description if it was a script or had custom options.</summary>
    public required string ReplayCommand { get; init; }

    /// <summary>
    /// Throws <see cref="SimulationFailedException"/> if an invariant was violated; otherwise returns this result.
    /// </summary>
    public SimulationResult RequireSuccess() => Violation is null ? this : throw new SimulationFailedException(this);

    /// <summary>
    /// One line: <c>passed: …</c>, or <c>FAILED after TIME: CHECKER: …</c> with the beginning of the explanation.
    /// </summary>
    public string Verdict => Violation is { } violation
        ? string.Create(CultureInfo.InvariantCulture,
            $"FAILED after {violation.Time.Rounded()}: {violation.Checker}: {ExplanationParts[0]}")
        : "passed: no violations";

    /// <summary>A few human-readable lines: verdict, replay command and statistics, without the world's configuration.</summary>
    public string Outcome => $"{Verdict}\nreplay: {ReplayCommand}\n{Describe("")}";

    /// <summary>The run's statistics and the world's configuration, in a few human-readable lines.</summary>
    public string Figures => Describe($"\nsetup: {Traits}");

    /// <summary>The engine of the world's servers.</summary>
    internal SimEngine Engine { get; init; } = SimEngine.Builtin;

    /// <summary>The named faults that the run lacked. <see cref="Faults"/> may count some that its last checks caused.</summary>
    internal IReadOnlyList<FaultKind> MissingFaults { get; init; } = [];

    // Splits off the first line, because an explanation may contain a stack trace.
    private string[] ExplanationParts => Violation?.Explanation.ReplaceLineEndings("\n").Split('\n', 2) ?? [];

    /// <summary>A few human-readable lines: the verdict first, then the replay command, then the statistics.</summary>
    public override string ToString() => $"{Verdict}\nreplay: {ReplayCommand}\n{Figures}";

    private string Describe(string traits)
    {
        StringBuilder text = new();
        CultureInfo culture = CultureInfo.InvariantCulture;
        text.Append(culture, $"{Servers} servers, {Elapsed.Rounded()} of virtual time, {Events} events, ")
            .Append(culture, $"{MessagesDelivered} of {MessagesSent} messages delivered")
            .Append(culture, $"{(CopiesDelivered > 0 ? $", plus {CopiesDelivered} duplicates" : "")}\n")
            .Append(culture, $"{Elections} elections, {Committed} entries committed, {Answered} of {Requests} requests ")
            .Append(culture, $"answered, {Acknowledged} commands acknowledged in all\n")
            .Append(culture, $"{Times}\n")
            .Append(culture, $"faults: {Faults.Describe(Asked)}\n")
            .Append(culture, $"reached {Reached}");
        if (Sometimes.Count > 0)
        {
            text.Append(culture, $", and {string.Join(", ", Sometimes)}");
        }

        text.AppendJoin("", Unchecked.Select(static one => $"\nnot checked: {one}")).Append(traits);
        if (ExplanationParts is [_, string rest])
        {
            text.Append(culture, $"\nfailure details:\n{rest}");
        }

        return text.ToString();
    }
}

/// <summary>
/// Reports a violation in a world, or a failed story. The message contains the checker, the time, and how to reproduce the run.
/// </summary>
public sealed class SimulationFailedException : Exception
{
    /// <summary>Creates an exception for a failed run.</summary>
    public SimulationFailedException(SimulationResult result) : base($"seed {result.Seed}: {result}") => Result = result;

    /// <summary>Creates an exception without a message or a result.</summary>
    public SimulationFailedException() { }

    /// <summary>Creates an exception without a result.</summary>
    public SimulationFailedException(string message) : base(message) { }

    /// <summary>Creates an exception without a result that was caused by another exception.</summary>
    public SimulationFailedException(string message, Exception inner) : base(message, inner) { }

    internal SimulationFailedException(string message, SimulationResult result, Exception? inner = null)
        : base(message, inner) => Result = result;

    /// <summary>The result of the run up to the failure.</summary>
    public SimulationResult? Result { get; }
}
