using System.IO.Enumeration;

namespace RaftSim.Variables;

/// <summary>
/// Applies the visibility rules of a list query. Finds the end of each hidden range, so that a scan can skip it.
/// </summary>
/// <param name="rules">The rules; <see langword="null"/> to show every path.</param>
internal sealed class ListFilter(ListRule[]? rules)
{
    // The matcher treats ? and \ as special. No path contains them, so patterns with them match nothing, and are dropped.
    private readonly (string Pattern, string Start, bool IsShown)[] _rules =
    [
        .. (rules ?? [new("*", IsShown: true)]).Where(static rule => !rule.Pattern.AsSpan().ContainsAny('?', '\\'))
            .Select(static rule => (rule.Pattern, rule.Pattern.Split('*')[0], rule.IsShown)),
    ];

    /// <summary>Whether a path is visible.</summary>
    public bool IsVisible(string path)
    {
        foreach ((string pattern, _, bool isShown) in _rules)
        {
            if (FileSystemName.MatchesSimpleExpression(pattern, path, ignoreCase: false))
            {
                return isShown;
            }
        }

        return false;
    }

    /// <summary>
    /// Returns a lower bound for the next visible path after a hidden one: the hidden path itself if nothing can be skipped, and
    /// <see langword="null"/> if no later path is visible.
    /// </summary>
    public string? NextAfter(string hidden)
    {
        string? next = null;
        foreach ((string pattern, string start, bool isShown) in _rules)
        {
            bool isWithin = hidden.StartsWith(start, StringComparison.Ordinal);
            if (isShown && isWithin)
            {
                return hidden;
            }

            if (isWithin && pattern.AsSpan(start.Length) is "*")
            {
                return Min(next, start + char.MaxValue);
            }

            if (isShown && string.CompareOrdinal(start, hidden) > 0)
            {
                next = Min(next, start);
            }
        }

        return next;
    }

    private static string Min(string? one, string other) =>
        one is not null && string.CompareOrdinal(one, other) < 0 ? one : other;
}
