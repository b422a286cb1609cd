namespace RaftSim.Mutations;

/// <summary>The search state of one mutation.</summary>
internal sealed class Mutant(int number, Bug bug)
{
    public int Number => number;

    public Bug Bug => bug;

    /// <summary>The number of seeds that have executed the mutated code.</summary>
    public int SeedsReached { get; set; }

    /// <summary>Whether it has changed a run in which it was the only bug.</summary>
    public bool HasChangedRun { get; set; }

    public (Trial Trial, string Checker)? Detection { get; set; }
}

/// <summary>
/// Tries to detect mutations, seed by seed and then test by test. Mutants that survive their first seeds are batched into one
/// run, since most of them change little. A detection counts only if the mutant fails in isolation, so batching can cause false
/// negatives but no false positives.
/// </summary>
internal sealed class MutationSearch(Simulator simulator, IReadOnlyList<Bug> bugs, int batchSize)
{
    private const int IsolatedSeeds = 6;

    public IReadOnlyList<Mutant> Mutants { get; } = [.. bugs.Select((bug, number) => new Mutant(number, bug))];

    public void Try(ulong seed)
    {
        Outcome baseline = simulator.Baseline(seed);
        Mutant[] live = [.. baseline.Reached.Select(number => Mutants[number]).Where(mutant => mutant.Detection is null)];
        Array.ForEach(live, mutant => mutant.SeedsReached++);

        // Shuffles the batches for each seed, so that no mutant always masks another.
        live = [.. live.OrderBy(mutant => Prng.Hash(seed, (ulong)mutant.Number))];
        IEnumerable<Mutant[]> groups = live.Where(mutant => mutant.SeedsReached <= IsolatedSeeds).Chunk(1)
            .Concat(live.Where(mutant => mutant.SeedsReached > IsolatedSeeds).Chunk(batchSize));
        foreach (Mutant[] group in groups)
        {
            Try(new Trial(seed, []), group, baseline);
        }
    }

    /// <summary>
    /// Runs a test against the survivors. Ignores tests that also fail without a bug, as some do because Core has switches.
    /// </summary>
    public void Try(string test)
    {
        Trial trial = new(0, [], test);
        int[] live = [.. Mutants.Where(mutant => mutant.Detection is null).Select(mutant => mutant.Number)];
        if (live.Length > 0 && simulator.Run(trial with { Bugs = live }).Checker is not null
            && simulator.Run(trial) is { Checker: null } baseline
                && live.Intersect(baseline.Reached).ToArray() is [_, ..] reached)
        {
            Try(trial, Array.ConvertAll(reached, number => Mutants[number]), baseline);
        }
    }

    private void Try(Trial trial, Mutant[] group, Outcome baseline)
    {
        Outcome outcome = simulator.Run(trial with { Bugs = [.. group.Select(mutant => mutant.Number)] }, baseline);
        if (group is [Mutant single])
        {
            single.HasChangedRun |= outcome.Trace != baseline.Trace;
            if (outcome.Checker is { } checker)
            {
                single.Detection = (trial, checker);
                Console.Error.WriteLine($"{single.Bug.Name} is found by {trial.Test ?? checker}");
            }
        }
        else if (outcome.Checker is not null)
        {
            // A run that hangs costs more than many that pass, so its mutations are tried one by one instead of by bisection.
            bool isCostly = outcome.Seconds > baseline.Seconds * group.Length;
            foreach (Mutant[] part in group.Chunk(isCostly ? 1 : (group.Length + 1) / 2))
            {
                Try(trial, part, baseline);
            }
        }
    }
}
