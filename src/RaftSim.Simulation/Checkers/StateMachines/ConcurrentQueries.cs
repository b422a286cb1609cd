using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>Checks that a query that runs beside later commands reflects the state at its start.</summary>
internal sealed class ConcurrentQueries : IBuiltInChecker
{
    /// <inheritdoc/>
    public string Name => ResultDeterminism.Name;

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) => listeners.QueryFinished += Check;

    private void Check(SimServer server, ConcurrentQuery query, QueryResult result)
    {
        if (!ResultDeterminism.Same(result, query.Expected))
        {
            throw new ViolationException(
                Name, $"server {server.Number} began the query {ByteFormatter.Of(query.Query.Span)} after index "
                + $"{query.StartIndex}, where the result is {ResultDeterminism.Format(query.Expected)}, but finished it after "
                + $"index {server.Apply!.LastApplied} with {ResultDeterminism.Format(result)}; the function that BeginQuery "
                + "returns must not see later changes");
        }
    }
}
