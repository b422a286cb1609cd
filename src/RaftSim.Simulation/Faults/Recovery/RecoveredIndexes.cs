namespace RaftSim.Simulation.Recovery;

/// <summary>
/// Checks that the indexes and session ids of a recovered cluster are above all that were given out before: by the original
/// cluster, and after each earlier recovery of it. No recovery knows of another, because each works on its own copy.
/// </summary>
internal sealed class RecoveredIndexes(IReadOnlyWorld original)
{
    private static readonly Duration _day = Duration.Seconds(86_400);

    private LogIndex _highest;
    private LogIndex _highestBefore;

    /// <summary>The date of the current recovery. It is later than any that a server's clock shows: from 2030 on.</summary>
    public WallTime Date { get; private set; } = new(1_893_456_000_000_000_000);

    /// <summary>Begins a recovery, a day after the last one.</summary>
    public void BeginRecovery()
    {
        Date += _day;
        _highestBefore = LogIndex.Max(_highest, original.Committed + original.Restores.IndexOffset);
    }

    /// <summary>Checks a number that the recovered cluster has given to a client.</summary>
    public void Check(World recovered, string kind, LogIndex index)
    {
        if (index <= _highestBefore)
        {
            recovered.Fail(RecoveryRun.Name, $"a client gets the {kind} {index}, but others have seen {_highestBefore} before");
        }

        _highest = LogIndex.Max(_highest, index);
    }
}
