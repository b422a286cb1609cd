namespace RaftSim.Simulation;

/// <summary>Lists names in a sentence.</summary>
internal static class NameList
{
    /// <summary>Joins names as "a, b and c".</summary>
    public static string Join(IReadOnlyList<string> names) => names.Count < 2
        ? string.Concat(names)
        : $"{string.Join(", ", names.Take(names.Count - 1))} and {names[^1]}";
}
