using RaftSim.Runtime;

namespace RaftSim.Testing;

/// <summary>What the client code of a fault test may use. Each client has its own, and runs one operation at a time.</summary>
public sealed class FaultClient
{
    private ClientSession? _session;

    internal FaultClient(int number, RaftClient raft, TimeProvider time)
    {
        Number = number;
        Raft = raft;
        Time = time;
    }

    /// <summary>The number of the client, unique in its run.</summary>
    public int Number { get; }

    /// <summary>Sends requests through the operation's server, and after an error through the next one.</summary>
    public RaftClient Raft { get; }

    /// <summary>The clock for all delays and timeouts. On the simulator it is virtual.</summary>
    public TimeProvider Time { get; }

    /// <summary>Whatever the code wants to keep between the operations of this client, such as a lock that it holds.</summary>
    public object? State { get; set; }

    /// <summary>Returns this client's session, which the first call opens.</summary>
    /// <exception cref="RaftRequestException">No session could be opened.</exception>
    public async Task<ClientSession> GetSessionAsync() => _session ??= await Raft.OpenSessionAsync().ConfigureAwait(false);
}
