using System.Globalization;

namespace RaftSim.Simulation.Timing;

/// <summary>
/// Command latency, failover duration and unavailability in virtual time, for one run or many. Measured from the start of the
/// world. In <see cref="SimWorld.Run"/>, the measurement ends with the faults, so the recovery phase is excluded.
/// </summary>
public sealed class RunTimes
{
    /// <summary>
    /// Command latency, from request to acknowledgement. Commands that were never acknowledged are not included.
    /// </summary>
    public Spans Commands { get; } = new();

    /// <summary>
    /// Failover durations. Each lasts from the last moment at which a majority of the voters, including the leader itself, had
    /// heard from the leader, until a later leader commits the first entry of its own term. A world's first election does not
    /// count.
    /// </summary>
    public Spans Failovers { get; } = new();

    /// <summary>
    /// The longest unavailability: a period without a commit while a client was waiting for a command. In a story, it begins with
    /// a valid command or a session's opening, and while a workload writes steadily, only a commit ends it: after a refusal,
    /// only that of a command. One that has not ended counts up to now. It is zero without writers, and includes the first
    /// election if they start before it.
    /// </summary>
    public Duration Standstill { get; private set; }

    /// <summary>In a story: when <see cref="Standstill"/> began, as the end of a sentence. Otherwise empty.</summary>
    internal string StandstillStart { get; private init; } = "";

    /// <summary>Adds the times of other runs.</summary>
    internal void Add(RunTimes others)
    {
        ArgumentNullException.ThrowIfNull(others);
        Commands.Add(others.Commands);
        Failovers.Add(others.Failovers);
        RecordUnavailability(others.Standstill);
    }

    /// <summary>Returns a human-readable summary in two lines.</summary>
    public override string ToString() =>
        $"commands: {Describe(Commands, " acknowledged", " before the recovery phase")}\n"
        + $"failovers: {Describe(Failovers, "", "")}; longest standstill {Standstill.Rounded()}";

    private static string Describe(Spans histogram, string suffix, string period) => histogram.Count == 0
        ? $"none{period}"
        : string.Create(CultureInfo.InvariantCulture, $"{histogram.Count}{suffix}{period}, {histogram}");

    internal RunTimes WithStandstill(Duration standstill, Duration start)
    {
        RunTimes copy = new()
        {
            Standstill = standstill, StandstillStart = standstill > Duration.Zero ? $", beginning at {start.Rounded()}" : "",
        };
        copy.Commands.Add(Commands);
        copy.Failovers.Add(Failovers);
        return copy;
    }

    internal void RecordUnavailability(Duration duration)
    {
        if (duration > Standstill)
        {
            Standstill = duration;
        }
    }
}
