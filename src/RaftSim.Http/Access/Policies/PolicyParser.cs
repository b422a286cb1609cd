using System.Text;
using RaftSim.Runtime;
using static RaftSim.Http.Access.UserText;

namespace RaftSim.Http.Access.Policies;

/// <summary>
/// Parses a policy, in HCL or JSON, by Nomad's rules: keywords are case-insensitive, and job-related blocks are
/// validated but have no effect. Unlike in Nomad, an unknown name at any depth is an error.
/// </summary>
/// <remarks>
/// Invariant: a stored policy has the same meaning on servers of every release. So the check of names only refuses a new text,
/// and never changes the rules that are read from one.
/// </remarks>
internal static class PolicyParser
{
    private const int NameLengthMax = 128;
    private const int BytesMax = 1 << 20;

    // Every server keeps each path's rule in memory. A policy of 1 MiB has room for fewer paths with a capability.
    private const int PathsMax = 40_000;

    /// <summary>
    /// Returns the rules of a policy. Throws <see cref="FormatException"/> with a one-line message if it is invalid.
    /// </summary>
    /// <param name="text">The policy.</param>
    /// <param name="isStored">Whether the cluster has stored it, so that it must keep its meaning.</param>
    public static PolicyRules Read(string text, bool isStored = false)
    {
        if (!isStored && Encoding.UTF8.GetByteCount(text) > BytesMax)
        {
            throw new FormatException($"the text {SizeLimitedInput.RuleOf(BytesMax)}");
        }

        IReadOnlyList<HclItem> blocks = BlocksOf(text, isStored);
        if (blocks.Count == 0 && text.Length > 0)
        {
            throw new FormatException("the text must have a block, such as operator { policy = \"read\" }");
        }

        if (!isStored && PolicyNames.FindUnknown(blocks) is { } unknown)
        {
            throw new FormatException(unknown);
        }

        PolicyRules rules = default;
        HashSet<string> seen = new(StringComparer.Ordinal);
        foreach (HclItem block in blocks)
        {
            BlockKind kind = BlockKind.All.FirstOrDefault(kind => HasName(block, kind.Type))
                ?? throw new FormatException(PolicyNames.FindUnknown([block]));
            CheckKeys(block, kind, isRepeated: !seen.Add(kind.Type));
            rules = rules.With(RulesOf(kind, block.Value.Items ?? throw new FormatException($"{kind.Type} must be a block")));
        }

        return isStored || Named(blocks, "namespace").Sum(static block => PathsOf("", block.Value.Items!).Count) <= PathsMax
            ? rules
            : throw new FormatException($"the text must have at most {PathsMax} paths");
    }

    /// <summary>
    /// Returns the variable path rules of a stored policy. Version 0.1 did not validate them, so they may fail to parse; the
    /// policy then has none. Errors in its other blocks are ignored.
    /// </summary>
    public static PathRule[] ReadPaths(string text)
    {
        try
        {
            return
            [
                .. Named(BlocksOf(text, isStored: true), "namespace").SelectMany(static block =>
                    block is { Labels: [var ns], Value.Items: { } body } ? PathsOf(ns, body) : []),
            ];
        }
        catch (FormatException)
        {
            return [];
        }
    }

    /// <summary>Describes the first unknown name of a stored policy, or returns <see langword="null"/>.</summary>
    public static string? FindUnknownName(string text)
    {
        try
        {
            return PolicyNames.FindUnknown(BlocksOf(text, isStored: true));
        }
        catch (FormatException)
        {
            // Version 0.1 also stored texts that are not HCL.
            return null;
        }
    }

    private static IReadOnlyList<HclItem> BlocksOf(string text, bool isStored) =>
        text.AsSpan().TrimStart().StartsWith('{') ? HclJson.Read(text, isStored) : HclParser.Read(text, isStored);

    private static void CheckKeys(HclItem block, BlockKind kind, bool isRepeated)
    {
        string? problem = (kind.NameSymbols, block.Labels.Length) switch
        {
            (null, > 0) => $"must have no name, but has {Quote(block.Labels[0])}",
            (null, _) => isRepeated ? "must occur only once" : null,
            (_, 0) => "must have a name",
            (_, > 1) => $"{Quote(block.Labels[0])} must have only one name, but also has {Quote(block.Labels[1])}",
            (var symbols, _) when !IsName(block.Labels[0], symbols) =>
                $"{Quote(block.Labels[0])}: the name must be 1 to {NameLengthMax} letters, digits or characters from "
                    + $"\"{symbols}\"",
            _ => isRepeated && !string.Equals(block.Name, kind.Type, StringComparison.Ordinal)
                ? "must be in lower case when it is repeated"
                : null,
        };
        if (problem is not null)
        {
            throw new FormatException($"{kind.Type} {problem}");
        }
    }

    private static PolicyRules RulesOf(BlockKind kind, IReadOnlyList<HclItem> body)
    {
        string policy = "";
        foreach (HclItem item in Named(body, "policy"))
        {
            policy = item.Value.Text ?? throw new FormatException($"{kind.Type}: policy must be a string");
        }

        if (!kind.Accepts(policy))
        {
            throw new FormatException($"{kind.Type}: policy {Quote(policy)} must be read, write or deny");
        }

        if (kind.Type is "namespace" && Named(body, "variables").Any() && PathsOf("", body).Count == 0)
        {
            throw new FormatException("namespace: variables must have a path");
        }

        return PolicyRules.Of(kind.Type, policy, kind.Capabilities.Count > 0 ? CapabilitiesOf(kind, body) : []);
    }

    private static List<PathRule> PathsOf(string ns, IReadOnlyList<HclItem> body)
    {
        List<PathRule> rules = [];
        foreach (HclItem path in Named(body, "variables").SelectMany(static variables => Named(
            variables.Children ?? throw new FormatException("namespace: variables must be a block"), "path")))
        {
            string name = path.Labels is [var first, ..] ? first : "";
            if (name is "" or ['/', ..])
            {
                throw new FormatException($"path {Quote(name)} must have a name that does not start with a slash");
            }

            rules.Add(new(ns, name, CapabilitiesOf(BlockKind.Path, path.Children![0].Children!)));
        }

        return rules;
    }

    private static List<string> CapabilitiesOf(BlockKind kind, IReadOnlyList<HclItem> body)
    {
        List<string> all = [];
        foreach (HclItem item in Named(body, "capabilities"))
        {
            // An empty block counts as an empty list.
            IReadOnlyList<HclValue> list = item.Value.List ?? (item.Children is [] ? [] : throw NotAList());
            all.AddRange(list.Select(element => element.Text ?? throw NotAList()));
        }

        return all.Find(name => !kind.Capabilities.Contains(name, StringComparer.Ordinal)) is not { } invalid
            ? all
            : throw new FormatException(
                $"{kind.Type}: capability {Quote(invalid)} must be one of {string.Join(", ", kind.Capabilities.Take(6))}"
                + (kind.Capabilities.Count > 6 ? " or another that Nomad 1.11 knows" : ""));

        FormatException NotAList() => new($"{kind.Type}: capabilities must be a list of strings");
    }

    private static bool IsName(string name, string symbols) =>
        name.Length is > 0 and <= NameLengthMax
        && name.All(letter => char.IsAsciiLetterOrDigit(letter) || symbols.Contains(letter, StringComparison.Ordinal));

    private static IEnumerable<HclItem> Named(IReadOnlyList<HclItem> items, string name) =>
        items.Where(item => HasName(item, name));

    private static bool HasName(HclItem item, string name) => string.Equals(item.Name, name, StringComparison.OrdinalIgnoreCase);
}
