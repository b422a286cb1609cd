using System.Text.RegularExpressions;

namespace RaftSim.Core.Tests.Tidy;

/// <summary>
/// The house rules that source text can be checked for. Each function returns the places in one file that break its
/// rule. CONTRIBUTING.md describes them.
/// </summary>
internal static partial class SourceRules
{
    private const int LineLengthMax = 130;

    /// <summary>Finds lines that are too long for a review with two versions side by side.</summary>
    public static IEnumerable<string> LongLines(string file, string[] lines) =>
        Where(file, lines, line => line.Length > LineLengthMax);

    /// <summary>Finds work left for later.</summary>
    public static IEnumerable<string> TodoMarkers(string file, string[] lines) => Where(file, lines, TodoMarker().IsMatch);

    /// <summary>Finds tests that sleep, poll the clock or are skipped, instead of awaiting events.</summary>
    public static IEnumerable<string> Sleeps(string file, string[] lines) => Where(file, lines, Sleep().IsMatch);

    /// <summary>Finds assertions about all items that also pass if there are none.</summary>
    public static IEnumerable<string> VacuousAssertions(string file, string[] lines) =>
        Where(file, lines, VacuousAssertion().IsMatch);

    /// <summary>Finds randomness that does not come from a printed seed.</summary>
    public static IEnumerable<string> Unseeded(string file, string[] lines) =>
        Where(file, lines, line => !IsComment(line) && Seedless().IsMatch(line));

    /// <summary>Finds floating-point numbers outside comments, because measurements use whole numbers.</summary>
    public static IEnumerable<string> FloatingPoint(string file, string[] lines) =>
        Where(file, lines, line => !IsComment(line) && Floating().IsMatch(line));

    /// <summary>Finds code that reads a text where it should read a code, so that a text can be reworded.</summary>
    public static IEnumerable<string> ReadTexts(string file, string[] lines) =>
        Where(file, lines, line => !IsComment(line) && ReadText().IsMatch(line));

    /// <summary>Finds random decisions of the simulator whose key is a number instead of a name.</summary>
    public static IEnumerable<string> UnnamedKeys(string file, string[] lines) =>
        Where(file, lines, line => !IsComment(line) && UnnamedKey().IsMatch(line));

    /// <summary>Finds code that reaches a private member, by an accessor, by reflection or by generated code.</summary>
    public static IEnumerable<string> PrivateMemberUses(string file, string[] lines) =>
        Where(file, lines, line => !IsComment(line) && PrivateMemberUse().IsMatch(line));

    /// <summary>Finds paths of the machine on which a file was written.</summary>
    public static IEnumerable<string> MachinePaths(string file, string[] lines) => Where(file, lines, MachinePath().IsMatch);

    /// <summary>
    /// Finds a namespace that is not that of the directory. It may leave out directories that only group files, but must not be
    /// the root then.
    /// </summary>
    public static IEnumerable<string> OtherNamespace(string file, string[] lines)
    {
        string? declared = lines.FirstOrDefault(line => line.StartsWith("namespace ", StringComparison.Ordinal));
        string directory = Path.GetDirectoryName(file)!.Replace('\\', '/')["src/".Length..].Replace('/', '.');
        bool isCore = directory.StartsWith("RaftSim.Core", StringComparison.Ordinal);
        string expected = isCore ? "RaftSim" + directory["RaftSim.Core".Length..] : directory;

        // The manual shows these namespaces.
        expected = expected.StartsWith("RaftSim.Common", StringComparison.Ordinal) ? "RaftSim" : expected;
        expected = expected.Replace("RaftSim.FaultTesting", "RaftSim.Testing", StringComparison.Ordinal)
            .Replace("RaftSim.StateMachines", "RaftSim.Server", StringComparison.Ordinal)
            .Replace("World.Observing", "Checkers", StringComparison.Ordinal);
        string found = declared?["namespace ".Length..].TrimEnd(';') ?? expected;
        string[] parts = found.Split('.');
        bool isAround = parts.Length > 1 && expected.Split('.').Intersect(parts).SequenceEqual(parts);
        return found == expected || isAround ? [] : [$"{file}: {found} is not {expected}"];
    }

    /// <summary>Finds tests with a name that is not a sentence.</summary>
    public static IEnumerable<string> TestsWithoutSentence(string file, string[] lines)
    {
        for (int i = 0; i < lines.Length; i++)
        {
            if (!Test().IsMatch(lines[i]))
            {
                continue;
            }

            string? signature = lines.Skip(i + 1).FirstOrDefault(line => Method().IsMatch(line));
            if (signature is null || !Method().Match(signature).Groups["name"].Value.Contains('_'))
            {
                yield return $"{file}:{i + 1}: {signature?.Trim()}";
            }
        }
    }

    private static IEnumerable<string> Where(string file, string[] lines, Func<string, bool> isBad) =>
        lines.Select((line, i) => (line, i)).Where(one => isBad(one.line))
            .Select(one => $"{file}:{one.i + 1}: {one.line.Trim()}");

    private static bool IsComment(string line) => line.TrimStart().StartsWith("//", StringComparison.Ordinal);

    [GeneratedRegex(@"\b(TODO|FIXME|HACK|XXX)\b|NotImplementedException|new NotSupportedException\(\)")]
    private static partial Regex TodoMarker();

    [GeneratedRegex(
        @"Thread\.Sleep|Task\.Delay\((?!Timeout\.Infinite)|SpinWait|SpinUntil|\bSkip\s*=(?!>)|DateTime(Offset)?\.(Utc)?Now")]
    private static partial Regex Sleep();

    [GeneratedRegex(@"Assert\.All(Async)?\b|Assert\.True\((?!.*NonEmpty\()[^&|]*\.(All|TrueForAll)\(")]
    private static partial Regex VacuousAssertion();

    [GeneratedRegex(@"Random\.Shared|new Random\(|\[Property(?!.*\bReplay = )|\.(Quick|Verbose)Check")]
    private static partial Regex Seedless();

    [GeneratedRegex(@"\b(raised|serverEvent|error|happened)\.Text\s*(\.|is\b|==|!=)|\w\(\s*(raised|serverEvent|error)\.Text\b"
        + @"|[{,] Text(\.\w+)?: ")]
    private static partial Regex ReadText();

    [GeneratedRegex(@"\b(double|float|Half|Double|Single|MathF)\b|\bMath\.(Sqrt|Pow|Log\w*|Exp|Round|Floor|Ceiling)\b")]
    private static partial Regex Floating();

    [GeneratedRegex(@"\.(Bits\(\d|At\(\d+\)|(Below|PerMille|Between|Around)\(\d+,)")]
    private static partial Regex UnnamedKey();

    [GeneratedRegex(@"\bUnsafeAccessor(Type)?\(|\bNonPublic|\b(skipVisibility|GetUninitializedObject|GetRuntime[A-Z]\w+s)\b")]
    private static partial Regex PrivateMemberUse();

    [GeneratedRegex(@"(?<![\w.])/(home|work|root|Users)/\w|\b[A-Z]:\\+Users\b")]
    private static partial Regex MachinePath();

    [GeneratedRegex(@"^\s*\[(FactOn|Fact|TheoryOn|Theory|Property)\b")]
    private static partial Regex Test();

    [GeneratedRegex(@"^\s*(public|internal)\s.*?(?<name>\w+)(<\w+>)?\(")]
    private static partial Regex Method();
}
