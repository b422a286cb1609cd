using System.Text;
using RaftSim.Runtime;
using RaftSim.Testing;

namespace RaftSim.ServiceBugs;

/// <summary>The client code of the <see cref="Store"/>.</summary>
internal sealed class StoreClient(Bug bug)
{
    private const int AttemptsMax = 5;

    public async Task<string> CallAsync(FaultClient client, string operation)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(operation);
        ReadOnlyMemory<byte> result = operation.Split(' ') switch
        {
            ["get", _] when bug == Bug.StaleRead => await client.Raft.QueryStaleAsync(bytes),
            ["get" or "held" or "count", ..] => await client.Raft.QueryAsync(bytes),
            ["create", var key, var value] when bug == Bug.CheckThenAct => await CreateAsync(client.Raft, key, value),
            ["increment"] when bug == Bug.BlindRetry => await RetryAsync(client, bytes),
            ["increment"] => await (await client.GetSessionAsync()).ApplyAsync(bytes),
            _ => await client.Raft.ApplyAsync(bytes),
        };
        return Encoding.UTF8.GetString(result.Span);
    }

    private static async Task<ReadOnlyMemory<byte>> CreateAsync(RaftClient raft, string key, string value) =>
        (await raft.QueryAsync(Encoding.UTF8.GetBytes($"get {key}"))).IsEmpty
            ? await raft.ApplyAsync(Encoding.UTF8.GetBytes($"put {key} {value}"))
            : "exists"u8.ToArray();

    private static async Task<ReadOnlyMemory<byte>> RetryAsync(FaultClient client, byte[] command)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await client.Raft.ApplyAsync(command);
            }
            catch (RaftRequestException) when (attempt < AttemptsMax)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100), client.Time);
            }
        }
    }
}
