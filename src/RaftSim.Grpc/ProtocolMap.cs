using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using RaftSim.Grpc.Protocol;
using RaftSim.Server;

namespace RaftSim.Grpc;

/// <summary>Converts server requests and replies to and from gRPC messages.</summary>
internal static class ProtocolMap
{
    /// <summary>
    /// Returns why a request cannot be sent; <see langword="null"/> if it can. An oversized request would abort the pipeline
    /// call that all requests share.
    /// </summary>
    public static string? Validate(ServerRequest request) => request switch
    {
        ProposeRequest or Server.QueryRequest or Server.OpenSessionRequest or Server.KeepSessionRequest
            or Server.CloseSessionRequest => request.SizeProblem(),
        _ => $"{request.GetType().Name} cannot be sent over gRPC: use the operator HTTP API",
    };

    public static Request ToMessage(ulong id, ServerRequest request) => request switch
    {
        ProposeRequest { Key: { } key } apply => new()
        {
            Id = id,
            ApplyWithKey = new()
            {
                Command = UnsafeByteOperations.UnsafeWrap(apply.Payload), Key = key.Value, Lifetime = key.Lifetime.Nanos,
            },
        },
        ProposeRequest apply => new()
        {
            Id = id,
            Apply = new()
            {
                Command = UnsafeByteOperations.UnsafeWrap(apply.Payload),
                Number = apply.Session is { } number
                    ? new()
                    {
                        Session = number.Session.Value, Number = number.Number, OldestOpen = number.OldestOpen,
                        Cluster = TextOf(apply.SessionCluster),
                    }
                    : null,
            },
        },
        Server.QueryRequest query => new()
        {
            Id = id,
            Query = new() { Query = UnsafeByteOperations.UnsafeWrap(query.Query), Stale = query.Stale },
        },
        Server.OpenSessionRequest open => new() { Id = id, OpenSession = new() { Lifetime = open.Lifetime.Nanos } },
        Server.KeepSessionRequest keep => new()
        {
            Id = id,
            KeepSession = new()
            {
                Session = keep.Session.Value, OldestOpen = keep.OldestOpen, Cluster = TextOf(keep.SessionCluster),
            },
        },
        Server.CloseSessionRequest close => new()
        {
            Id = id,
            CloseSession = new() { Session = close.Session.Value, Cluster = TextOf(close.SessionCluster) },
        },
        _ => throw new NotSupportedException($"{request.GetType().Name} has no message"),
    };

    public static ServerRequest? FromMessage(Request message) => message.KindCase switch
    {
        Request.KindOneofCase.Apply => FromMessage(message.Apply),
        Request.KindOneofCase.ApplyWithKey => FromMessage(message.ApplyWithKey),
        Request.KindOneofCase.Query => FromMessage(message.Query),
        Request.KindOneofCase.OpenSession => FromMessage(message.OpenSession),
        Request.KindOneofCase.KeepSession => FromMessage(message.KeepSession),
        Request.KindOneofCase.CloseSession => FromMessage(message.CloseSession),
        _ => null,
    };

    public static ServerRequest FromMessage(ApplyRequest message) => new ProposeRequest(message.Command.Memory)
    {
        Session = message.Number is { } number ? new(new(number.Session), number.Number, number.OldestOpen) : null,
        SessionCluster = ClusterOf(message.Number?.Cluster ?? ""),
    };

    public static ServerRequest FromMessage(ApplyWithKeyRequest message) => new ProposeRequest(message.Command.Memory)
    {
        Key = message.Lifetime == 0 ? new(message.Key) : new(message.Key) { Lifetime = new(message.Lifetime) },
    };

    public static ServerRequest FromMessage(Protocol.QueryRequest message) =>
        new Server.QueryRequest(message.Query.Memory, message.Stale);

    public static ServerRequest FromMessage(Protocol.OpenSessionRequest message) => new Server.OpenSessionRequest(
        message.Lifetime == 0 ? Server.OpenSessionRequest.LifetimeDefault : new(message.Lifetime));

    public static ServerRequest FromMessage(Protocol.KeepSessionRequest message) =>
        new Server.KeepSessionRequest(new(message.Session), message.OldestOpen) { SessionCluster = ClusterOf(message.Cluster) };

    public static ServerRequest FromMessage(Protocol.CloseSessionRequest message) =>
        new Server.CloseSessionRequest(new(message.Session)) { SessionCluster = ClusterOf(message.Cluster) };

    public static ApplyReply ToMessage(CommandReply reply) =>
        new() { Index = reply.Index.Value, Result = UnsafeByteOperations.UnsafeWrap(reply.Result) };

    public static Protocol.QueryReply ToMessage(Server.QueryReply reply) =>
        new() { Index = reply.Index.Value, Result = UnsafeByteOperations.UnsafeWrap(reply.Result) };

    public static OpenSessionReply ToMessage(SessionReply reply) =>
        new() { Session = reply.Session.Value, Cluster = TextOf(reply.Cluster) };

