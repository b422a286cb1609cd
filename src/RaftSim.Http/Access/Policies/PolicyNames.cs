namespace RaftSim.Http.Access.Policies;

/// <summary>Finds the attributes and blocks of a policy that have no meaning. Source: Nomad 2.1.1, acl/policy.go.</summary>
internal static class PolicyNames
{
    private static readonly string[] _blocks = [.. BlockKind.All.Select(static kind => kind.Type)];
    private static readonly string[] _ofVariables = ["path"];
    private static readonly string[] _ofPath = ["capabilities"];
    private static readonly string[] _ofNamespace = ["policy", "capabilities", "variables"];
    private static readonly string[] _withCapabilities = ["policy", "capabilities"];
    private static readonly string[] _withoutCapabilities = ["policy"];

    /// <summary>Describes the first unknown name at any depth, or returns <see langword="null"/> if there is none.</summary>
    public static string? FindUnknown(IReadOnlyList<HclItem> blocks) => FindUnknown(blocks, "the policy", _blocks);

    private static string? FindUnknown(IReadOnlyList<HclItem>? items, string place, string[] known)
    {
        foreach (HclItem item in items ?? [])
        {
            string? problem = KnownNameOf(item, known) is { } name
                ? FindUnknownInside(item, name)
                : UnknownName.Describe("name", item.Name, place, known);
            if (problem is not null)
            {
                return problem;
            }
        }

        return null;
    }

    // A block of the wrong shape is left to the parser, which has a better message for it.
    private static string? FindUnknownInside(HclItem item, string name)
    {
        (bool hasLabel, string[]? known) = name switch
        {
            "policy" or "capabilities" => (false, null),
            "variables" => (false, _ofVariables),
            "path" => (true, _ofPath),
            "namespace" => (true, _ofNamespace),
            _ => SchemaOf(BlockKind.All.First(kind => string.Equals(kind.Type, name, StringComparison.Ordinal))),
        };
        return (hasLabel, item.Labels.Length) switch
        {
            _ when known is null => null,
            (true, > 0) => FindUnknown(item.Children![0].Children, $"{name} {UserText.Quote(item.Labels[0])}", known),
            (false, var labels) when labels == 0 || name is "variables" => FindUnknown(item.Children, name, known),
            _ => null,
        };
    }

    private static (bool HasLabel, string[]? Known) SchemaOf(BlockKind kind) =>
        (kind.NameSymbols is not null, kind.Capabilities.Count > 0 ? _withCapabilities : _withoutCapabilities);

    private static string? KnownNameOf(HclItem item, string[] known) =>
        Array.Find(known, name => string.Equals(name, item.Name, StringComparison.OrdinalIgnoreCase));
}
