using RaftSim.Autopilot;

namespace RaftSim.Http.Ui;

/// <summary>The leader's latest autopilot state and explanation.</summary>
/// <param name="ReceivedAt">When it was received, in Unix milliseconds on the polled server's clock.</param>
/// <param name="State">The autopilot state.</param>
/// <param name="Explanation">The autopilot explanation.</param>
internal sealed record LeaderReport(long ReceivedAt, AutopilotState State, AutopilotExplanation Explanation)
{
    /// <summary>The offset in milliseconds from the leader's clock to the polled server's.</summary>
    public long ClockOffset => ReceivedAt - (Explanation.Time.UnixNanos / 1_000_000);

    /// <summary>
    /// The number of voters that may fail. Computed from current health, because the value in the autopilot state is up to two
    /// seconds older and could contradict it.
    /// </summary>
    public int FailureTolerance
    {
        get
        {
            int voters = Explanation.Servers.Count(IsVoter);
            int healthy = Explanation.Servers.Count(static server => IsVoter(server) && server.Health.Healthy);
            return Math.Max(0, healthy - (voters / 2) - 1);

            static bool IsVoter(ServerExplanation server) => server.State is RaftState.Leader or RaftState.Voter;
        }
    }

    /// <summary>Whether every server is healthy.</summary>
    public bool Healthy => Explanation.Servers.All(static server => server.Health.Healthy);

    /// <summary>Converts a leader timestamp to the polled server's clock; <see langword="null"/> if it is unset.</summary>
    public long? ToLocalTime(WallTime time) => time.IsNone ? null : (time.UnixNanos / 1_000_000) + ClockOffset;
}
