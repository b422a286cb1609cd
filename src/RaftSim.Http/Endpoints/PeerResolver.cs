using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>Resolves a server name given in the <c>id</c> or <c>address</c> parameter.</summary>
internal static class PeerResolver
{
    /// <summary>Returns the labels (id, name, address) that can identify the servers of a configuration.</summary>
    public static IEnumerable<ServerLabel> LabelsOf(IEnumerable<RaftConfigurationServer> servers, string region) =>
        servers.Select(server => new ServerLabel(server.Id.Value, server.Node, server.Address.ToString(), region));

    /// <summary>Serves a request about one server of the Raft configuration.</summary>
    /// <param name="request">The request.</param>
    /// <param name="isRemoval">Whether it removes the server.</param>
    /// <param name="withId">Serves it with the id of the server that was found.</param>
    /// <param name="fallback">Serves it as Nomad does, if it has a UUID or an address, or names no server.</param>
    public static async Task<ApiResult> ServeAsync(
        ApiRequest request, bool isRemoval, Func<string, Task<ApiResult>> withId, Func<ApiRequest, Task<ApiResult>> fallback)
    {
        string[] values = [.. request.Query.All("id"), .. request.Query.All("address")];
        string text = values.Length == 1 ? values[0] : "";
        bool isName = text.Length > 0 && !Guid.TryParseExact(text, "D", out _) && !text.Contains(':', StringComparison.Ordinal);
        if (!isName || ApiPipeline.Rejection(request) is not null)
        {
            return await fallback(request).ConfigureAwait(false);
        }

        // A stale read of the local configuration, so that a request does not wait twice when there is no leader.
        ServerReply reply = await request.Server
            .RequestAsync(new GetRaftConfigurationRequest(true), request.Context.RequestAborted).ConfigureAwait(false);
        ServerSelector selector = new(
            text, LabelsOf((reply as RaftConfigurationReply)?.Servers ?? [], request.Server.Region), isRemoval);
        return await (selector switch
        {
            { Server: { } server } => withId(server.Id),
            { IsUnknown: true } => fallback(request),
            _ => ApiPipeline.BadRequest(selector.Error),
        }).ConfigureAwait(false);
    }
}
