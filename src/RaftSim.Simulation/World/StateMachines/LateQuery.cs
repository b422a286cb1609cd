using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>A query that runs concurrently with commands. The simulator finishes it after later commands and restores.</summary>
/// <param name="Number">Identifies the query in its server.</param>
/// <param name="Query">The query.</param>
/// <param name="Place">The last entry that was applied when it began.</param>
/// <param name="Expected">The result of the same query, evaluated immediately.</param>
/// <param name="Rest">Computes the result.</param>
internal sealed record LateQuery(
    ulong Number, ReadOnlyMemory<byte> Query, LogIndex Place, QueryResult Expected, Func<QueryResult> Rest)
{
    /// <summary>The average time that such a query takes: long enough for a few commands.</summary>
    public static Duration Mean => Duration.Milliseconds(150);

    /// <summary>Computes the result, and checks that it reflects the state at the start of the query.</summary>
    public ServerInput Finish(int server, LogIndex applied)
    {
        QueryResult answer = Rest();
        return SameAnswers.Same(answer, Expected)
            ? ServerInput.Queried(Number, answer)
            : throw new ViolationException(SameAnswers.Name, $"server {server} began the query {Readable.Of(Query.Span)} after "
                + $"index {Place}, where the result is {SameAnswers.Text(Expected)}, but finished it after index {applied} with "
                + $"{SameAnswers.Text(answer)}; the function that BeginQuery returns must not see later changes");
    }
}
