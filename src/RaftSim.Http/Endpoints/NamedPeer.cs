using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>Resolves a server name given in the <c>id</c> or <c>address</c> parameter.</summary>
internal static class NamedPeer
{
    /// <summary>Returns the labels (id, name, address) that can identify the servers of a configuration.</summary>
    public static IEnumerable<ServerLabel> LabelsOf(IEnumerable<RaftConfigurationServer> servers, string region) =>
        servers.Select(server => new ServerLabel(server.Id.Value, server.Node, server.Address.ToString(), region));

    /// <summary>Serves a request about one server of the Raft configuration.</summary>
    /// <param name="request">The request.</param>
    /// <param name="toRemove">Whether it removes the server.</param>
    /// <param name="withId">Serves it with the id of the server that was found.</param>
    /// <param name="asGiven">Serves it as Nomad does, if it has a UUID or an address, or names no server.</param>
    public static async Task<Answer> ServeAsync(
        ApiRequest request, bool toRemove, Func<string, Task<Answer>> withId, Func<ApiRequest, Task<Answer>> asGiven)
    {
        string[] given = [.. request.Query.All("id"), .. request.Query.All("address")];
        if (given is not [{ Length: > 0 } text] || Guid.TryParseExact(text, "D", out _)
            || text.Contains(':', StringComparison.Ordinal) || ApiCalls.Refusal(request) is not null)
        {
            return await asGiven(request).ConfigureAwait(false);
        }

        // A stale read of the local configuration, so that a request does not wait twice when there is no leader.
        ServerReply reply = await request.Server
            .RequestAsync(new GetRaftConfigurationRequest(true), request.Context.RequestAborted).ConfigureAwait(false);
        ServerChoice choice = new(
            text, LabelsOf((reply as RaftConfigurationReply)?.Servers ?? [], request.Server.Region), toRemove);
        return await (choice switch
        {
            { Server: { } server } => withId(server.Id),
            { IsUnknown: true } => asGiven(request),
            _ => ApiCalls.BadRequest(choice.Problem),
        }).ConfigureAwait(false);
    }
}
