namespace RaftSim.Testing;

/// <summary>A fault schedule has violated a property. The message has the cause, and the schedule as C# code.</summary>
#pragma warning disable RCS1194 // It always has a schedule.
public sealed class FaultTestException : Exception
{
    internal FaultTestException(FaultSchedule schedule, string message, Exception cause)
        : base(message, cause) => Schedule = schedule;

    /// <summary>The schedule.</summary>
    public FaultSchedule Schedule { get; }
}
