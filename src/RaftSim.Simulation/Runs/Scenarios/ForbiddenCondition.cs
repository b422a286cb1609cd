namespace RaftSim.Simulation.Scenarios;

/// <summary>A condition that must never hold during a run, or not for longer than a given time.</summary>
/// <param name="Line">The line.</param>
/// <param name="MaxDuration">How long the condition may hold without interruption.</param>
/// <param name="UnmetReason">Evaluates the condition. Returns null if it holds.</param>
internal sealed record ForbiddenCondition(string Line, Duration MaxDuration, Func<SimBackend, string?> UnmetReason);
