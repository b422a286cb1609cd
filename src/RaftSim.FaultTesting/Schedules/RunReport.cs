using RaftSim.Simulation;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Testing;

/// <summary>Something that has happened outside the log, such as a crash.</summary>
/// <param name="EntriesBefore">How many entries had been applied.</param>
/// <param name="At">The time since the start of the run.</param>
/// <param name="Text">What it was.</param>
internal sealed record RunNote(int EntriesBefore, TimeSpan At, string Text);

/// <summary>Lists what has led to a failure, beyond its schedule: wake-ups, and what services and jobs did.</summary>
/// <param name="setup">The settings of the run.</param>
/// <param name="log">The entries that were applied until the failure.</param>
/// <param name="notes">What has happened between them.</param>
internal sealed class RunReport(ClusterSetup setup, IReadOnlyList<AppliedResult> log, IReadOnlyList<RunNote> notes)
{
    private const int LinesMax = 40;

    /// <summary>Returns whole lines, or nothing.</summary>
    public override string ToString()
    {
        bool[] wakes = FindWakeUps();
        if (!setup.HasHostedCode && !wakes.Contains(true))
        {
            return "";
        }

        ILookup<int, RunNote> notesBefore = notes.ToLookup(static note => note.EntriesBefore);
        string[] lines = [.. Enumerable.Range(0, log.Count + 1).SelectMany(LinesAt)];
        string heading = lines.Length > LinesMax ? $"The last {LinesMax} of {lines.Length} events:" : "The events:";
        return string.Concat(lines.TakeLast(LinesMax).Select(static line => $"  {line}\n").Prepend($"{heading}\n"));

        IEnumerable<string> LinesAt(int position) =>
        [
            .. notesBefore[position].Select(static note => $"{note.Text} (at {Duration.FromTimeSpan(note.At).Rounded()})"),
            .. position < log.Count ? Describe(log[position], wakes[position]) : [],
        ];
    }

    private IEnumerable<string> Describe(AppliedResult applied, bool wakes)
    {
        if (wakes)
        {
            yield return $"Wake (at the cluster time {Duration.FromTimeSpan(applied.Entry.ClusterTime).Rounded()})";
        }

        if (applied.IsCommand)
        {
            yield return $"{setup.Codec.FormatRequest(applied.Entry.SentCommand, isQuery: false)} -> "
                + setup.Codec.FormatResult(applied.Result, isQuery: false);
        }
    }

    // Only the state machine knows whether a wake-up was due at an entry.
    private bool[] FindWakeUps()
    {
        bool[] wakes = new bool[log.Count];
        try
        {
            MachineReplica? replica = setup.CreateNewest() is { } machine and not Server.IDiskStateMachine ? new(machine) : null;
            for (int i = 0; i < log.Count && replica is not null; i++)
            {
                wakes[i] = log[i].Entry.Wakes(replica.Machine);
                replica.Apply(log[i].Entry);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The failure may be that the state machine throws.
        }

        return wakes;
    }
}
