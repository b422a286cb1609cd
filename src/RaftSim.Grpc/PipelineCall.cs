using System.Threading.Channels;
using Google.Protobuf;
using Grpc.Core;
using RaftSim.Grpc.Protocol;
using RaftSim.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Grpc;

/// <summary>The requests and replies of one <c>Pipeline</c> call.</summary>
internal sealed class PipelineCall
{
    /// <summary>The maximum number of requests in flight. Further ones stay unread until replies have been sent.</summary>
    public const int RequestsMax = 1_024;

    // A larger result could not be sent between servers either.
    private const int ReplyBytesMax = Limits.MessageBytesMax;

    // The reservation per in-flight request in addition to its own bytes. It also covers a reply of up to this size.
    private const int OverheadBytes = 1 << 10;

    // The most that one call may reserve from the request budget.
    private const int RequestBytesMax = 16 << 20;

    private static readonly MessageParser<RequestBatch> _parser = RequestBatch.Parser.WithDiscardUnknownFields(true);

    private readonly IOperator _server;
    private readonly CallMemory _memory;
    private readonly CancellationTokenSource _lifetime;
    private readonly CancellationToken _cancellation;
    private readonly BatchWriter<QueuedReply> _replies;

    // Signaled when requests complete.
    private readonly Channel<bool> _progress = Channel.CreateBounded<bool>(1);
    private int _inFlight;
    private int _inFlightBytes;
    private ErrorReply? _denial;

    /// <summary>Creates a call with no requests in flight.</summary>
    /// <param name="server">The server to query.</param>
    /// <param name="writer">Sends replies to the client.</param>
    /// <param name="memory">Limits the memory of all calls.</param>
    /// <param name="lifetime">
    /// Cancelled when the call ends. This class also cancels it when replies can no longer be sent.
    /// </param>
    public PipelineCall(
        IOperator server, IServerStreamWriter<ReplyBatch> writer, CallMemory memory, CancellationTokenSource lifetime)
    {
        _server = server;
        _memory = memory;
        _lifetime = lifetime;
        _cancellation = lifetime.Token;
        _replies = new(replies => WriteAsync(writer, replies));
    }

    /// <summary>
    /// Parses and starts the requests of a <see cref="RequestBatch"/>, in order, as the budget allows. Completes when the next
    /// batch may be read, with the reply to a request that was denied, if any.
    /// </summary>
    /// <param name="batch">The encoded batch.</param>
    /// <param name="checkToken">Returns the client's permissions: once for the reads, and once for the writes.</param>
    public async Task<ErrorReply?> StartBatchAsync(byte[] batch, Func<AclPermissions, ValueTask<AclPermissions>> checkToken)
    {
        _denial = null;
        AclPermissions? forReads = null, forWrites = null;
        using CodedInputStream input = new(batch);
        int start = 0;
        while (input.ReadTag() != 0)
        {
            // Each field is parsed as a separate batch: it has one request, or none if the field is unknown.
            input.SkipLastField();
            int bytes = (int)input.Position - start;
            if (_parser.ParseFrom(batch.AsSpan(start, bytes)).Requests is [Request request])
            {
                AclPermissions granted = request.KindCase is Request.KindOneofCase.Query
                    ? forReads ??= await checkToken(AclPermissions.OperatorRead).ConfigureAwait(false)
                    : forWrites ??= await checkToken(AclPermissions.OperatorWrite).ConfigureAwait(false);
                await StartAsync(request, bytes + OverheadBytes, granted).ConfigureAwait(false);
            }

            start += bytes;
        }

        return _denial;
    }

    /// <summary>Completes when every request has finished: its reply was sent, or the call was cancelled.</summary>
    public async Task WhenDrainedAsync()
    {
        while (Volatile.Read(ref _inFlight) > 0)
        {
            await _progress.Reader.ReadAsync(CancellationToken.None).ConfigureAwait(false);
        }

        await _replies.WhenIdleAsync().ConfigureAwait(false);
    }

