using System.CommandLine;
using System.CommandLine.Completions;
using System.CommandLine.Invocation;
using System.Globalization;
using RaftSim.Cli.Syntax;

namespace RaftSim.Cli.Completion;

/// <summary>
/// Handles calls from the scripts of <see cref="CompletionCommand"/>, which run <c>raftsim [suggest:LENGTH] "LINE"</c>. Prints
/// the completions of the line's last word, one per line.
/// </summary>
internal sealed class Suggestions(RootCommand root, SuggestDirective directive) : SynchronousCommandLineAction
{
    /// <inheritdoc/>
    public override bool ClearsParseErrors => true;

    /// <inheritdoc/>
    public override int Invoke(ParseResult parseResult)
    {
        string line = parseResult.UnmatchedTokens is [string typed, ..] ? typed : "";
        if (parseResult.GetResult(directive)?.Values is [string text]
            && int.TryParse(text, CultureInfo.InvariantCulture, out int length))
        {
            line = line[..Math.Clamp(length, 0, line.Length)];
        }

        // Skips the name of the program.
        int start = line.IndexOf(' ', StringComparison.Ordinal);
        if (start < 0)
        {
            return 0;
        }

        foreach (string word in Complete(line[start..]))
        {
            parseResult.InvocationConfiguration.Output.WriteLine(word);
        }

        return 0;
    }

    private IEnumerable<string> Complete(string line)
    {
        string word = line[(line.LastIndexOf(' ') + 1)..];
        if (word.StartsWith('-') && word.Split('=', 2) is [string option, string typedValue])
        {
            string earlierWords = line[..^word.Length];
            return Complete($"{earlierWords}{option} {typedValue}").Select(value => $"{option}={value}");
        }

        string normalized = new SingleDashOptions(root).NormalizeLine(line);
        string[] words =
        [
            .. root.Parse(normalized).GetCompletions(normalized.Length).Select(static item => item.InsertText ?? item.Label)
                .Where(static name => name.Length > 2 && name[0] != '/').Distinct(StringComparer.Ordinal),
        ];

        // If the user typed one dash, the suggested options have one dash, too.
        if (word.StartsWith('-') && !word.StartsWith("--", StringComparison.Ordinal) && word.Length > 1)
        {
            words = [.. words.Select(static name => name.StartsWith("--", StringComparison.Ordinal) ? name[1..] : name)];
        }

        // Suggests options only if no subcommand or value matches, because those must be typed first.
        string[] matches = [.. words.Where(name => name.StartsWith(word, StringComparison.Ordinal))];
        string[] nonOptions = [.. matches.Where(static name => name[0] != '-')];
        return nonOptions.Length > 0 ? nonOptions : matches;
    }
}
