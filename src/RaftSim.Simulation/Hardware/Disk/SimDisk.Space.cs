using RaftSim.Storage;

namespace RaftSim.Simulation;

// Free-space reporting.
internal sealed partial class SimDisk
{
    /// <summary>The free space that the disk reports. It limits no operation. Default: unknown.</summary>
    internal long? ReportedFreeBytes { get; set; }

    long? IDisk.FreeBytes => ReportedFreeBytes;
}
