namespace RaftSim.Autopilot;

/// <summary>Finds the servers whose last log index stays the same although the leader has committed later entries.</summary>
/// <remarks>
/// The invariant at risk: a server that receives the log is healthy. A false positive lowers the failure tolerance, delays a
/// promotion, and may replace the voter of a zone. So only committed entries count, which a majority has, and only new reports to
/// this leader. Raft's safety does not depend on health, and no server is removed for being unhealthy.
/// </remarks>
/// <param name="stateInterval">The time between two rounds of stats.</param>
internal sealed class StallDetector(Duration stateInterval)
{
    private readonly SortedDictionary<ServerId, Stall> _stalls = [];

    /// <summary>Records a new report, and returns the value of <see cref="ServerStats.StalledFor"/>.</summary>
    /// <param name="server">The server that reported.</param>
    /// <param name="index">Its last log index.</param>
    /// <param name="round">The round of the report.</param>
    /// <param name="timeout">The minimum time without progress that counts as a stall.</param>
    /// <param name="listening">The leader's clock.</param>
    public Duration Observe(ServerId server, LogIndex index, Round round, Duration timeout, ListeningClock listening)
    {
        if (index >= round.Commit)
        {
            _stalls.Remove(server);
            return Duration.Zero;
        }

        // The report was made at some time within its round. So the lack of progress is proven only from the end of its first
        // round to the beginning of the latest.
        if (!_stalls.TryGetValue(server, out Stall stall) || stall.Index != index)
        {
            _stalls[server] = new(index, round.Ended, Duration.Zero);
            return Duration.Zero;
        }

        // A longer gap means that the server was unreachable, which the failure detector judges.
        Duration gap = listening.Elapsed(stall.CountedUntil, round.Began);
        Duration length = stall.Length + (gap < stateInterval ? gap : stateInterval);
        _stalls[server] = new(index, round.Began, length);
        return length >= timeout ? length : Duration.Zero;
    }

    /// <summary>Stops tracking a server that has left the configuration.</summary>
    public void Remove(ServerId server) => _stalls.Remove(server);

    /// <summary>Stops tracking all servers.</summary>
    public void Clear() => _stalls.Clear();

    /// <summary>A round of stats.</summary>
    /// <param name="Began">When the stats requests were sent.</param>
    /// <param name="Ended">When the state was computed.</param>
    /// <param name="Commit">The leader's commit index when the requests were sent.</param>
    internal readonly record struct Round(MonoTime Began, MonoTime Ended, LogIndex Commit);

    private readonly record struct Stall(LogIndex Index, MonoTime CountedUntil, Duration Length);
}
