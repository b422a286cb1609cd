using System.Globalization;
using System.Runtime.CompilerServices;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftSim.Http;
using RaftSim.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Grpc;

/// <summary>
/// Admits or refuses a call by its headers, before gRPC reads a message. It applies the access control of the operator API:
/// queries need <c>operator:read</c>, everything else <c>operator:write</c>. With
/// <see cref="IStateMachine.HasOwnAccessRules"/>, every call needs a management token.
/// </summary>
/// <param name="options">The settings of the operator API.</param>
/// <param name="memory">Limits the memory of all calls.</param>
/// <param name="time">The clock by which tokens expire.</param>
internal sealed class CallGuard(IOptions<OperatorApiOptions> options, CallMemory memory, TimeProvider? time = null)
{
    /// <summary>The header of a call that was refused before any of its messages was read.</summary>
    public const string UnreadHeader = "raftsim-unread";

    private readonly AccessControl _access = new(options.Value.Checked().Access, time ?? TimeProvider.System);
    private readonly TimeSpan _pauseMax =
        options.Value.Limits.RequestTimeout.ToTimeSpan();

    // The shares of client tokens. A token's entry goes with the token.
    private readonly ConditionalWeakTable<StoredToken, CallMemory> _shares = [];

    // A server that is known to have a state machine without rules of its own.
    private volatile IOperator? _unruled;

    /// <summary>Returns the rights that a call's sender has here.</summary>
    public async ValueTask<AccessRights> RightsOfAsync(
        HttpContext context, IOperator server, AccessRights needed = AccessRights.OperatorRead)
    {
        AccessRights rights = await _access.RightsOfAsync(context, server, needed).ConfigureAwait(false);
        if (rights.HasFlag(AccessRights.Management) || !rights.HasFlag(needed) || ReferenceEquals(_unruled, server))
        {
            return rights;
        }

        ServerReply agent = await server.RequestAsync(new GetAgentRequest(), context.RequestAborted).ConfigureAwait(false);
        if (agent is AgentReply { Setup: null or { HasOwnAccessRules: false } })
        {
            _unruled = server;
            return rights;
        }

        return agent is AgentReply ? AccessRights.Valid : AccessRights.NotKnown;
    }

    /// <summary>Returns the reply to a request that its sender may not make; <see langword="null"/> if it may continue.</summary>
    public static ErrorReply? Denial(ServerRequest request, AccessRights rights) =>
        AccessControl.Denial(rights, request.IsWrite ? AccessRights.OperatorWrite : AccessRights.OperatorRead);

    /// <summary>Logs a denial that is because of the token.</summary>
    public void LogDenial(HttpContext context, ErrorReply? denial)
    {
        if (denial?.Reason == ReasonCode.NotPermitted)
        {
            _access.LogDenial(context);
        }
    }

    /// <summary>Passes a call on to gRPC, if there is room for it and its sender has the right.</summary>
    public async Task ServeAsync(HttpContext context, AccessRights needed, RequestDelegate grpc)
    {
        IHeaderDictionary headers = context.Request.Headers;
        long bytes = CallMemory.CallBytes
            + headers.Sum(static header => sizeof(char) * (header.Key.Length + header.Value.Sum(static value => value!.Length)));
        CallMemory? holder = null;
        try
        {
            IOperator server = context.RequestServices.GetRequiredService<IOperator>();
            AccessRights rights = await RightsOfAsync(context, server, needed).ConfigureAwait(false);
            CallMemory share = rights.HasFlag(AccessRights.Management) ? memory : ShareOf(context, server);
            if ((AccessControl.Denial(rights, needed) ?? (share.Calls.TryTake(bytes) ? null : CallMemory.Full)) is { } refusal)
            {
                LogDenial(context, refusal);
                Refuse(context.Response, refusal);
                return;
            }

            holder = share;
            bool isCompressed = headers["grpc-encoding"].ToString() is not ("" or "identity");
            using CallBody body = new(context.Request.BodyReader, share, isCompressed, _pauseMax);
            context.Features.Set<IRequestBodyPipeFeature>(body);
            context.Features.Set(body);
            await grpc(context).ConfigureAwait(false);
            if (body.ReplyBytes > 0)
            {
                // Otherwise the web server would hold the reply after the end of the call.
                await context.Response.BodyWriter.FlushAsync(context.RequestAborted).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The caller has disconnected, so there is no one to reply to.
        }
        finally
        {
            holder?.Calls.Return(bytes);
        }
    }

    private CallMemory ShareOf(HttpContext context, IOperator server) =>
        _access.Identify(context, _access.CopyOf(server).Latest.Known).Token is { What: var token }
            ? _shares.GetValue(token, _ => memory.Share())
            : memory;

    // A reply that consists of its status. Source: "gRPC over HTTP2", Trailers-Only.
    private static void Refuse(HttpResponse response, ErrorReply error)
    {
        Status status = ProtocolMap.ToException(error).Status;
        response.ContentType = "application/grpc";
        response.Headers.GrpcStatus = ((int)status.StatusCode).ToString(CultureInfo.InvariantCulture);
        response.Headers.GrpcMessage = status.Detail;
        response.Headers[UnreadHeader] = "1";
    }
}
