using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Passes requests on to a server, and lets a test see or replace each reply.</summary>
internal sealed class WatchedServer(IOperator server, Func<ServerRequest, ServerReply, ServerReply> replied) : IOperator
{
    public string Name => server.Name;

    public string Region => server.Region;

    public async Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default) =>
        replied(request, await server.RequestAsync(request, cancellationToken));
}
