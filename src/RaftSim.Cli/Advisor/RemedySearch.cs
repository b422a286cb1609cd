using RaftSim.Cli.Commands.WhatIf;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Stories;

namespace RaftSim.Cli.Advisor;

/// <summary>
/// Finds the remedies that work, by running them. A remedy works if the cluster survives and meets all expectations under every
/// seed of the scenario, and in 100 more runs with timing jitter (<see cref="Adversity"/>). The seeds that have failed run first,
/// so a useless remedy usually costs one run.
/// </summary>
internal sealed class RemedySearch(WhatIfSubject subject, WhatIfOutcome failed, WhatIfRuns runs)
{
    private const int PairsMax = 3;

    private readonly List<ulong> _seeds = [.. failed.Answer.FromBest.Reverse().Select(static story => story.Seed)];
    private readonly HashSet<string> _asked = new(StringComparer.Ordinal) { failed.Question.Scenario.ToString() };
    private readonly List<(string, string, WhatIfOutcome Outcome)> _working = [];

    /// <summary>Tries the mildest variant of each kind that works. If none does, tries two kinds together.</summary>
    public Advice Run()
    {
        List<RemedyKind> tried = [];
        foreach (RemedyKind kind in new Remedies(failed.Question).Kinds)
        {
            int before = _asked.Count;
            _ = Array.Exists(kind.Variants, Works);
            if (_asked.Count > before)
            {
                tried.Add(kind);
            }
        }

        if (_working.Count == 0)
        {
            // A kind that changes nothing alone, such as the removal of dead servers, can matter after another.
            Remedy[] typical = [.. new Remedies(failed.Question).Kinds.Select(static kind => kind.Typical)];
            _ = typical.SelectMany((one, place) => typical.Skip(place + 1).Select(one.And)).Where(Works).Take(PairsMax).Count();
        }

        return new(_working, [.. tried.Select(static kind => kind.Name)], Advice.LastResortFor(failed), runs.IsInterrupted);
    }

    private bool Works(Remedy remedy)
    {
        if (runs.IsInterrupted || Ask(remedy) is not { } question || OnlyAddsEffort(question)
            || !_asked.Add(question.Scenario.ToString()))
        {
            return false;
        }

        string label = $"trying: {remedy.Text.Split(", wait until ")[0]}";
        RunStory[] stories = runs.Run(_ => question.Scenario, _seeds, label, endsAtFailure: true);
        if (Array.Find(stories, WhatIfOutcome.Fails) is { } failure)
        {
            _seeds.Remove(failure.Seed);
            _seeds.Insert(0, failure.Seed);
            return false;
        }

        if (stories.Length < _seeds.Count || !runs.Passes(seed => Adversity.Vary(question.Scenario, seed), SeedList.Own(), label))
        {
            return false;
        }

        Duration longer = question.Scenario.Duration - failed.Question.Scenario.Duration;
        string cost = remedy.Cost.Replace(Remedies.Time, $"the work takes {longer} longer", StringComparison.Ordinal);
        string text = $"{char.ToUpperInvariant(remedy.Text[0])}{remedy.Text[1..]}.";
        _working.Add((text, cost, new(question, new(stories), _seeds.Count)));
        return true;
    }

    // Whether this remedy's changes are a superset of those of a remedy that already works.
    private bool OnlyAddsEffort(AskedQuestion question) =>
        _working.Exists(known => ChangesOf(known.Outcome.Question).IsSubsetOf(ChangesOf(question)));

    private HashSet<string> ChangesOf(AskedQuestion question) => question.Arguments.Given.Except(failed.Question.Arguments.Given)
        .Select(static given => given.Value?.Split('=') is [string setting, _] ? setting : given.Option)
        .ToHashSet(StringComparer.Ordinal);

    // Not every scenario allows every remedy: with swarm, for example, the seed defines the servers.
    private AskedQuestion? Ask(Remedy remedy)
    {
        try
        {
            return subject.Ask(remedy.Apply(failed.Question.Arguments));
        }
        catch (UsageException)
        {
            return null;
        }
    }
}
