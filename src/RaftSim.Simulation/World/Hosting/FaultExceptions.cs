using RaftSim.Runtime;

namespace RaftSim.Simulation;

/// <summary>The exceptions that correct code may get from a cluster under faults.</summary>
internal static class FaultExceptions
{
    /// <summary>Returns whether faults explain an exception. Polly's timeout wraps a cancellation.</summary>
    public static bool IsCausedByFaults(this Exception failure) =>
        failure is RaftRequestException or OperationCanceledException or TimeoutException
            or { InnerException: OperationCanceledException };
}
