using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Http.Ui;

/// <summary>The leader's latest autopilot state and explanation.</summary>
/// <param name="ReceivedAt">When it was received, in Unix milliseconds on the polled server's clock.</param>
/// <param name="State">The autopilot state.</param>
/// <param name="Reply">The reply with the autopilot explanation.</param>
internal sealed record LeaderReport(long ReceivedAt, AutopilotState State, AutopilotExplanationReply Reply)
{
    /// <summary>The autopilot explanation.</summary>
    public AutopilotExplanation Explanation => Reply.Explanation;

    /// <summary>The offset in milliseconds from the leader's clock to the polled server's.</summary>
    public long ClockOffset => ReceivedAt - (Explanation.Time.UnixNanos / 1_000_000);

    /// <summary>Converts a leader timestamp to the polled server's clock; <see langword="null"/> if it is unset.</summary>
    public long? ToLocalTime(WallTime time) => time.IsNone ? null : (time.UnixNanos / 1_000_000) + ClockOffset;
}
