namespace RaftSim.Autopilot;

/// <summary>The reason within an event's text, for reports that word the event themselves.</summary>
/// <param name="Text">The human-readable reason.</param>
/// <param name="Verdict">The health rule that failed, if the event reports an unhealthy server.</param>
internal sealed record EventReason(string Text, HealthVerdict? Verdict = null);
