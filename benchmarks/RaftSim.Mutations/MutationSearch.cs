namespace RaftSim.Mutations;

/// <summary>What the search knows of one mutation.</summary>
internal sealed class Suspect(int number, Bug bug)
{
    public int Number => number;

    public Bug Bug => bug;

    /// <summary>The number of seeds that have run its code.</summary>
    public int Reached { get; set; }

    /// <summary>Whether it has changed a run in which it was the only bug.</summary>
    public bool HasChangedRun { get; set; }

    public (Trial Trial, string Checker)? Found { get; set; }
}

/// <summary>
/// Looks for mutations, seed after seed and test after test. Those that survive their first seeds share a run, since most of
/// them change little. A find counts only if the mutation fails alone, so sharing can lose a find but never adds one.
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

        // Other neighbours for each seed, so that no mutation always hides another.
        live = [.. live.OrderBy(suspect => Prng.Hash(seed, (ulong)suspect.Number))];
        IEnumerable<Suspect[]> groups = live.Where(suspect => suspect.Reached <= SeedsAlone).Chunk(1)
            .Concat(live.Where(suspect => suspect.Reached > SeedsAlone).Chunk(together));
        foreach (Suspect[] group in groups)
        {
            Try(new Trial(seed, []), group, clean);
        }
    }

    /// <summary>A test that also fails without a bug finds nothing. Some do, because Core has switches.</summary>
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
            // A run that hangs costs more than many that pass, so its mutations are tried one by one instead of by halves.
            bool isCostly = outcome.Seconds > clean.Seconds * group.Length;
            foreach (Suspect[] part in group.Chunk(isCostly ? 1 : (group.Length + 1) / 2))
            {
                Try(trial, part, clean);
            }
        }
    }
}
