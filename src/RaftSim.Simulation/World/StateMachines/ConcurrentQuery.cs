using RaftSim.Server;
using RaftSim.Simulation.Checkers;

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

    /// <summary>Computes the result, and checks that it reflects the state at the start of the query.</summary>
    public ServerInput Finish(int server, LogIndex applied)
    {
        QueryResult result = Continuation();
        return ResultDeterminism.Same(result, Expected)
            ? ServerInput.Queried(Number, result)
            : throw new ViolationException(
                ResultDeterminism.Name, $"server {server} began the query {ByteFormatter.Of(Query.Span)} after "
                + $"index {StartIndex}, where the result is {ResultDeterminism.Format(Expected)}, but finished it after index "
                + $"{applied} with "
                + $"{ResultDeterminism.Format(result)}; the function that BeginQuery returns must not see later changes");
    }
}