    private async ValueTask StartAsync(Request request, int bytes, AclPermissions granted)
    {
        _cancellation.ThrowIfCancellationRequested();
        bool isReserved = TryReserve(bytes);
        while (!isReserved && Volatile.Read(ref _inFlight) > 0)
        {
            await _progress.Reader.ReadAsync(_cancellation).ConfigureAwait(false);
            isReserved = TryReserve(bytes);
        }

        isReserved = isReserved || TryReserve(bytes);
        Interlocked.Increment(ref _inFlight);
        _ = HandleAsync(request, granted, isReserved ? bytes : 0);
        if (!isReserved)
        {
            // Other calls have exhausted the budget. This one continues one request at a time, covered by its batch's
            // reservation.
            await WhenDrainedAsync().ConfigureAwait(false);
        }
    }

    private bool TryReserve(int bytes)
    {
        bool fits = Volatile.Read(ref _inFlight) < RequestsMax && Volatile.Read(ref _inFlightBytes) + bytes <= RequestBytesMax
            && _memory.Requests.TryReserve(bytes);
        Interlocked.Add(ref _inFlightBytes, fits ? bytes : 0);
        return fits;
    }

    private async Task HandleAsync(Request message, AclPermissions granted, int requestBytes)
    {
        ServerReply reply;
        try
        {
            if (ProtocolMap.FromMessage(message) is not { } request)
            {
                reply = new ErrorReply(ServerErrorKind.Refused, "this release does not support the request");
            }
            else if (CallGuard.Denial(request, granted) is { } denial)
            {
                _denial = denial;
                reply = denial;
            }
            else
            {
                reply = await _server.RequestAsync(WithTraceParent(request, message), _cancellation).ConfigureAwait(false);
            }
        }
        catch (Exception) when (_cancellation.IsCancellationRequested)
        {
            Finish(1, requestBytes, 0);
            return;
        }
        catch (Exception e)
        {
            reply = new ErrorReply(ServerErrorKind.OutcomeUnknown, e.Message);
        }

        Reply response = ProtocolMap.ToMessage(message, reply);
        int bytes = response.CalculateSize();
        int replyBytes = bytes > OverheadBytes ? bytes : 0;
        if (bytes > ReplyBytesMax || !_memory.Replies.TryReserve(replyBytes))
        {
            bool isWrite = message.KindCase is Request.KindOneofCase.Apply or Request.KindOneofCase.ApplyWithKey;
            ServerErrorKind tooLarge = isWrite ? ServerErrorKind.OutcomeUnknown : ServerErrorKind.Refused;
            ErrorReply error = bytes <= ReplyBytesMax
                ? CallMemory.OverBudget(bytes, isWrite)
                : new(tooLarge, $"a response of {bytes} bytes: at most {ReplyBytesMax} can be sent");
            response = ProtocolMap.ToMessage(message, error);
            bytes = 0;
            replyBytes = 0;
        }

        _replies.Add(new(response, requestBytes, replyBytes), bytes);
    }

    private static ServerRequest WithTraceParent(ServerRequest request, Request message) =>
        message.TraceParent.Length == 0 ? request : request with { TraceParent = message.TraceParent };

    private async Task WriteAsync(IServerStreamWriter<ReplyBatch> writer, IReadOnlyList<QueuedReply> replies)
    {
        try
        {
            await writer.WriteAsync(new() { Replies = { replies.Select(static item => item.Reply) } }, _cancellation)
                .ConfigureAwait(false);
        }
        catch (Exception)
        {
            // The client has disconnected, so no response can be sent.
            await _lifetime.CancelAsync().ConfigureAwait(false);
        }
        finally
        {
            Finish(replies.Count, replies.Sum(static item => item.RequestBytes), replies.Sum(static item => item.ReplyBytes));
        }
    }

    private void Finish(int requests, int requestBytes, int replyBytes)
    {
        _memory.Requests.Release(requestBytes);
        _memory.Replies.Release(replyBytes);
        Interlocked.Add(ref _inFlightBytes, -requestBytes);
        Interlocked.Add(ref _inFlight, -requests);
        _progress.Writer.TryWrite(true);
    }

    // A reply, with the bytes reserved for it and for its request.
    private readonly record struct QueuedReply(Reply Reply, int RequestBytes, int ReplyBytes);
}
