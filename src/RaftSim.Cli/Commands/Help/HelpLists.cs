namespace RaftSim.Cli.Commands;

/// <summary>
/// The reference lists that <c>raftsim help</c> prints, embedded from the Help directory. Each line has a name and its
/// description. Tests generate all lists from the code, except the list of checkers.
/// </summary>
internal static class HelpLists
{
    /// <summary>The names of the lists.</summary>
    public static string[] Names => ["checkers", "faults", "states", "metrics"];

    /// <summary>Returns the list with this name, or the entries with this name, grouped by list.</summary>
    public static ILookup<string, (string Name, string Text)> Find(string topic) => Names
        .SelectMany(Read, static (list, entry) => (List: list, Entry: entry))
        .Where(row => topic.Equals(row.List, StringComparison.Ordinal) || topic.Equals(row.Entry.Name, StringComparison.Ordinal))
        .ToLookup(static row => row.List, static row => row.Entry, StringComparer.Ordinal);

    private static IEnumerable<(string Name, string Text)> Read(string list)
    {
        using StreamReader lines = new(typeof(HelpLists).Assembly.GetManifestResourceStream($"RaftSim.Cli.{list}.txt")!);
        while (lines.ReadLine()?.Split(' ', 2) is [string name, string text])
        {
            yield return (name, text);
        }
    }
}
