namespace RaftSim.Simulation.Checkers;

/// <summary>
/// A checker of autopilot's steps. It observes each change of the configuration when the leader proposes it, although a server
/// on DotNext shows a promotion only once it is committed.
/// </summary>
internal interface IAutopilotStepChecker : IChecker;
