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
    public static TokenPage Of(IEnumerable<Stored<StoredToken>> all, GoQuery query)
    {
        string prefix = query.First("prefix") ?? "";
        int direction = query.First("reverse") is "true" ? -1 : 1;
        Comparer<Cursor> order = Comparer<Cursor>.Create((one, other) => direction * Compare(one, other));
        Cursor? first = query.NonEmpty("next_token") is { } next ? Parse(next) : null;
        List<Stored<StoredToken>> rest =
        [
            .. all.Where(token => token.Name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))
                .Where(token => first is null || order.Compare(CursorOf(token), first.Value) >= 0)
                .OrderBy(CursorOf, order),
        ];
        int size = int.Parse(query.NonEmpty("per_page") ?? "0", CultureInfo.InvariantCulture);
        bool isLastPage = size <= 0 || size >= rest.Count;
        return isLastPage ? new(rest, null) : new(rest[..size], NextTokenOf(rest[size]));

        static int Compare(Cursor one, Cursor other) =>
            one.Index != other.Index ? one.Index.CompareTo(other.Index) : string.CompareOrdinal(one.Id, other.Id);

        string NextTokenOf(Stored<StoredToken> token) =>
            prefix.Length > 0 ? token.Name : $"{token.CreateIndex.Value}.{token.Name}";

        Cursor CursorOf(Stored<StoredToken> token) => new(prefix.Length > 0 ? 0 : token.CreateIndex.Value, token.Name);

        // A malformed cursor sorts after all tokens.
        Cursor Parse(string text) => text.Split('.', 2) switch
        {
            _ when prefix.Length > 0 => new(0, text),
            [var index, .. var id] when Strconv.TryParseUint64(index, out ulong number, out _) => new(number, string.Concat(id)),
            _ => new(ulong.MaxValue, ""),
        };
    }

    private readonly record struct Cursor(ulong Index, string Id);
}
