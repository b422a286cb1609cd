using System.Collections.Immutable;

namespace RaftSim.Http.Access.Policies;

/// <summary>What the policies of one token allow for paths. Thread-safe.</summary>
/// <param name="policies">The path rules of each policy.</param>
internal sealed class PathPermissions(PathRuleIndex[] policies)
{
    /// <summary>Allows nothing.</summary>
    public static PathPermissions None { get; } = new([]);

    /// <inheritdoc cref="PathRule.CapabilitiesOf"/>
    public PathCapabilities CapabilitiesOf(string ns, string path)
    {
        string name = PathRule.NameOf(ns, path);
        List<PathRule> candidates = [];
        foreach (PathRuleIndex policy in policies)
        {
            policy.AddCandidates(name, candidates);
        }

        return PathRule.CapabilitiesOf(candidates, ns, path);
    }

    /// <inheritdoc cref="PathRule.BySpecificity"/>
    public IEnumerable<(string Pattern, bool IsAllowed)> BySpecificity(string ns, PathCapabilities required)
    {
        // Each page of a list asks for the same order. A policy keeps it, so that no token or connection needs a copy of its own.
        PathRuleIndex? largest = policies.MaxBy(static policy => policy.Rules.Count);
        IReadOnlyList<PathRule>[] sources = [.. policies.Select(static policy => policy.Rules)];
        OrderedRules? ordered = largest?.LatestOrder;
        if (ordered is null || ordered.Required != required || !string.Equals(ordered.Namespace, ns, StringComparison.Ordinal)
            || !ordered.Sources.SequenceEqual(sources))
        {
            IEnumerable<PathRule> rules = sources.SelectMany(static source => source);
            ordered = new(sources, ns, required, [.. PathRule.BySpecificity(rules, ns, required)]);
            largest?.LatestOrder = ordered;
        }

        return ordered.Patterns;
    }

    /// <summary>
    /// A result of <see cref="BySpecificity"/>, with all that it depends on. It refers to the rules of the policies, and not to
    /// their indexes, whose own orders would keep a chain of replaced policies alive.
    /// </summary>
    internal sealed record OrderedRules(
        IReadOnlyList<PathRule>[] Sources, string Namespace, PathCapabilities Required,
        ImmutableArray<(string Pattern, bool IsAllowed)> Patterns);
}
