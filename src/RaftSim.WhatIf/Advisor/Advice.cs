using RaftSim.Simulation;

namespace RaftSim.WhatIf.Advisor;

/// <summary>The remedies for a scenario in which the cluster is lost or an expectation fails.</summary>
/// <param name="WorkingRemedies">Each remedy that works in all runs, as a sentence, with its cost and outcome.</param>
/// <param name="TriedKinds">The kinds of remedies that were run.</param>
/// <param name="Survives">Whether the cluster survives without a remedy, so that only an expectation fails.</param>
/// <param name="IsPartial">Whether the search was interrupted.</param>
internal sealed record Advice(
    IReadOnlyList<(string Text, string Cost, WhatIfOutcome Outcome)> WorkingRemedies, IReadOnlyList<string> TriedKinds,
    bool Survives, bool IsPartial)
{
    /// <summary>The sentence about the margin with which the remedies work.</summary>
    public static string MarginNote =>
        $"Each also holds if servers take up to {TimingJitter.StartDelayMax} to start, and steps come somewhat early or late.";

    /// <summary>The sentences after the remedies that work.</summary>
    public IReadOnlyList<string> Notes => Shortfalls is [] ? [MarginNote] : Shortfalls;

    /// <summary>The sentences on why remedies are missing; empty if the search is complete and has found some.</summary>
    public IReadOnlyList<string> Shortfalls => this switch
    {
        { IsPartial: true } => ["Partial advice: the search was interrupted before all remedies were tried."],
        { WorkingRemedies.Count: 0, TriedKinds.Count: 0 } =>
            ["None of the usual remedies applies to this scenario.", .. LastResort],
        { WorkingRemedies.Count: 0 } =>
            [$"None of these works with a margin, alone or in pairs: {NameList.Join([.. TriedKinds])}.", .. LastResort],
        _ => [],
    };

    private IEnumerable<string> LastResort =>
        Survives ? ["The cluster survives, but to meet the expectation the failure itself must be shorter or smaller."] : [];
}
