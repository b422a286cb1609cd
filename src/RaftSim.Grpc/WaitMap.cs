using Google.Protobuf;
using Grpc.Core;
using RaftSim.Server;

namespace RaftSim.Grpc;

/// <summary>Converts the replies of <c>watches.proto</c>.</summary>
internal static class WaitMap
{
    public static Protocol.WatchReply ToMessage(WatchReply reply) => new()
    {
        Through = reply.Through.Value,
        Lost = reply.IsLost,
        Batches =
        {
            reply.Batches.Select(static batch => new Protocol.EventBatch
            {
                Index = batch.Index.Value,
                Events = { batch.Events.Select(UnsafeByteOperations.UnsafeWrap) },
            }),
        },
    };

    public static WatchReply FromMessage(Protocol.WatchReply message) =>
        new(new(message.Through), [.. message.Batches.Select(FromMessage)]) { IsLost = message.Lost };

    public static WatchReply FromMessage(Protocol.WaitForIndexReply message) => new(new(message.Applied), []);

    /// <summary>
    /// Returns the reply to a call that has failed. Blocking queries have no side effects, so the outcome is never unknown.
    /// </summary>
    public static ErrorReply FromFailure(Status status, string server) => status.StatusCode switch
    {
        StatusCode.PermissionDenied or StatusCode.ResourceExhausted => ProtocolMap.FromRejection(status),
        StatusCode.FailedPrecondition => new(ServerErrorKind.Refused, status.Detail),
        StatusCode.Unimplemented =>
            new(ServerErrorKind.Refused, $"{server} runs a version that cannot watch or wait over gRPC: upgrade it first"),
        _ => Unreachable(server, status.DebugException?.GetBaseException().Message ?? status.Detail),
    };

    public static ErrorReply Unreachable(string server, string reason) =>
        new(ServerErrorKind.Refused, $"{server} cannot be reached: {reason}") { Reason = ReasonCode.Unavailable };

    private static EventBatch FromMessage(Protocol.EventBatch batch) =>
        new(new(batch.Index), [.. batch.Events.Select(static data => data.Memory)]);
}
