using System.Globalization;

namespace RaftSim.Simulation.Crashes;

/// <summary>When a server crashes, relative to an operation of its disk.</summary>
public enum CrashMoment : byte
{
    /// <summary>The server crashes before the operation, which is not executed.</summary>
    Before,

    /// <summary>The operation is executed, but the server crashes before it receives the completion.</summary>
    After,

    /// <summary>
    /// The operation fails, and the server receives the error. A failed sync affects everything that it covers. The server must
    /// then stop by itself, unless it can continue without the operation.
    /// </summary>
    Failure,
}

/// <summary>A point at which a server crashes. Operations queued behind this one are not executed.</summary>
/// <param name="Server">The server's number in the world.</param>
/// <param name="Operation">
/// The number of the disk operation, counted from 1 since the start of the world, across all restarts.
/// </param>
/// <param name="Moment">When the server crashes.</param>
/// <param name="Loss">What happens to unsynced data. Not used for a <see cref="CrashMoment.Failure"/>.</param>
public readonly record struct CrashPoint(int Server, long Operation, CrashMoment Moment, SimDiskCrash Loss)
{
    /// <summary>Returns the C# expression that creates this point.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"new CrashPoint({Server}, {Operation}, CrashMoment.{Moment}, SimDiskCrash.{Loss})");
}
