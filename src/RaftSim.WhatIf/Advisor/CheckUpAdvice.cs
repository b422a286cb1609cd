namespace RaftSim.WhatIf.Advisor;

/// <summary>Merges the recoveries and remedies of a check-up's rows, so that a report has each of them once.</summary>
/// <param name="checkUp">The check-up.</param>
internal sealed class CheckUpAdvice(CheckUp checkUp)
{
    /// <summary>The sentences of all recoveries.</summary>
    public IEnumerable<string> RecoveryNotes => Merge(static outcome => outcome.Recovery?.Notes);

    /// <summary>The remedies that work. Those that fix the most failures come first.</summary>
    public IEnumerable<CheckUpRemedy> Remedies => checkUp.Checks
        .SelectMany(
            static check => check.Outcome?.Advice?.WorkingRemedies ?? [],
            static (check, remedy) => (remedy.Text, remedy.Cost, Row: (check.Title, remedy.Outcome)))
        .GroupBy(static one => one.Text, StringComparer.Ordinal)
        .OrderByDescending(static group => group.Count())
        .Select(group => new CheckUpRemedy(
            group.Key, string.Join(", or ", group.Select(static one => one.Cost).Distinct(StringComparer.Ordinal)),
            ReachOf(group.Count()), [.. group.Select(static one => one.Row)]));

    /// <summary>The sentences after the remedies; empty if none were tried.</summary>
    public IEnumerable<string> Notes => Remedies.Any() ? Shortfalls.Prepend(Advice.MarginNote) : Shortfalls;

    private IEnumerable<string> Shortfalls => Merge(static outcome => outcome.Advice?.Shortfalls);

    private string ReachOf(int rows) => checkUp.Failures.Count switch
    {
        1 => "This fixes the failure.",
        int all when all == rows => all == 2 ? "This fixes both failures." : $"This fixes all {all} failures.",
        int all => $"This fixes {rows} of the {all} failures.",
    };

    // A sentence begins with the titles of its rows, unless several rows have notes and all of them have this one.
    private IEnumerable<string> Merge(Func<WhatIfOutcome, IReadOnlyList<string>?> notesOf)
    {
        Check[] rows = [.. checkUp.Checks.Where(check => check.Outcome is not null && notesOf(check.Outcome) is not null)];
        return rows.SelectMany(row => notesOf(row.Outcome!)!, static (row, note) => (row.Title, Note: note))
            .GroupBy(static one => one.Note, static one => one.Title, StringComparer.Ordinal)
            .OrderBy(IsCommon)
            .Select(titles => IsCommon(titles) ? titles.Key : $"{string.Join("; ", titles)}: {titles.Key}");

        bool IsCommon(IGrouping<string, string> titles) => rows.Length > 1 && titles.Count() == rows.Length;
    }
}
