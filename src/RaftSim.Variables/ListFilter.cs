using System.Text.RegularExpressions;

namespace RaftSim.Variables;

/// <summary>
/// Applies the visibility rules of a list query. The patterns form a trie, so a path meets only the rules that match its
/// beginning, and the work for the characters that it shares with the previous path is not repeated. Not thread-safe.
/// </summary>
internal sealed partial class ListFilter
{
    private const char Star = '*';
    private const int NoRule = int.MaxValue;

    private readonly ListRule[] _rules;

    // For each number of characters of _prefix, the nodes whose patterns match those characters.
    private readonly List<List<Node>> _matches = [[]];
    private ReadOnlyMemory<char> _prefix;
    private long _steps = 1;

    /// <summary>Creates a filter. The first rule that matches a path decides, and without one it is hidden.</summary>
    public ListFilter(IEnumerable<ListRule> rules)
    {
        _rules = Simplify(rules);
        Add(_matches[0], new(_rules, [.. Enumerable.Range(0, _rules.Length)], length: 0));
    }

    [GeneratedRegex(@"\*\*+", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex Stars { get; }

    /// <summary>Returns equivalent rules without repeated stars, and without patterns that no valid path matches.</summary>
    public static ListRule[] Simplify(IEnumerable<ListRule> rules) =>
    [
        .. rules.Where(static rule => VariableRules.FitsInPath(rule.Pattern.Replace("*", "", StringComparison.Ordinal)))
            .Select(static rule => rule with { Pattern = Stars.Replace(rule.Pattern, "*") }),
    ];

    /// <summary>
    /// Returns the simplified rules that can apply to the paths with a prefix; <see langword="null"/> if they show all of those.
    /// </summary>
    public static ListRule[]? Below(string prefix, IEnumerable<(string Pattern, bool IsAllowed)> rules)
    {
        ListRule[] relevant = Simplify(rules
            .Where(rule => MayMatch(rule.Pattern, prefix))
            .Select(static rule => new ListRule(rule.Pattern, rule.IsAllowed)));
        bool showsAll = relevant is [{ IsShown: true, Pattern: [.. var start, Star] }, ..]
            && prefix.StartsWith(start, StringComparison.Ordinal);
        return showsAll ? null : relevant;
    }

    /// <summary>Returns whether a path is visible.</summary>
    /// <param name="path">The path.</param>
    /// <param name="hiddenPrefix">
    /// A prefix of the path with which no visible path starts, so that a scan can skip them all; otherwise null.
    /// </param>
    public bool IsVisible(string path, out string? hiddenPrefix)
    {
        int length = path.AsSpan().CommonPrefixLength(_prefix.Span);
        bool mayShow = MayShow(_matches[length]);
        while (mayShow && length < path.Length)
        {
            Advance(length, path[length]);
            length++;
            mayShow = MayShow(_matches[length]);
        }

        _prefix = path.AsMemory(0, length);
        hiddenPrefix = mayShow ? null : path[..length];
        int first = mayShow ? _matches[length].Min(static node => node.FirstEnding) : NoRule;
        return first != NoRule && _rules[first].IsShown;
    }

    // Only the text before a pattern's first star can rule out every path with a prefix.
    private static bool MayMatch(string pattern, string prefix)
    {
        int shared = pattern.AsSpan().CommonPrefixLength(prefix);
        return shared == prefix.Length || pattern.AsSpan(0, Math.Min(shared + 1, pattern.Length)).Contains(Star);
    }

    // A matched pattern that ends with a star matches every longer path too, so no later rule can apply.
    private static bool MayShow(List<Node> nodes)
    {
        int firstShown = NoRule;
        int lastToApply = NoRule - 1;
        foreach (Node node in nodes)
        {
            firstShown = Math.Min(firstShown, node.FirstShown);
            lastToApply = node.IsStar ? Math.Min(lastToApply, node.FirstEnding) : lastToApply;
        }

        return firstShown <= lastToApply;
    }

    private void Advance(int length, char character)
    {
        if (_matches.Count == length + 1)
        {
            _matches.Add([]);
        }

        List<Node> next = _matches[length + 1];
        next.Clear();
        _steps++;
        foreach (Node node in _matches[length])
        {
            Add(next, node.IsStar ? node : null);
            Add(next, node.Child(character));
        }
    }

    private void Add(List<Node> nodes, Node? node)
    {
        if (node is not null && node.AddedInStep != _steps)
        {
            node.AddedInStep = _steps;
            nodes.Add(node);

            // A star also matches the empty string.
            Add(nodes, node.IsStar ? null : node.Child(Star));
        }
    }

    // The rules whose patterns have the same first characters. A node gets its children only when a path reaches it.
    private sealed class Node(ListRule[] rules, int[] members, int length)
    {
        private string _characters = "";
        private Node[]? _children;

        public bool IsStar { get; } = length > 0 && rules[members[0]].Pattern[length - 1] == Star;

        public int FirstShown { get; } = members.FirstOrDefault(rule => rules[rule].IsShown, NoRule);

        public int FirstEnding { get; } = members.FirstOrDefault(rule => rules[rule].Pattern.Length == length, NoRule);

        public long AddedInStep { get; set; }

        public Node? Child(char character)
        {
            _children ??= CreateChildren();
            int position = _characters.IndexOf(character, StringComparison.Ordinal);
            return position < 0 ? null : _children[position];
        }

        private Node[] CreateChildren()
        {
            ILookup<char, int> groups =
                members.Where(rule => rules[rule].Pattern.Length > length).ToLookup(rule => rules[rule].Pattern[length]);
            _characters = string.Concat(groups.Select(static group => group.Key));
            return [.. groups.Select(group => new Node(rules, [.. group], length + 1))];
        }
    }
}