    public static Reply ToMessage(Request request, ServerReply reply) => reply switch
    {
        CommandReply applied => new() { Id = request.Id, Apply = ToMessage(applied) },
        Server.QueryReply queried => new() { Id = request.Id, Query = ToMessage(queried) },
        SessionReply opened => new() { Id = request.Id, OpenSession = ToMessage(opened) },
        DoneReply when request.KindCase == Request.KindOneofCase.KeepSession => new() { Id = request.Id, KeepSession = new() },
        DoneReply => new() { Id = request.Id, CloseSession = new() },
        ErrorReply error => new()
        {
            Id = request.Id,
            Error = new()
            {
                Kind = IsDenied(error) ? Error.Types.Kind.PermissionDenied : (Error.Types.Kind)KindOf(error),
                Text = error.Text,
                ServerUnavailable = error.Reason == ReasonCode.Unavailable,
                CommandRefused = error.Reason == ReasonCode.CommandRefused,
                CommandSkipped = error.Reason == ReasonCode.CommandSkipped,
                AwaitsUpgrade = error.AwaitsUpgrade,
            },
        },
        _ => throw new InvariantException($"{request.KindCase} has an unexpected reply type: {reply.GetType().Name}"),
    };

    public static ServerReply FromMessage(Reply message) => message.KindCase switch
    {
        Reply.KindOneofCase.Apply => new CommandReply(new(message.Apply.Index), message.Apply.Result.Memory),
        Reply.KindOneofCase.Query => new Server.QueryReply(new(message.Query.Index), message.Query.Result.Memory),
        Reply.KindOneofCase.OpenSession =>
            new SessionReply(new(message.OpenSession.Session)) { Cluster = ClusterOf(message.OpenSession.Cluster) },
        Reply.KindOneofCase.KeepSession or Reply.KindOneofCase.CloseSession => new DoneReply(),
        Reply.KindOneofCase.Error when message.Error.Kind == Error.Types.Kind.PermissionDenied =>
            new ErrorReply(ServerErrorKind.Refused, message.Error.Text) { Reason = ReasonCode.NotPermitted },
        Reply.KindOneofCase.Error when message.Error.ServerUnavailable => HostReplies.Unavailable(message.Error.Text),
        Reply.KindOneofCase.Error => new ErrorReply((ServerErrorKind)message.Error.Kind, message.Error.Text)
        {
            Reason = message.Error switch
            {
                { CommandRefused: true } => ReasonCode.CommandRefused,
                { CommandSkipped: true } => ReasonCode.CommandSkipped,
                _ => ReasonCode.None,
            },
            AwaitsUpgrade = message.Error.AwaitsUpgrade,
        },
        _ => new ErrorReply(ServerErrorKind.OutcomeUnknown, "the server sent a reply that this release does not know"),
    };

    /// <summary>The status of a call that failed. Each code indicates whether the request may have been executed.</summary>
    public static RpcException ToException(ErrorReply error) => new(new Status(
        KindOf(error) switch
        {
            _ when IsDenied(error) => StatusCode.PermissionDenied,
            _ when error.AwaitsUpgrade => StatusCode.Unavailable,
            ServerErrorKind.NoLeader or ServerErrorKind.NotReady => StatusCode.Unavailable,
            ServerErrorKind.NotFound => StatusCode.NotFound,
            ServerErrorKind.OutcomeUnknown => StatusCode.Unknown,
            ServerErrorKind.Busy => StatusCode.ResourceExhausted,
            ServerErrorKind.SessionGone => StatusCode.Aborted,
            ServerErrorKind.KeyReused => StatusCode.AlreadyExists,
            ServerErrorKind.AlreadyApplied => StatusCode.OutOfRange,
            _ => StatusCode.FailedPrecondition,
        },
        error.Text));

    /// <summary>The status of a call with a message that cannot be parsed.</summary>
    public static RpcException ToException(InvalidProtocolBufferException exception) =>
        new(new Status(StatusCode.InvalidArgument, $"a message cannot be read: {exception.Message}"));

    /// <summary>Returns the reply to all requests of a call that was rejected based on its headers.</summary>
    public static ErrorReply FromRejection(Status status) => status.StatusCode switch
    {
        _ when IsDenial(status) => new(ServerErrorKind.Refused, DenialText(status.Detail)) { Reason = ReasonCode.NotPermitted },
        StatusCode.ResourceExhausted => new(ServerErrorKind.Busy, status.Detail),
        _ => new(ServerErrorKind.NoLeader, status.Detail),
    };

    /// <summary>Whether a status denies a call. gRPC also reports the HTTP statuses 401 and 403 in this way.</summary>
    public static bool IsDenial(Status status) => status.StatusCode is StatusCode.Unauthenticated or StatusCode.PermissionDenied;

    // The text for a denial by the application or a proxy may name only an HTTP status.
    private static string DenialText(string detail) =>
        detail.StartsWith("Permission denied", StringComparison.Ordinal) ? detail : $"Permission denied: {detail}";

    private static string TextOf(ClusterId cluster) => cluster.IsNone ? "" : cluster.ToString();

    // A malformed id matches no cluster.
    private static ClusterId ClusterOf(string text) => text switch
    {
        "" => default,
        _ when UInt128.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out UInt128 id) =>
            new((ulong)(id >> 64), (ulong)(id & ulong.MaxValue)),
        _ => new(ulong.MaxValue, ulong.MaxValue),
    };

    private static bool IsDenied(ErrorReply error) => error.Reason == ReasonCode.NotPermitted;

    // A server replies NotLeader to a client only if it found no leader. To the client, a stopped or diverged server is
    // equivalent: the request was not executed, and a retry may succeed.
    private static ServerErrorKind KindOf(ErrorReply error) =>
        error.Kind == ServerErrorKind.NotLeader || error.Reason == ReasonCode.Unavailable ? ServerErrorKind.NoLeader : error.Kind;
}
