using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Hosting;
using RaftSim.Grpc.Protocol;
using RaftSim.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Grpc;

/// <summary>Handles the calls that <see cref="CallGuard"/> has admitted.</summary>
/// <param name="server">The server to query.</param>
/// <param name="guard">Determines the client's permissions.</param>
/// <param name="host">Reports when the web server stops.</param>
internal sealed class StateMachineService(IOperator server, CallGuard guard, IHostApplicationLifetime host)
{
    public Task<ApplyReply> ApplyAsync(ApplyRequest request, ServerCallContext context) =>
        HandleAsync(ProtocolMap.FromMessage(request), static (CommandReply reply) => ProtocolMap.ToMessage(reply), context);

    public Task<ApplyReply> ApplyWithKeyAsync(ApplyWithKeyRequest request, ServerCallContext context) =>
        HandleAsync(ProtocolMap.FromMessage(request), static (CommandReply reply) => ProtocolMap.ToMessage(reply), context);

    public Task<Protocol.QueryReply> QueryAsync(Protocol.QueryRequest request, ServerCallContext context) =>
        HandleAsync(ProtocolMap.FromMessage(request), static (Server.QueryReply reply) => ProtocolMap.ToMessage(reply), context);

    public Task<Protocol.WatchReply> WatchAsync(Protocol.WatchRequest request, ServerCallContext context) =>
        WaitAsync(
            new Server.WatchRequest(new(request.After)) { NeedsLeader = true },
            reply => WaitMap.ToMessage(reply, request.MaxReplyBytes),
            context);

    public Task<WaitForIndexReply> WaitForIndexAsync(Protocol.WaitForIndexRequest request, ServerCallContext context) =>
        WaitAsync(
            new Server.WaitForIndexRequest(new(request.Index)),
            static reply => new WaitForIndexReply { Applied = reply.Through.Value },
            context);

    public Task<OpenSessionReply> OpenAsync(Protocol.OpenSessionRequest request, ServerCallContext context) =>
        HandleAsync(ProtocolMap.FromMessage(request), static (SessionReply reply) => ProtocolMap.ToMessage(reply), context);

    public Task<KeepSessionReply> KeepAsync(Protocol.KeepSessionRequest request, ServerCallContext context) =>
        HandleAsync(ProtocolMap.FromMessage(request), static (DoneReply _) => new KeepSessionReply(), context);

    public Task<CloseSessionReply> CloseAsync(Protocol.CloseSessionRequest request, ServerCallContext context) =>
        HandleAsync(ProtocolMap.FromMessage(request), static (DoneReply _) => new CloseSessionReply(), context);

    public async Task PipelineAsync(
        IAsyncStreamReader<byte[]> batches, IServerStreamWriter<ReplyBatch> replies, ServerCallContext context)
    {
        // The client waits for the headers, so that it knows whether its first requests can have been received.
        await context.WriteResponseHeadersAsync(new() { { CallGuard.AcceptedHeader, "1" } }).ConfigureAwait(false);

        // gRPC's own flush sends nothing if middleware, such as that for compression, has wrapped the response.
        await context.GetHttpContext().Response.Body.FlushAsync(context.CancellationToken).ConfigureAwait(false);
        using CancellationTokenSource lifetime = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        using CancellationTokenSource readCancel =
            CancellationTokenSource.CreateLinkedTokenSource(lifetime.Token, host.ApplicationStopping);
        CallMemory memory = context.GetHttpContext().Features.GetRequiredFeature<CallBody>().Memory;
        PipelineCall call = new(server, replies, memory, lifetime);
        try
        {
            RpcException? rejection =
                await ReadBatchesAsync(batches, call, context.GetHttpContext(), readCancel.Token).ConfigureAwait(false);
            await call.WhenDrainedAsync().ConfigureAwait(false);
            context.Status = rejection?.Status ?? Status.DefaultSuccess;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The client has disconnected, so no response can be sent.
            await lifetime.CancelAsync().ConfigureAwait(false);
            await call.WhenDrainedAsync().ConfigureAwait(false);
        }
    }

    // Returns why a batch was rejected. The requests before it still get their replies.
    private async Task<RpcException?> ReadBatchesAsync(
        IAsyncStreamReader<byte[]> batches, PipelineCall call, HttpContext http, CancellationToken readCancel)
    {
        CallBody body = http.Features.GetRequiredFeature<CallBody>();
        try
        {
            while (await HasNextAsync(batches, readCancel).ConfigureAwait(false))
            {
                body.AdjustToActualSize(batches.Current.Length);

                // Tokens expire, so permissions are re-evaluated for each batch.
                guard.LogDenial(http, await call.StartBatchAsync(batches.Current, CheckTokenAsync).ConfigureAwait(false));
                body.Release();
            }

            return null;
        }
        catch (RpcException e)
        {
            return e;
        }
        catch (InvalidProtocolBufferException e)
        {
            return ProtocolMap.ToException(e);
        }

        ValueTask<AclPermissions> CheckTokenAsync(AclPermissions required) => guard.GetPermissionsAsync(http, server, required);
    }

    // An open call must not keep the web server from stopping.
    private static async Task<bool> HasNextAsync(IAsyncStreamReader<byte[]> batches, CancellationToken readCancel)
    {
        try
        {
            return await batches.MoveNext(readCancel).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    // A blocking query must not keep the web server from stopping either.
    private async Task<TMessage> WaitAsync<TMessage>(
        WaitRequest request, Func<Server.WatchReply, TMessage> toMessage, ServerCallContext context)
        where TMessage : IMessage
    {
        using CancellationTokenSource lifetime =
            CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, host.ApplicationStopping);
        try
        {
            return await HandleAsync(request, toMessage, context, lifetime.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (host.ApplicationStopping.IsCancellationRequested)
        {
            throw new RpcException(new(StatusCode.Unavailable, "the server is shutting down"));
        }
    }

    private async Task<TMessage> HandleAsync<TReply, TMessage>(
        ServerRequest request, Func<TReply, TMessage> toMessage, ServerCallContext context, CancellationToken? lifetime = null)
        where TReply : ServerReply
        where TMessage : IMessage
    {
        CallBody body = context.GetHttpContext().Features.GetRequiredFeature<CallBody>();
        body.AdjustToActualSize(request switch
        {
            ProposeRequest command => command.Payload.Length + (command.Key?.Value.Length ?? 0),
            Server.QueryRequest query => query.Query.Length,
            _ => 0,
        });
        TMessage message = await server.RequestAsync(request, lifetime ?? context.CancellationToken).ConfigureAwait(false) switch
        {
            TReply reply => toMessage(reply),
            ErrorReply error => throw ProtocolMap.ToException(error),
            ServerReply other =>
                throw new InvariantException($"{request.GetType().Name} has an unexpected reply type: {other.GetType().Name}"),
        };
        int bytes = message.CalculateSize();
        return body.TryReserveReply(bytes)
            ? message
            : throw ProtocolMap.ToException(CallMemory.OverBudget(bytes, request.IsWrite));
    }
}
