using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>A state that the autopilot of a leader has just computed.</summary>
/// <param name="Server">The number of the leader.</param>
/// <param name="State">The state.</param>
/// <param name="Config">The settings that it was computed with.</param>
/// <param name="Status">The leader's status after the step.</param>
/// <param name="Log">The leader's log.</param>
internal readonly record struct ComputedState(
    int Server, AutopilotState State, AutopilotConfig Config, RaftStatus Status, ReplicaLog Log);
