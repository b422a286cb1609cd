namespace RaftSim.Testing;

/// <summary>A fault schedule has violated a property. The message has the cause, and the schedule as C# code.</summary>
#pragma warning disable RCS1194 // It always has a schedule.
public sealed class FaultTestException : Exception
{
    internal FaultTestException(FaultSchedule schedule, string message, Exception cause)
        : base(message, cause is CheckFailedException ? new CheckFailedException("a built-in check has failed") : cause) =>
        Schedule = schedule;

    /// <summary>The schedule.</summary>
    public FaultSchedule Schedule { get; }

    /// <summary>Returns the message, which has that of the cause, and the stack trace of a check that has thrown.</summary>
    public override string ToString() => $"{GetType()}: {Message}\n{InnerException?.StackTrace}".TrimEnd();
}
