using RaftSim.Storage;

namespace RaftSim.Simulation.Crashes;

/// <summary>An executed disk operation.</summary>
/// <param name="Server">The number of the server that the disk belongs to.</param>
/// <param name="Number">The number of the operation, counted from 1 since the start of the world.</param>
/// <param name="Operation">The operation.</param>
/// <param name="HadUnsynced">Whether a crash before the operation could have lost data.</param>
/// <param name="HasUnsynced">Whether a crash after the operation can lose data.</param>
internal readonly record struct DiskStep(
    int Server, long Number, DiskOp Operation, bool HadUnsynced, bool HasUnsynced);
