using RaftSim.Autopilot;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Uses the successive autopilot states of one leader to check which servers it may report as stalled, and which it must.
/// Source: docs/reference/AUTOPILOT.md, Rules.
/// </summary>
internal sealed class StallChecker
{
    // The first report after a state may come from a stats poll that started before the commit.
    // The leader then starts its stall timer when the second poll ends, so the third may add almost no time.
    private const int UncountedReports = 3;

    private SortedDictionary<ServerId, Lag> _lags = [];

    /// <summary>Records a new state. Returns an error message, or <see langword="null"/> if the state is valid.</summary>
    /// <param name="state">The state.</param>
    /// <param name="before">The previous state, without the servers that have left since.</param>
    /// <param name="commit">The leader's commit index after the step.</param>
    /// <param name="leader">The leader's clock and settings.</param>
    public string? Check(AutopilotState state, AutopilotState before, LogIndex commit, in LiveServerState leader)
    {
        Int128 timeout = (Int128)leader.RequestTimeout.Nanos + leader.FailureTimeout.Nanos;
        SortedDictionary<ServerId, Lag> lags = [];
        foreach (AutopilotServerState one in state.Servers)
        {
            ServerId id = one.Server.Id;
            ServerStats stats = one.Stats;
            Lag lag = new(stats.LastIndex, leader.Now, 0);
            if (_lags.TryGetValue(id, out Lag known) && known.Index == stats.LastIndex)
            {
                // A report is certainly new if its LastContact differs.
                lag = before.Find(id) switch
                {
                    null => known with { Reports = 0 },
                    { } old when old.Stats.LastContact == stats.LastContact => known,
                    _ => known with { Reports = known.Reports + 1 },
                };
            }

            if (stats.LastIndex < commit)
            {
                lags[id] = lag;
            }

            Duration listened = leader.ListenedSince(lag.Since);
            if (stats.StalledFor != Duration.Zero && (stats.StalledFor.Nanos < timeout || stats.StalledFor > listened))
            {
                return $"shows {id} as stalled for {stats.StalledFor}, which has lacked entries for {listened}";
            }

            // Stats polls may begin late, but of any three, the first and the last are more than an interval apart.
            Duration leaderStalls = leader.Now - lag.Since - listened;
            Int128 intervals = (lag.Reports - UncountedReports) / 2;
            if (stats.StalledFor == Duration.Zero && intervals * leader.StateInterval.Nanos >= timeout + leaderStalls.Nanos)
            {
                return $"does not show {id} as stalled, which has reported index {lag.Index} {lag.Reports} times";
            }
        }

        _lags = lags;
        return null;
    }

    // Since when the states have shown a server at one index below the commit index, and how many new reports followed.
    private readonly record struct Lag(LogIndex Index, MonoTime Since, int Reports);
}
