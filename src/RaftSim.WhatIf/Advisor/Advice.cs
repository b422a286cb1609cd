using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Advisor;

/// <summary>The remedies for a scenario in which the cluster is lost or an expectation fails.</summary>
/// <param name="WorkingRemedies">Each remedy that works in all runs, as a sentence, with its cost and outcome.</param>
/// <param name="TriedKinds">The kinds of remedies that were run.</param>
/// <param name="LastResort">The fallback advice if no remedy works.</param>
/// <param name="IsPartial">Whether the search was interrupted.</param>
internal sealed record Advice(
    IReadOnlyList<(string Text, string Cost, WhatIfOutcome Outcome)> WorkingRemedies, IReadOnlyList<string> TriedKinds,
        string LastResort,
    bool IsPartial)
{
    /// <summary>The sentences after the remedies that work.</summary>
    public IReadOnlyList<string> Notes => this switch
    {
        { IsPartial: true } => ["Partial advice: the search was interrupted before all remedies were tried."],
        { WorkingRemedies.Count: 0, TriedKinds.Count: 0 } => ["None of the usual remedies applies to this scenario.", LastResort],
        { WorkingRemedies.Count: 0 } =>
            [$"None of these works with a margin, alone or in pairs: {NameList.Join([.. TriedKinds])}.", LastResort],
        _ => [$"Each also holds if servers take up to {TimingJitter.StartDelayMax} to start, and steps come somewhat "
            + "early or late."],
    };

    /// <summary>Returns what an operator can do if no remedy works.</summary>
    public static string LastResortFor(WhatIfOutcome failed) => failed switch
    {
        _ when failed.Result.FromBest.Any(static report => report.HasDataLoss) =>
            "If a majority has lost its data, recover the intact server with the longest log. Only if none is intact, restore a "
                + "snapshot: save one regularly, on another machine.",
        { Survives: true } => "The cluster survives, but to meet the expectation the failure itself must be shorter or smaller.",
        { WhatIf.Product: Product.RaftSim } =>
            "Writes resume when a majority of the voters is back with its data. If that cannot happen, use 'raftsim storage "
                + "recover': see \"Permanent loss of quorum\" in docs/guides/RECOVERY.md.",
        _ => "Writes resume when a majority of the voters is back with its data. If that cannot happen, restart the remaining "
            + "servers with a raft/peers.json that lists only them, as Nomad's guide to outage recovery describes.",
    };
}
