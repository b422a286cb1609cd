using RaftSim.WhatIf.Reports;

namespace RaftSim.WhatIf.Advisor;

/// <summary>
/// Finds the remedies that work, by running them. A remedy works if the cluster survives and meets all expectations under every
/// seed of the scenario, and in 100 more runs with timing jitter (<see cref="TimingJitter"/>). The seeds that have failed run
/// first, so a useless remedy usually costs one run.
/// </summary>
internal sealed class RemedySearch(IWhatIfInput input, WhatIfOutcome failed, IWhatIfRunner runner)
{
    private const int PairsMax = 3;

    private readonly List<ulong> _seeds = [.. failed.Result.FromBest.Reverse().Select(static report => report.Seed)];
    private readonly SortedSet<string> _attempted = new(StringComparer.Ordinal) { failed.WhatIf.Scenario.ToString() };
    private readonly List<(string, string, WhatIfOutcome Outcome)> _working = [];

    /// <summary>Finds the mildest working variant of each kind. If there is none, tries pairs of kinds.</summary>
    public Advice Run()
    {
        List<RemedyKind> tried = [];
        foreach (RemedyKind kind in new Remedies(failed.WhatIf).Kinds)
        {
            int before = _attempted.Count;
            CollectWorking(kind.Variants, limit: 1);
            if (_attempted.Count > before)
            {
                tried.Add(kind);
            }
        }

        if (_working.Count == 0)
        {
            // A kind that changes nothing alone, such as the removal of dead servers, can matter after another.
            Remedy[] medians = [.. new Remedies(failed.WhatIf).Kinds.Select(static kind => kind.MedianVariant)];
            CollectWorking(medians.SelectMany((one, index) => medians.Skip(index + 1).Select(one.And)), PairsMax);
        }

        return new(_working, [.. tried.Select(static kind => kind.Name)], failed.Survives, runner.IsInterrupted);
    }

    // Tries the remedies in order, and stops when the given number of them work.
    private void CollectWorking(IEnumerable<Remedy> remedies, int limit)
    {
        int target = _working.Count + limit;
        foreach (Remedy remedy in remedies)
        {
            if (TryRemedy(remedy) && _working.Count == target)
            {
                return;
            }
        }
    }

    // Runs a remedy, and adds it to the working ones if it passes.
    private bool TryRemedy(Remedy remedy)
    {
        WhatIfScenario? whatIf = runner.IsInterrupted ? null : TryBuild(remedy);
        if (whatIf is null || IsRedundant(whatIf) || !_attempted.Add(whatIf.Scenario.ToString()))
        {
            return false;
        }

        string label = $"trying: {remedy.ShortText ?? remedy.Text}";
        RunReport[] reports = runner.Run(_ => whatIf.Scenario, _seeds, label, failFast: true);
        if (Array.Find(reports, WhatIfOutcome.Fails) is { } failure)
        {
            _seeds.Remove(failure.Seed);
            _seeds.Insert(0, failure.Seed);
            return false;
        }

        if (reports.Length < _seeds.Count
            || !runner.Passes(seed => TimingJitter.Vary(whatIf.Scenario, seed), WhatIfScenario.AuxiliarySeeds(), label))
        {
            return false;
        }

        Duration extraTime = whatIf.Scenario.Duration - failed.WhatIf.Scenario.Duration;
        string cost =
            remedy.Cost.Replace(Remedies.TimePlaceholder, $"the work takes {extraTime} longer", StringComparison.Ordinal);
        string text = $"{char.ToUpperInvariant(remedy.Text[0])}{remedy.Text[1..]}.";
        _working.Add((text, cost, new(whatIf, new(reports), _seeds.Count)));
        return true;
    }

    // Whether this remedy's changes are a superset of those of a remedy that already works.
    private bool IsRedundant(WhatIfScenario whatIf) =>
        _working.Exists(known => ChangesOf(known.Outcome.WhatIf).IsSubsetOf(ChangesOf(whatIf)));

    private SortedSet<string> ChangesOf(WhatIfScenario whatIf) => new(
        whatIf.Arguments.Options.Except(failed.WhatIf.Arguments.Options)
            .Select(static argument => argument.Value?.Split('=') is [string setting, _] ? setting : argument.Option),
        StringComparer.Ordinal);

    // Not every scenario allows every remedy: with swarm, for example, the seed defines the servers.
    private WhatIfScenario? TryBuild(Remedy remedy)
    {
        try
        {
            return input.BuildScenario(remedy.Apply(failed.WhatIf.Arguments));
        }
        catch (WhatIfException)
        {
            return null;
        }
    }
}
