using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Tells reports where <see cref="IStateMachine.Wake"/> is called, which may be before a command.</summary>
internal static class WakeUps
{
    /// <summary>Returns whether applying an entry wakes a state machine that has applied all earlier ones.</summary>
    public static bool Wakes(this in AppliedEntry entry, IStateMachine machine) =>
        (entry.IsTick || SessionMachine.IsForMachine(entry, default)) && machine.WakeAt <= entry.ClusterTime;
}
