namespace RaftSim.Server;

/// <summary>One request that several clients share: see <see cref="ReadRounds{TServer, TRound}"/>.</summary>
/// <typeparam name="TServer">The type of the servers.</typeparam>
internal abstract class ReadRound<TServer>(TServer server)
{
    /// <summary>The server that the request is sent to.</summary>
    public TServer Server { get; } = server;

    /// <summary>The number of clients that wait for the reply.</summary>
    public int Waiters { get; set; }
}
