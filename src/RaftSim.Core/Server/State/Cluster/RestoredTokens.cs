namespace RaftSim.Server;

// A restore of the cluster's own archive brings back no token that the cluster has deleted or changed. Invariants:
// 1. Each token that survives has the bytes that it had just before the commit. Its policies return to their saved rules.
// 2. A token that was created after the save goes, as an intruder's must. Only the caller's stays, or nobody might be able to
//    manage the cluster.
// 3. All servers keep the same tokens, also when they replay the log. The commit has the rule and the caller, and is of a kind at
//    which 0.14.0 stops. The leader uses that kind only if all members support it (RevocationGate).

/// <summary>Decides which tokens a restore keeps.</summary>
internal static class RestoredTokens
{
    /// <summary>Returns the records that replace the present ones at the commit of a restore.</summary>
    public static IReadOnlyList<ClusterRecord> Select(
        IEnumerable<ClusterRecord> present, IReadOnlyList<ClusterRecord> saved, RestoreStep commit)
    {
        if (!commit.KeepsRevocations)
        {
            return saved;
        }

        SortedDictionary<string, ClusterRecord> savedTokens = TokensOf(saved);
        return
        [
            .. saved.Where(static record => !record.IsToken),
            .. present.Where(record => record.IsTokenOf(commit.Caller) || IsIn(savedTokens, record)),
        ];
    }

    /// <summary>Compares the tokens before and after a restore.</summary>
    public static TokenChanges Compare(IReadOnlyCollection<ClusterRecord> before, IReadOnlyCollection<ClusterRecord> after)
    {
        SortedDictionary<string, ClusterRecord> old = TokensOf(before);
        SortedDictionary<string, ClusterRecord> current = TokensOf(after);
        return new(
            [.. old.Values.Where(token => !current.ContainsKey(token.Name))],
            [.. current.Values.Where(token => !IsIn(old, token)).Select(static token => token.Accessor)]);
    }

    private static bool IsIn(SortedDictionary<string, ClusterRecord> tokens, ClusterRecord record) =>
        tokens.TryGetValue(record.Name, out ClusterRecord? token) && token.Value.Span.SequenceEqual(record.Value.Span);

    private static SortedDictionary<string, ClusterRecord> TokensOf(IEnumerable<ClusterRecord> records)
    {
        SortedDictionary<string, ClusterRecord> tokens = new(StringComparer.Ordinal);
        foreach (ClusterRecord token in records.Where(static record => record.IsToken))
        {
            tokens[token.Name] = token;
        }

        return tokens;
    }
}
