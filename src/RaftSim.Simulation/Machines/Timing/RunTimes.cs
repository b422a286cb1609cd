using System.Globalization;

namespace RaftSim.Simulation.Timing;

/// <summary>
/// How long callers waited and how long failovers took, in one run or in many, in virtual time. The measurement lasts
/// from the start to the end of the faults. The time in which a world recovers for the liveness checks does not count.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RunTimes
{
    /// <summary>
    /// The times from the request of a command to its acknowledgement. Commands that were never acknowledged are not
    /// included.
    /// </summary>
    public Spans Commands { get; } = new();

    /// <summary>
    /// The times of failovers. Each lasts from the last moment in which a majority of the voters, including the leader
    /// itself, heard the leader, to the first entry that a later leader committed in its own term. The first leader of
    /// a world has none.
    /// </summary>
    public Spans Failovers { get; } = new();

    /// <summary>The longest time in which nothing was committed although a caller was waiting for a command.</summary>
    public Duration Standstill { get; private set; }

    /// <summary>Adds the times of other runs.</summary>
    public void Add(RunTimes others)
    {
        ArgumentNullException.ThrowIfNull(others);
        Commands.Add(others.Commands);
        Failovers.Add(others.Failovers);
        StoodStill(others.Standstill);
    }

    /// <summary>Returns a human-readable summary in two lines.</summary>
    public override string ToString() =>
        $"commands: {Tell(Commands, " acknowledged")}\n"
        + $"failovers: {Tell(Failovers, "")}; longest standstill {Standstill.Rounded()}";

    private static string Tell(Spans spans, string what) =>
        spans.Count == 0 ? "none" : string.Create(CultureInfo.InvariantCulture, $"{spans.Count}{what}, {spans}");

    internal void StoodStill(Duration span) => Standstill = span > Standstill ? span : Standstill;
}
