using Google.Protobuf;
using Grpc.Core;
using RaftSim.Server;

namespace RaftSim.Grpc;

/// <summary>Converts the replies of <c>watches.proto</c>.</summary>
internal static class WaitMap
{
    // What gRPC libraries receive by default.
    private const uint ReplyBytesDefault = 4 << 20;

    // Upper bounds for the encoding of a reply without its batches, and for the tag and length of a batch.
    private const int ReplyOverheadBytes = 11;
    private const int BatchOverheadBytes = 6;

    /// <summary>Converts the batches that fit a client's limit. If not even the first does, its events are lost.</summary>
    public static Protocol.WatchReply ToMessage(WatchReply reply, uint maxReplyBytes)
    {
        Protocol.WatchReply message = new() { Through = reply.Through.Value, Lost = reply.IsLost };
        long bytesLeft = (long)(maxReplyBytes == 0 ? ReplyBytesDefault : maxReplyBytes) - ReplyOverheadBytes;
        foreach (Protocol.EventBatch batch in reply.Batches.Select(ToMessage))
        {
            bytesLeft -= batch.CalculateSize() + BatchOverheadBytes;
            if (bytesLeft < 0)
            {
                message.Lost = message.Batches.Count == 0;
                message.Through = message.Lost ? batch.Index : message.Batches[^1].Index;
                break;
            }

            message.Batches.Add(batch);
        }

        return message;
    }

    public static WatchReply FromMessage(Protocol.WatchReply message) =>
        new(new(message.Through), [.. message.Batches.Select(FromMessage)]) { IsLost = message.Lost };

    public static WatchReply FromMessage(Protocol.WaitForIndexReply message) => new(new(message.Applied), []);

    /// <summary>
    /// Returns the reply to a call that has failed. Blocking queries have no side effects, so the outcome is never unknown.
    /// </summary>
    public static ErrorReply FromFailure(Status status, string server) => status.StatusCode switch
    {
        _ when ProtocolMap.IsDenial(status) => ProtocolMap.FromRejection(status),
        StatusCode.ResourceExhausted => ProtocolMap.FromRejection(status),
        StatusCode.FailedPrecondition => new(ServerErrorKind.Refused, status.Detail),
        _ => Unreachable(server, status.DebugException?.GetBaseException().Message ?? status.Detail),
    };

    public static ErrorReply Unreachable(string server, string reason) =>
        new(ServerErrorKind.Refused, $"{server} cannot be reached: {reason}") { Reason = ReasonCode.Unavailable };

    private static Protocol.EventBatch ToMessage(EventBatch batch) =>
        new() { Index = batch.Index.Value, Events = { batch.Events.Select(UnsafeByteOperations.UnsafeWrap) } };

    private static EventBatch FromMessage(Protocol.EventBatch batch) =>
        new(new(batch.Index), [.. batch.Events.Select(static data => data.Memory)]);
}
