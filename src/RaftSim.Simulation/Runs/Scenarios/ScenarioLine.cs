namespace RaftSim.Simulation.Scenarios;

/// <summary>A line of a scenario, split into words. The keywords of the language are case-insensitive.</summary>
internal sealed class ScenarioLine
{
    private static readonly string[] _keywords =
    [
        "seed", "servers", "swarm", "zones", "zone", "calm", "faults", "requests", "every", "none", "for", "planned",
        "require", "at", "only", "nothing", "settled", "name", "version", "upgrade-version", "replica", "down",
        "autopilot", "expect", "never", "within", "below", "any", "any-zone", "all", "leader", "follower", "new", "no",
        "in-place", "vote", "removed", "newer", "product", "timing", "leads", "waiting", "just-died", "leader-priority",
    ];

    private readonly int[] _columns;

    private ScenarioLine(int number, string[] words, int[] columns)
    {
        Number = number;
        Text = string.Concat(string.Join(' ', words).Select(static c => IsForbidden(c) ? '?' : c));
        Words = [.. words.Select(Normalize)];
        _columns = columns;
    }

    /// <summary>The number of the line, starting at 1.</summary>
    public int Number { get; }

    /// <summary>The original text, with single spaces and without comment.</summary>
    public string Text { get; }

    /// <summary>The words. Text in quotation marks is one word. Keywords are in lower case.</summary>
    public string[] Words { get; }

    /// <summary>Replaces the word <c>newer</c> with a version.</summary>
    public void ResolveNewer(string version)
    {
        for (int i = 0; i < Words.Length; i++)
        {
            if (Words[i] is "newer")
            {
                Words[i] = version;
            }
        }
    }

    /// <summary>Returns whether no word may contain a character.</summary>
    public static bool IsForbidden(char character) => char.IsControl(character) && character != '\t';

    /// <summary>Returns the lines of a text one by one, so that a large file that is no scenario is never split.</summary>
    public static IEnumerable<string> LinesOf(string text)
    {
        using StringReader reader = new(text.ReplaceLineEndings("\n"));
        while (reader.ReadLine() is { } line)
        {
            yield return line;
        }
    }

    /// <summary>Returns all lines that are neither empty nor comments.</summary>
    public static IEnumerable<ScenarioLine> ReadAll(IEnumerable<string> lines)
    {
        int number = 0;
        foreach (string line in lines)
        {
            number++;
            (string Word, int Column)[] words = [.. Split(line)];
            if (words.Length > 0)
            {
                yield return new(number, [.. words.Select(word => word.Word)], [.. words.Select(word => word.Column)]);
            }
        }
    }

    /// <summary>Adds the line and column to an error.</summary>
    public ScenarioMistake Locate(LineError error)
    {
        int index = Math.Max(0, Array.FindIndex(Words, word => ReferenceEquals(word, error.Token)));
        return new(Number, _columns[index], Text, error.Rule) { Word = Words[index], Choices = error.Choices ?? [] };
    }

    private static string Normalize(string word) =>
        Find(_keywords, word) ?? Find(VerbTable.Names, word) ?? Find(ScenarioCondition.Names, word) ?? word;

    private static string? Find(ReadOnlySpan<string> keywords, string word)
    {
        foreach (string keyword in keywords)
        {
            if (string.Equals(keyword, word, StringComparison.OrdinalIgnoreCase))
            {
                return keyword;
            }
        }

        return null;
    }

    private static IEnumerable<(string Word, int Column)> Split(string line)
    {
        int at = 0;
        while (at < line.Length && line[at] != '#')
        {
            if (char.IsWhiteSpace(line[at]))
            {
                at++;
                continue;
            }

            int closing = line[at] == '"' ? line.IndexOf('"', at + 1) : -1;
            int end = closing >= 0 ? closing + 1 : at;
            while (end < line.Length && !char.IsWhiteSpace(line[end]))
            {
                end++;
            }

            yield return (line[at..end], at + 1);
            at = end;
        }
    }
}
