using System.Text.RegularExpressions;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>
/// The output that a page shows. A line with only <c>…</c> matches any number of lines, and <c>…</c> within a line matches
/// any text.
/// </summary>
/// <param name="shown">The lines on the page.</param>
/// <param name="varies">
/// What may differ between runs: "numbers" (with durations, times, ids and the width of columns) and the "order" of lines.
/// </param>
internal sealed partial class SampleText(string shown, string varies = "")
{
    private const string Gap = "…";

    private readonly string[] _shown = Split(shown);
    private readonly bool _numbersVary = varies.Contains("numbers", StringComparison.Ordinal);
    private readonly bool _orderVaries = varies.Contains("order", StringComparison.Ordinal);

    /// <summary>Returns whether the sample shows this output.</summary>
    public bool Matches(string output) => _orderVaries ? MatchInAnyOrder(Split(output)) : MatchInOrder(_shown, Split(output));

    /// <summary>Returns a sample of this output, which keeps the matching lines and the gaps if it can.</summary>
    public string Renew(string output)
    {
        string[] lines = Split(output);
        string renewed = string.Join('\n', _shown.Select(line =>
            IsGap(line) || lines.Any(other => Match(line, other)) ? line : lines.MaxBy(other => SharedWords(line, other))));
        return new SampleText(renewed, varies).Matches(output) ? renewed : string.Join('\n', lines);
    }

    private static string[] Split(string text) =>
        text.Trim('\n') is { Length: > 0 } lines ? [.. lines.Split('\n').Select(static line => line.TrimEnd())] : [];

    private static bool IsGap(string line) => line.Trim() is Gap;

    private static int SharedWords(string one, string other) =>
        Separator().Split(one).Intersect(Separator().Split(other), StringComparer.Ordinal).Count();

    private bool MatchInOrder(ReadOnlySpan<string> sample, ReadOnlySpan<string> lines) => sample switch
    {
        [] => lines.IsEmpty,
        _ when IsGap(sample[0]) => MatchInOrder(sample[1..], lines) || (!lines.IsEmpty && MatchInOrder(sample, lines[1..])),
        _ => !lines.IsEmpty && Match(sample[0], lines[0]) && MatchInOrder(sample[1..], lines[1..]),
    };

    private bool MatchInAnyOrder(string[] lines) =>
        _shown.All(line => IsGap(line) || lines.Any(other => Match(line, other)))
        && (_shown.Any(IsGap) || lines.All(other => _shown.Any(line => Match(line, other))));

    private bool Match(string sample, string line) => Regex.IsMatch(
        Masked(line),
        $"^{string.Join(".*", Masked(sample).Split(Gap).Select(Regex.Escape))}$",
        RegexOptions.None);

    private string Masked(string line) =>
        _numbersVary ? Varying().Replace(line, static found => found.Groups["kept"].Success ? found.Value : "#") : line;

    // Matches an address, which does not vary; an id; a number, duration or time; and the space between columns.
    [GeneratedRegex(
        @"(?<kept>127\.0\.0\.1(:\d+)?)|[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}|(?<!\w)\d[\w.:+-]*|  +",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Varying();

    [GeneratedRegex(@"\W+")]
    private static partial Regex Separator();
}
