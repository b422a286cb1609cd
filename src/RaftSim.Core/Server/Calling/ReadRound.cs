namespace RaftSim.Server;

/// <summary>One request that several callers share: see <see cref="ReadRounds{TServer, TRound}"/>.</summary>
/// <typeparam name="TServer">The type of the servers.</typeparam>
internal abstract class ReadRound<TServer>(TServer server)
{
    /// <summary>The server that is asked.</summary>
    public TServer Server { get; } = server;

    /// <summary>The number of callers that wait for the reply.</summary>
    public int Callers { get; set; }
}
