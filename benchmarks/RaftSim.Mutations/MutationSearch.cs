namespace RaftSim.Mutations;

/// <summary>The search state of one mutation.</summary>
internal sealed class Suspect(int number, Bug bug)
{
    public int Number => number;

    public Bug Bug => bug;

    /// <summary>The number of seeds that have executed the mutated code.</summary>
    public int Reached { get; set; }

    /// <summary>Whether it has changed a run in which it was the only bug.</summary>
    public bool HasChangedRun { get; set; }

    public (Trial Trial, string Checker)? Found { get; set; }
}

/// <summary>
/// Tries to detect mutations, seed by seed and then test by test. Mutants that survive their first seeds are batched into one
/// run, since most of them change little. A detection counts only if the mutant fails in isolation, so batching can cause false
/// negatives but no false positives.
/// </summary>
internal sealed class MutationSearch(Simulator simulator, IReadOnlyList<Bug> bugs, int together)
{
    private const int SeedsAlone = 6;

    public IReadOnlyList<Suspect> Suspects { get; } = [.. bugs.Select((bug, number) => new Suspect(number, bug))];

    public void Try(ulong seed)
    {
        Outcome clean = simulator.Clean(seed);
        Suspect[] live = [.. clean.Reached.Select(number => Suspects[number]).Where(suspect => suspect.Found is null)];
        Array.ForEach(live, suspect => suspect.Reached++);

        // Shuffles the batches for each seed, so that no mutant always masks another.
        live = [.. live.OrderBy(suspect => Prng.Hash(seed, (ulong)suspect.Number))];
        IEnumerable<Suspect[]> groups = live.Where(suspect => suspect.Reached <= SeedsAlone).Chunk(1)
            .Concat(live.Where(suspect => suspect.Reached > SeedsAlone).Chunk(together));
        foreach (Suspect[] group in groups)
        {
            Try(new Trial(seed, []), group, clean);
        }
    }

    /// <summary>
    /// Runs a test against the survivors. Ignores tests that also fail without a bug, as some do because Core has switches.
    /// </summary>
    public void Try(string test)
    {
        Trial trial = new(0, [], test);
        int[] live = [.. Suspects.Where(suspect => suspect.Found is null).Select(suspect => suspect.Number)];
        if (live.Length > 0 && simulator.Run(trial with { Bugs = live }).Checker is not null
            && simulator.Run(trial) is { Checker: null } clean && live.Intersect(clean.Reached).ToArray() is [_, ..] reached)
        {
            Try(trial, Array.ConvertAll(reached, number => Suspects[number]), clean);
        }
    }

    private void Try(Trial trial, Suspect[] group, Outcome clean)
    {
        Outcome outcome = simulator.Run(trial with { Bugs = [.. group.Select(suspect => suspect.Number)] }, clean);
        if (group is [Suspect alone])
        {
            alone.HasChangedRun |= outcome.Trace != clean.Trace;
            alone.Found = outcome.Checker is { } checker ? (trial, checker) : null;
        }
        else if (outcome.Checker is not null)
        {
            // A run that hangs costs more than many that pass, so its mutations are tried one by one instead of by bisection.
            bool isCostly = outcome.Seconds > clean.Seconds * group.Length;
            foreach (Suspect[] part in group.Chunk(isCostly ? 1 : (group.Length + 1) / 2))
            {
                Try(trial, part, clean);
            }
        }
    }
}
