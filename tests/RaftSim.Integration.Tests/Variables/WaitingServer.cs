using System.Threading.Channels;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>Counts the queries to a server, and reports when a caller begins to wait for events.</summary>
internal sealed class WaitingServer(IOperator server) : IOperator
{
    private readonly Channel<bool> _waits = Channel.CreateUnbounded<bool>();
    private int _queries;

    public string Name => server.Name;

    public string Region => server.Region;

    public int Queries => Volatile.Read(ref _queries);

    public Task QueriesWaitFor { get; init; } = Task.CompletedTask;

    public Task NextWaitAsync() => _waits.Reader.ReadAsync().AsTask().DefaultTimeout();

    public async Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default)
    {
        Interlocked.Add(ref _queries, request is QueryRequest ? 1 : 0);
        if (request is WatchRequest)
        {
            _waits.Writer.TryWrite(true);
        }

        await (request is QueryRequest ? QueriesWaitFor : Task.CompletedTask);
        return await server.RequestAsync(request, cancellationToken);
    }
}
