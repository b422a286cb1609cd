using RaftSim.Cli.Syntax;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Advisor;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>The source lines of a what-if scenario: those of a file, then those that options add or replace.</summary>
internal sealed class ScenarioSource
{
    private readonly string _source;
    private readonly string _text;
    private readonly HashSet<string> _replaced = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<(string Option, string Value, string Line)> _options = [];

    /// <summary>Starts from a scenario's source text.</summary>
    /// <param name="source">The origin of the text, for error messages.</param>
    /// <param name="text">The text; empty for none.</param>
    public ScenarioSource(string source, string text)
    {
        _source = source;
        _text = text;
    }

    /// <summary>A one-line description: the first comment of the text, or else its lines; then the options.</summary>
    public string Title
    {
        get
        {
            string first = Lines.FirstOrDefault(static line => line.Trim().Length > 0)?.Trim() ?? "";
            string comment = first.StartsWith('#') ? first.TrimStart('#').Trim() : "";
            string lines = string.Join("; ", (comment.Length > 0 ? OptionLines : Lines)
                .Select(static line => line.Split('#')[0].Trim()).Where(static line => line.Length > 0));
            return WhatIfScenario.JoinTitles(comment, lines);
        }
    }

    /// <summary>Whether the text or an option gives the length of the run.</summary>
    public bool HasLength => Lines.Any(static line => FirstWordOf(line).Equals("for", StringComparison.OrdinalIgnoreCase));

    // A replaced line stays as an empty one, so that the others keep their numbers.
    private IEnumerable<string> FileLines =>
        ScenarioLine.LinesOf(_text).Select(line => _replaced.Count > 0 && _replaced.Contains(FirstWordOf(line)) ? "" : line);

    private IEnumerable<string> OptionLines => _options.Select(static option => option.Line);

    private IEnumerable<string> Lines => FileLines.Concat(OptionLines);

    /// <summary>Adds the line of an option, if it was given.</summary>
    /// <param name="option">The option.</param>
    /// <param name="value">Its value; null when it was not given.</param>
    /// <param name="line">The line.</param>
    /// <param name="replaces">The leading keyword of the file's lines that it replaces.</param>
    public void Add(string option, string? value, string line, string? replaces = null)
    {
        if (value is null)
        {
            return;
        }

        if (value.ReplaceLineEndings("\n").AsSpan().ContainsAny('\n', '#'))
        {
            throw new WhatIfException($"{option} {value}: must be one line, without #");
        }

        if (replaces is not null)
        {
            _replaced.Add(replaces);
        }

        _options.Add((option, value, line));
    }

    /// <summary>Parses the scenario. An error names the position in the text, or the option.</summary>
    /// <param name="cluster">The target cluster; null to use the one in the text.</param>
    public SimScenario Read(SimScenario? cluster)
    {
        if (SimScenario.TryRead(Lines, cluster, out SimScenario scenario, out ScenarioMistake? error))
        {
            return scenario.Engine is null or SimEngine.BuiltInName
                ? scenario
                : throw new WhatIfException($"{_source}: engine {scenario.Engine}: what-if simulates only the built-in engine: "
                    + "remove that line, or run the file with 'raftsim simulate --scenario'");
        }

        int fileLineCount = FileLines.Count();
        if (error!.Line > fileLineCount)
        {
            (string option, string value, _) = _options[error.Line - fileLineCount - 1];
            throw new WhatIfException($"{option} {value}: {Explain(error)}");
        }

        throw new WhatIfException($"{_source}: {Describe(error)}");
    }

    /// <summary>Formats a parse error: the position and the violated rule, or a suggestion for a mistyped word.</summary>
    public static string Describe(ScenarioMistake error) => ParseErrors.Suggest(error.Word, error.Choices) is { } suggestion
        ? $"{error.Place}: \"{error.Word}\": did you mean \"{suggestion}\"?"
        : error.ToString();

    private static string FirstWordOf(string line) =>
        line.Split((char[]?)null, 2, StringSplitOptions.RemoveEmptyEntries).FirstOrDefault() ?? "";

    private static string Explain(ScenarioMistake error) =>
        ParseErrors.Suggest(error.Word, error.Choices) is { } suggestion ? $"did you mean \"{suggestion}\"?" : error.Rule;
}
