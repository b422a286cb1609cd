using RaftSim.Server;
using RaftSim.Simulation.Directories;

namespace RaftSim.Simulation;

/// <summary>Creates the reference replicas of a run.</summary>
/// <param name="Newest">Creates the newest version of the state machine.</param>
/// <param name="Older">Creates the version before an upgrade; <see langword="null"/> without one.</param>
/// <param name="Directories">Holds the on-disk states.</param>
internal sealed record ReplicaFactory(Func<IStateMachine> Newest, Func<IStateMachine>? Older, TempDirectories Directories)
{
    /// <summary>Returns the factory for a state machine, and its upgrade if it has one.</summary>
    public static ReplicaFactory Of(Func<IStateMachine> first, Func<IStateMachine>? upgraded, TempDirectories directories) =>
        new(upgraded ?? first, upgraded is null ? null : first, directories);

    /// <summary>Creates an empty replica.</summary>
    public MachineReplica Create(bool isOlder = false) => new(Directories.Open(isOlder ? Older!() : Newest()));

    /// <summary>Releases a replica before the end of the run.</summary>
    public void Close(MachineReplica replica) => Directories.Close(replica.Machine);
}
