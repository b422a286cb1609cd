using System.Diagnostics;
using Grpc.Core;
using RaftSim.Grpc.Protocol;
using RaftSim.Server;

namespace RaftSim.Grpc;

/// <summary>The client side of one <c>Pipeline</c> call, with its outstanding requests.</summary>
internal sealed class PipelineClient : IAsyncDisposable
{
    private readonly AsyncDuplexStreamingCall<RequestBatch, ReplyBatch> _call;
    private readonly string _server;
    private readonly BatchWriter<PendingRpc> _requests;
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, PendingRpc> _pending = [];
    private readonly Task _readTask;
    private ulong _lastId;
    private ErrorReply? _closedError;

    public PipelineClient(AsyncDuplexStreamingCall<RequestBatch, ReplyBatch> call, string server)
    {
        _call = call;
        _server = server;
        _requests = new(WriteAsync);
        _readTask = ReadAsync();
    }

    /// <summary>Whether the call has ended, so that a further request needs a new one.</summary>
    public bool HasEnded
    {
        get
        {
            lock (_gate)
            {
                return _closedError is not null;
            }
        }
    }

    /// <summary>Sends a request. The reply is an <see cref="ErrorReply"/> if the connection is lost.</summary>
    public Task<ServerReply> SendAsync(ServerRequest request)
    {
        PendingRpc pending;
        lock (_gate)
        {
            pending = new(ProtocolMap.ToMessage(++_lastId, request), request.IsWrite);
            pending.Message.TraceParent = request.TraceParent ?? Activity.Current?.Id ?? "";
            if (_closedError is { } error)
            {
                return Task.FromResult<ServerReply>(error);
            }

            // Without a leader, outstanding requests would grow without bound.
            if (_pending.Count >= Limits.PendingRequestsMax)
            {
                return Task.FromResult<ServerReply>(new ErrorReply(
                    ServerErrorKind.Busy,
                        $"{Limits.PendingRequestsMax} requests are already waiting for a response from {_server}"));
            }

            _pending.Add(pending.Message.Id, pending);
        }

        _requests.Add(pending, pending.Message.CalculateSize());
        return pending.Completion.Task;
    }

    public async ValueTask DisposeAsync()
    {
        End("the connection was closed");
        await _readTask.ConfigureAwait(false);
    }

    private async Task WriteAsync(IReadOnlyList<PendingRpc> requests)
    {
        try
        {
            // Until the server has accepted the call, no request can have been executed, so every failure is a definite
            // rejection.
            if (await HasHeaderAsync(CallGuard.RejectedHeader).ConfigureAwait(false))
            {
                return;
            }

            RequestBatch batch = new();

            // Skip requests that were already failed as not executed when the call ended.
            foreach (PendingRpc pending in requests.Where(static pending => !pending.Completion.Task.IsCompleted))
            {
                pending.IsSent = true;
                batch.Requests.Add(pending.Message);
            }

            await _call.RequestStream.WriteAsync(batch).ConfigureAwait(false);
        }
        catch (Exception e) when (IsEndOfCall(e))
        {
            // The call's reader learns why it is over, such as a denial, and fails the requests.
        }
        catch (Exception e)
        {
            End(MessageOf(e));
        }
    }

    private async Task ReadAsync()
    {
        bool wasRejected = false;
        bool wasAccepted = false;
        try
        {
            wasRejected = await HasHeaderAsync(CallGuard.RejectedHeader).ConfigureAwait(false);
            wasAccepted = await HasHeaderAsync(CallGuard.AcceptedHeader).ConfigureAwait(false);
            IAsyncStreamReader<ReplyBatch> replies = _call.ResponseStream;
            while (await replies.MoveNext(CancellationToken.None).ConfigureAwait(false))
            {
                wasAccepted = true;
                foreach (Reply reply in replies.Current.Replies)
                {
                    PendingRpc? pending;
                    lock (_gate)
                    {
                        _pending.Remove(reply.Id, out pending);
                    }

                    pending?.Completion.TrySetResult(ProtocolMap.FromMessage(reply));
                }
            }

            End("the server closed the connection");
        }
        catch (RpcException e) when (wasRejected || (!wasAccepted && ProtocolMap.IsDenial(e.Status)))
        {
            End(e.Status.Detail, ProtocolMap.FromRejection(e.Status));
        }
        catch (Exception e)
        {
            End(MessageOf(e));
        }
    }

    private async Task<bool> HasHeaderAsync(string name) =>
        (await _call.ResponseHeadersAsync.ConfigureAwait(false)).Get(name) is not null;

    // Fails all outstanding requests. A write that was sent may have been executed, unless the call was rejected unread.
    private void End(string reason, ErrorReply? rejection = null)
    {
        // Nothing can be sent after this point, so unsent requests were definitely not executed.
        _call.Dispose();
        PendingRpc[] remaining;
        lock (_gate)
        {
            _closedError ??= rejection ?? new(ServerErrorKind.Refused, $"{_server} cannot be reached: {reason}")
            {
                Reason = ReasonCode.Unavailable,
            };
            remaining = [.. _pending.Values];
            _pending.Clear();
        }

        foreach (PendingRpc pending in remaining)
        {
            pending.Completion.TrySetResult(rejection is null && pending is { IsSent: true, IsWrite: true }
                ? new ErrorReply(ServerErrorKind.OutcomeUnknown, $"the connection to {_server} was lost: {reason}")
                : _closedError);
        }
    }

    // gRPC passes on the exceptions of a request stream that the server has reset, until it knows the call's status.
    private static bool IsEndOfCall(Exception e) => e is RpcException { Status: var status }
        ? status.StatusCode is StatusCode.Cancelled || ProtocolMap.IsDenial(status)
        : e is IOException or ObjectDisposedException or OperationCanceledException;

    private static string MessageOf(Exception e) =>
        e is RpcException { Status: { } status } ? status.DebugException?.GetBaseException().Message ?? status.Detail : e.Message;

    private sealed class PendingRpc(Request message, bool isWrite)
    {
        public Request Message { get; } = message;

        public bool IsWrite { get; } = isWrite;

        // Written before the first byte is sent.
        public volatile bool IsSent;

        public TaskCompletionSource<ServerReply> Completion { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
