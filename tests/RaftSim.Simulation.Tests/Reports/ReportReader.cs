using System.Text.RegularExpressions;
using RaftSim.WhatIf.Reports;

namespace RaftSim.Simulation.Tests.Reports;

/// <summary>Reads a report as a person would: only its printed times, health and sentences.</summary>
internal sealed class ReportReader
{
    /// <summary>Matches a printed time.</summary>
    public const string Time = @"((?:[\d.]+(?:ms|h|m|s))+)";

    /// <summary>Matches a list of names.</summary>
    public const string Names = @"((?:[\w.-]+(?:, | and ))*[\w.-]*\w)";

    private readonly string[] _parts;

    public ReportReader(IReadOnlyList<ReportLine> lines)
    {
        Lines = lines;
        Sentences =
        [
            .. lines.SkipLast(1).SelectMany(static line => (line.Text + " ").Split(". ", StringSplitOptions.RemoveEmptyEntries)
                .Select(sentence => (RunReport.Round(line.At), sentence))),
        ];
        _parts = End["End of the run: ".Length..].Split(". ")[0].TrimEnd('.').Split("; ");
    }

    public IReadOnlyList<ReportLine> Lines { get; }

    /// <summary>All sentences before the last line, without their full stops.</summary>
    public IReadOnlyList<(Duration At, string Text)> Sentences { get; }

    public string End => Lines[^1].Text;

    public string? LastLeader => Find(_parts[0], $"^{Names} is the leader$");

    public string[] LastVoters => Listed(@"^\d+ voters?: ");

    public string[] LastNonVoters => Listed(@"^\d+ non-voters?: ");

    /// <summary>Every length of time for which the report says that writes stop or no server leads.</summary>
    public IEnumerable<Duration> Waits => Sentences
        .Select(static one => Find(one.Text, $"^Writes (?:resume after|stop for up to) {Time}")
            ?? Find(one.Text, $"after {Time} without"))
        .OfType<string>().Select(TimeOf);

    /// <summary>When writes stop without resuming before the last line; null if they do not.</summary>
    public Duration? OpenStop => Sentences.LastOrDefault(static one => one.Text.StartsWith("Writes ", StringComparison.Ordinal))
        is { Text: "Writes stop" } last ? last.At : null;

    /// <summary>Returns the first group of a pattern in a text; null if it does not match.</summary>
    public static string? Find(string text, string pattern) =>
        Regex.Match(text, pattern) is { Success: true } match
            ? match.Groups[1].Value
            : null;

    public static Duration TimeOf(string text) =>
        Duration.TryParse(text, out Duration time, out _) ? time : throw new FormatException(text);

    public static string[] Split(string? names) => names?.Split([", ", " and "], StringSplitOptions.None) ?? [];

    /// <summary>Returns for each server that the patterns name which of them names it last.</summary>
    public Dictionary<string, int> LastOf(params string[] patterns)
    {
        Dictionary<string, int> last = new(StringComparer.Ordinal);
        foreach ((_, string text) in Sentences)
        {
            foreach ((int index, string pattern) in patterns.Index())
            {
                Array.ForEach(Split(Find(text, pattern)), name => last[name] = index);
            }
        }

        return last;
    }

    private string[] Listed(string start) =>
        [.. _parts.SelectMany(part => Split(Find(part.Split(", of which")[0], start + Names + "$")))];
}
