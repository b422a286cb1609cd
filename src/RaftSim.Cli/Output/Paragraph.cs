namespace RaftSim.Cli.Output;

/// <summary>Breaks text into lines.</summary>
internal static class Paragraph
{
    /// <summary>Returns at least one line. A line is wider than the limit only if a single word is.</summary>
    public static IEnumerable<string> Wrap(IEnumerable<string> words, int width)
    {
        string line = "";
        foreach (string word in words)
        {
            if (line.Length > 0 && line.Length + 1 + word.Length > width)
            {
                yield return line;
                line = "";
            }

            line += line.Length > 0 ? " " + word : word;
        }

        yield return line;
    }
}
