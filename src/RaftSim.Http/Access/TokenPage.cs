using System.Globalization;
using RaftSim.Http.Go;

namespace RaftSim.Http.Access;

/// <summary>One page of the token list. Source: Nomad HTTP API, "List Tokens".</summary>
/// <param name="Tokens">The tokens.</param>
/// <param name="Next">The <c>next_token</c> of the next page; <see langword="null"/> on the last page.</param>
internal sealed record TokenPage(IReadOnlyList<Stored<StoredToken>> Tokens, string? Next)
{
    /// <summary>
    /// Paginates by <c>prefix</c>, <c>reverse</c>, <c>next_token</c> and a valid <c>per_page</c>. Tokens are in creation order,
    /// or in accessor order if there is a prefix.
    /// </summary>
    public static TokenPage Of(AccessState state, GoQuery query)
    {
        string? prefix = query.NonEmpty("prefix");
        string? from = query.NonEmpty("next_token");
        bool isReversed = query.First("reverse") is "true";
        int size = int.Parse(query.NonEmpty("per_page") ?? "0", CultureInfo.InvariantCulture);
        IEnumerable<string> accessors =
            prefix is null ? ByCreation(state, from, isReversed) : ByAccessor(state, prefix, from, isReversed);
        List<Stored<StoredToken>> tokens =
            [.. accessors.TakeWhile((_, position) => size <= 0 || position <= size).Select(accessor => state.Tokens[accessor])];
        if (size <= 0 || tokens.Count <= size)
        {
            return new(tokens, null);
        }

        Stored<StoredToken> next = tokens[size];
        return new(tokens[..size], prefix is null ? $"{next.CreateIndex.Value}.{next.Name}" : next.Name);
    }

    private static IEnumerable<string> ByCreation(AccessState state, string? from, bool isReversed)
    {
        (ulong Index, string Accessor) start = (0, "");
        (ulong Index, string Accessor) end = (ulong.MaxValue, "");

        // A malformed cursor sorts after all tokens.
        (ulong Index, string Accessor) cursor = from?.Split('.', 2) switch
        {
            null => isReversed ? end : start,
            [var index, .. var id] when Strconv.TryParseUint64(index, out ulong number, out _) => (number, string.Concat(id)),
            _ => end,
        };
        return state.CreationOrder.Between(isReversed ? start : cursor, isReversed ? cursor : end, isReversed)
            .Select(static token => token.Accessor);
    }

    // Accessors are UUIDs in lower case, and a prefix may have either case.
    private static IEnumerable<string> ByAccessor(AccessState state, string prefix, string? from, bool isReversed)
    {
        string low = prefix.ToLowerInvariant();
        string high = low + char.MaxValue;
        return state.Accessors.Between(
            from is not null && !isReversed && string.CompareOrdinal(from, low) > 0 ? from : low,
            from is not null && isReversed && string.CompareOrdinal(from, high) < 0 ? from : high,
            isReversed);
    }
}
