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

    /// <summary>The reply to a call that does not fit.</summary>
    public static ErrorReply Full { get; } =
        new(ServerErrorKind.Busy, "the server holds too many calls or messages; try again later");

    /// <summary>Open calls.</summary>
    public ByteBudget Calls { get; } = new(128 << 20);

    /// <summary>Messages from their first byte until their requests have started, or their single call ends.</summary>
    public ByteBudget Messages { get; } = new(64 << 20);

    /// <summary>Requests of pipelines until their replies are sent.</summary>
    public ByteBudget Requests { get; } = new(64 << 20);

    /// <summary>Replies until they are sent.</summary>
    public ByteBudget Replies { get; } = new(64 << 20);

    /// <summary>Returns what a message of this size counts as.</summary>
    public static long CountOf(long bytes) => bytes > SmallBytes ? bytes : 0;

    /// <summary>Returns the error in place of an answer that cannot be sent. A write was carried out nevertheless.</summary>
    public static ErrorReply NoRoomFor(int bytes, bool isWrite) => new(
        isWrite ? ServerErrorKind.OutcomeUnknown : ServerErrorKind.Busy,
        $"an answer of {bytes} bytes: too many other answers are waiting to be read");
}
