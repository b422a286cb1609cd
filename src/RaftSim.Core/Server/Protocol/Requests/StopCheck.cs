using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>The question whether some servers may stop together, with what the leader has just reported.</summary>
/// <param name="Stopping">The servers.</param>
/// <param name="Raft">The leader's Raft configuration and commit index.</param>
/// <param name="Health">The leader's latest autopilot state.</param>
/// <param name="Settings">Autopilot's settings.</param>
internal sealed record StopCheck(
    IReadOnlyList<ServerId> Stopping, RaftConfigurationReply Raft, AutopilotState? Health, AutopilotConfig Settings)
{
    /// <summary>Whether the check makes one of the <see cref="StopReservations"/>.</summary>
    public bool Reserves { get; init; }

    /// <summary>Whether a supervisor's hook asks, which a stop always follows.</summary>
    public bool IsHook { get; init; }
}
