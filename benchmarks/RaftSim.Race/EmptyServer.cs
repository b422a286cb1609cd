using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Race;

/// <summary>A no-op server that responds immediately. Behind a gRPC port, it measures the RPC overhead alone.</summary>
internal sealed class EmptyServer : IOperator
{
    private readonly Task<ServerReply> _reply = Task.FromResult<ServerReply>(new CommandReply(new(1), default));
    private readonly Task<ServerReply> _value = Task.FromResult<ServerReply>(new QueryReply(new(1), WriteRace.Value));

    public string Name => "empty";

    public string Region => "global";

    public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default) =>
        request is QueryRequest ? _value : _reply;
}
