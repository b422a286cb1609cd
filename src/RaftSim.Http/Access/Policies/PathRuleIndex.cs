namespace RaftSim.Http.Access.Policies;

/// <summary>
/// The path rules of one policy, by the text before their first wildcard. A path thus meets only the rules that can match it.
/// </summary>
internal sealed class PathRuleIndex
{
    private readonly Dictionary<string, PathRule[]>.AlternateLookup<ReadOnlySpan<char>> _byPrefix;
    private readonly int[] _prefixLengths;

    public PathRuleIndex(PathRule[] rules)
    {
        Rules = rules;
        Dictionary<string, PathRule[]> byPrefix = rules
            .GroupBy(static rule => rule.LiteralPrefix, StringComparer.Ordinal)
            .ToDictionary(static same => same.Key, static same => same.ToArray(), StringComparer.Ordinal);
        _byPrefix = byPrefix.GetAlternateLookup<ReadOnlySpan<char>>();
        _prefixLengths = [.. byPrefix.Keys.Select(static prefix => prefix.Length).Distinct().Order()];
    }

    /// <summary>All rules of the policy.</summary>
    public IReadOnlyList<PathRule> Rules { get; }

    /// <summary>The order that was last computed for a token whose largest policy is this one.</summary>
    public PathPermissions.OrderedRules? LatestOrder { get; set; }

    /// <summary>Adds the rules that may match the result of <see cref="PathRule.NameOf"/> to a list.</summary>
    public void AddCandidates(ReadOnlySpan<char> name, List<PathRule> candidates)
    {
        foreach (int length in _prefixLengths)
        {
            if (length <= name.Length && _byPrefix.TryGetValue(name[..length], out PathRule[]? rules))
            {
                candidates.AddRange(rules);
            }
        }
    }
}
