using RaftSim.Server;

namespace RaftSim.Grpc;

/// <summary>
/// Memory budgets for all calls of a web server. Each purpose has a separate budget, and an open call's reservation always
/// covers one small request and its response. So clients with large messages cannot starve small commands.
/// </summary>
internal sealed class CallMemory
{
    /// <summary>Messages up to this size are covered by the call's base reservation.</summary>
    public const int SmallBytes = 4 << 10;

    /// <summary>The base reservation of an open call, excluding its headers.</summary>
    public const int CallBytes = 4 * SmallBytes;

    // The budgets total five units, which is less than half of the memory available to the process.
    private static readonly long _unit = Math.Min(64 << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 12);

    /// <summary>Creates the budgets of a web server.</summary>
    public CallMemory()
    {
        Calls = new(2 * _unit);
        Messages = new(_unit);
        Requests = new(_unit);
        Replies = new(_unit);
    }

    private CallMemory(CallMemory parent)
    {
        Calls = parent.Calls.HalfShare();
        Messages = parent.Messages.HalfShare();
        Requests = parent.Requests.HalfShare();
        Replies = parent.Replies.HalfShare();
    }

    /// <summary>The reply to a call that exceeds a budget.</summary>
    public static ErrorReply Exhausted { get; } =
        new(ServerErrorKind.Busy, "the server holds too many calls or messages; try again later");

    /// <summary>Open calls.</summary>
    public ByteBudget Calls { get; }

    /// <summary>Messages from their first byte until their requests have started, or their unary call ends.</summary>
    public ByteBudget Messages { get; }

    /// <summary>Pipelined requests until their replies are sent.</summary>
    public ByteBudget Requests { get; }

    /// <summary>Replies until they are sent.</summary>
    public ByteBudget Replies { get; }

    /// <summary>
    /// Creates a per-token share, which is capped at half of each budget so that the rest remains for other clients.
    /// </summary>
    public CallMemory Share() => new(this);

    /// <summary>Returns the bytes to reserve for a message of this size.</summary>
    public static long ChargeFor(long bytes) => bytes > SmallBytes ? bytes : 0;

    /// <summary>Returns the error that replaces a response that exceeds the budget. A write has still been executed.</summary>
    public static ErrorReply OverBudget(int bytes, bool isWrite) => new(
        isWrite ? ServerErrorKind.OutcomeUnknown : ServerErrorKind.Busy,
        $"a response of {bytes} bytes: too many other responses are waiting to be read");
}
