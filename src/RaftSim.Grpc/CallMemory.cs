using RaftSim.Server;

namespace RaftSim.Grpc;

/// <summary>
/// Limits the memory of all calls of a web server. Each purpose has its own limit, and an open call always has room for one
/// small request and its reply. So callers that hold large messages keep no small command out.
/// </summary>
internal sealed class CallMemory
{
    /// <summary>The size up to which a message counts as a part of its call.</summary>
    public const int SmallBytes = 4 << 10;

    /// <summary>What an open call counts as, without its headers.</summary>
    public const int CallBytes = 4 * SmallBytes;

    // The limits together are five of these. They take less than half of the memory that the process may use.
    private static readonly long _unit = Math.Min(64 << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 12);

    /// <summary>Creates the limits of a web server.</summary>
    public CallMemory() => (Calls, Messages, Requests, Replies) = (new(2 * _unit), new(_unit), new(_unit), new(_unit));

    private CallMemory(CallMemory whole) => (Calls, Messages, Requests, Replies) =
        (whole.Calls.Half(), whole.Messages.Half(), whole.Requests.Half(), whole.Replies.Half());

    /// <summary>The reply to a call that does not fit.</summary>
    public static ErrorReply Full { get; } =
        new(ServerErrorKind.Busy, "the server holds too many calls or messages; try again later");

    /// <summary>Open calls.</summary>
    public ByteBudget Calls { get; }

    /// <summary>Messages from their first byte until their requests have started, or their single call ends.</summary>
    public ByteBudget Messages { get; }

    /// <summary>Requests of pipelines until their replies are sent.</summary>
    public ByteBudget Requests { get; }

    /// <summary>Replies until they are sent.</summary>
    public ByteBudget Replies { get; }

    /// <summary>Creates the share of one token, which leaves half of each limit to the others.</summary>
    public CallMemory Share() => new(this);

    /// <summary>Returns what a message of this size counts as.</summary>
    public static long CountOf(long bytes) => bytes > SmallBytes ? bytes : 0;

    /// <summary>Returns the error in place of an answer that cannot be sent. A write was carried out nevertheless.</summary>
    public static ErrorReply NoRoomFor(int bytes, bool isWrite) => new(
        isWrite ? ServerErrorKind.OutcomeUnknown : ServerErrorKind.Busy,
        $"an answer of {bytes} bytes: too many other answers are waiting to be read");
}
