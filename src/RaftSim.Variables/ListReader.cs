using RaftSim.Http;

namespace RaftSim.Variables;

/// <summary>Reads the chunks of a list for one request.</summary>
/// <param name="call">The request.</param>
/// <param name="rules">The client's simplified rules; <see langword="null"/> to show every path.</param>
internal sealed class ListReader(ApiCall call, ListRule[]? rules)
{
    /// <summary>The most variables in a chunk.</summary>
    public const int ChunkMax = 1_000;

    // This many of the longest rules fit into a query. More are applied here, to chunks of all variables.
    private const int QueryRulesMax = 2_000;

    private readonly ListFilter? _filter = rules is { Length: > QueryRulesMax } ? new(rules) : null;

    /// <summary>Whether a query can carry the rules.</summary>
    public bool SendsRules => _filter is null;

    /// <summary>Returns the visible variables that a query without rules selects.</summary>
    public Task<FoundVariables> ReadAsync(ListVariables query) =>
        _filter is null ? QueryAsync(query with { Rules = rules }) : FilterAsync(query, _filter);

    private async Task<FoundVariables> FilterAsync(ListVariables query, ListFilter filter)
    {
        List<Variable> visible = [];
        ulong? firstIndex = null;
        int toSkip = query.Skip;
        string from = query.From;
        while (true)
        {
            FoundVariables chunk = await QueryAsync(new(query.Prefix, from, ChunkMax)).ConfigureAwait(false);
            firstIndex ??= chunk.Index;
            Variable[] shown = [.. chunk.Variables.Where(variable => filter.IsVisible(variable.Path, out _))];
            visible.AddRange(shown.Skip(toSkip).Take(query.Limit - visible.Count));
            toSkip = Math.Max(toSkip - shown.Length, 0);
            if (visible.Count == query.Limit || chunk.Variables.Count < ChunkMax)
            {
                return new(visible, firstIndex.Value);
            }

            string last = chunk.Variables[^1].Path;
            filter.IsVisible(last, out string? hiddenPrefix);
            from = hiddenPrefix is null ? last + char.MinValue : hiddenPrefix + char.MaxValue;
        }
    }

    private async Task<FoundVariables> QueryAsync(ListVariables query) => VariableJson.Serializer.Read<FoundVariables>(
        await call.QueryAsync(VariableJson.ToBytes<VariableQuery>(query)).ConfigureAwait(false));
}
