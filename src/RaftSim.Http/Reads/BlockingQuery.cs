using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Http.Access;
using RaftSim.Http.Go;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>The parameters and headers of blocking queries. Source: Nomad HTTP API, "Blocking Queries".</summary>
internal static class BlockingQuery
{
    private static readonly TimeSpan _waitMax = TimeSpan.FromMinutes(5);

    /// <summary>Returns the client's last seen index, or 0, and how long to wait for a higher one.</summary>
    public static (ulong After, TimeSpan Wait) ParseWait(GoQuery query)
    {
        ulong after = query.First("index") is { } index && Strconv.TryParseUint64(index, out ulong seen, out _) ? seen : 0;
        Duration wait = query.First("wait") is { } text && Duration.TryParse(text, out Duration parsed, out _) ? parsed : default;
        bool isInRange = wait > Duration.Zero && wait.ToTimeSpan() < _waitMax;
        return (after, isInRange ? wait.ToTimeSpan() : _waitMax);
    }

    /// <summary>Lets a request begin to wait. Returns the response if too many others wait; otherwise null.</summary>
    public static ApiResult? Admit(HttpContext context, ClientIdentity client)
    {
        context.DisableRequestTimeout();
        return ConnectionLimiter.AdmitBlockingQuery(context, client);
    }

    /// <summary>Creates a token source that is cancelled when the client disconnects or the application stops.</summary>
    public static CancellationTokenSource LinkCancellation(HttpContext context) =>
        CancellationTokenSource.CreateLinkedTokenSource(
        context.RequestAborted, context.RequestServices.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default);

    /// <summary>Sets the header with the index of the response's last change.</summary>
    public static void SetIndex(ApiRequest request, LogIndex index) =>
        request.Context.Response.Headers["X-Nomad-Index"] = index.Value.ToString(CultureInfo.InvariantCulture);

    /// <summary>Sets the headers that indicate how stale the response may be.</summary>
    public static async Task SetLeaderAsync(ApiRequest request, bool isStale)
    {
        bool mayLag = isStale && request.Server is not ServerHost { Status.Role: RaftRole.Leader };
        ServerReply? reply = mayLag
            ? await request.Server.RequestAsync(new GetAgentRequest(), request.Context.RequestAborted).ConfigureAwait(false)
            : null;
        AgentReply? agent = reply as AgentReply;
        IHeaderDictionary headers = request.Context.Response.Headers;
        headers["X-Nomad-KnownLeader"] = agent is { Status.Leader.IsNone: true } ? "false" : "true";
        headers["X-Nomad-LastContact"] = ((agent?.LeaderContact?.Nanos ?? 0) / 1_000_000).ToString(CultureInfo.InvariantCulture);
    }
}
