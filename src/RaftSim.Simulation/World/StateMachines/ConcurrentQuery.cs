using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>A query that runs concurrently with commands. The simulator finishes it after later commands and restores.</summary>
/// <param name="Number">Identifies the query in its server.</param>
/// <param name="Query">The query.</param>
/// <param name="StartIndex">The last entry that was applied when it began.</param>
/// <param name="Expected">The result of the same query, evaluated immediately.</param>
/// <param name="Continuation">Computes the result.</param>
internal sealed record ConcurrentQuery(
    ulong Number, ReadOnlyMemory<byte> Query, LogIndex StartIndex, QueryResult Expected, Func<QueryResult> Continuation)
{
    /// <summary>The average time that such a query takes: long enough for a few commands.</summary>
    public static Duration MeanDuration => Duration.Milliseconds(150);
}
