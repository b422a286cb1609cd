using Fastenshtein;
using RaftSim.Http.Access;

namespace RaftSim.Http;

/// <summary>Describes a name that is not among the known ones, and finds the one that was probably meant.</summary>
internal static class UnknownName
{
    // No known name is this long, and a request can have one of 1 MiB.
    private const int ComparedLengthMax = 64;

    /// <summary>Returns the error, in one line.</summary>
    /// <param name="kind">What the name is for, such as <c>field</c>.</param>
    /// <param name="name">The name.</param>
    /// <param name="place">Where it was found.</param>
    /// <param name="known">The known names, the most important first.</param>
    public static string Describe(string kind, string name, string place, IReadOnlyList<string> known) =>
        $"unknown {kind} {UserText.Quote(name)} in {place}" + (known.Count == 0
            ? ""
            : $"; the nearest known one is \"{Nearest(name, known)}\" (known: {string.Join(", ", known)})");

    /// <summary>
    /// Returns the known name with the fewest edits, apart from letter case and separators. Those that contain the name come
    /// first. If every other needs edits in more than half of its letters, they are equally far, and the first one wins.
    /// </summary>
    public static string Nearest(string name, IEnumerable<string> known)
    {
        string letters = LettersOf(name);
        return known.MinBy(candidate => Remoteness(letters, LettersOf(candidate)))!;
    }

    private static (int Rank, int Edits) Remoteness(string name, string known)
    {
        int edits = Levenshtein.Distance(name, known);
        if (known.Contains(name, StringComparison.Ordinal))
        {
            return (0, edits);
        }

        return 2 * edits <= Math.Max(name.Length, known.Length) ? (1, edits) : (2, 0);
    }

    private static string LettersOf(string name) =>
        string.Concat(name.Take(ComparedLengthMax).Where(char.IsLetterOrDigit)).ToUpperInvariant();
}
