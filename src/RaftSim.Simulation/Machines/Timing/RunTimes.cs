using System.Globalization;

namespace RaftSim.Simulation.Timing;

/// <summary>
/// Command latency, failover duration and unavailability in virtual time, for one run or many. Measured from the start until
/// fault injection ends. The recovery phase for the liveness checks is excluded.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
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

    /// <summary>The longest unavailability: a period without a commit while a client was waiting for a command.</summary>
    public Duration Standstill { get; private set; }

    /// <summary>Adds the times of other runs.</summary>
    public void Add(RunTimes others)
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

    internal void RecordUnavailability(Duration duration)
    {
        if (duration > Standstill)
        {
            Standstill = duration;
        }
    }
}
