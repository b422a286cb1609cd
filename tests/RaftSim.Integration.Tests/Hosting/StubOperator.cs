using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>A server whose replies come from a function.</summary>
internal sealed class StubOperator(Func<ServerRequest, CancellationToken, Task<ServerReply>> reply) : IOperator
{
    public string Name => "stub";

    public string Region => "global";

    public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default) =>
        reply(request, cancellationToken);
}
