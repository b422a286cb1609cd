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

    public (ulong Seed, string Checker)? Found { get; set; }
}

/// <summary>
/// Looks for mutations, seed after seed. Those that survive their first seeds share a run, since most of them change little.
/// A find counts only if the mutation fails the seed alone, so sharing can lose a find but never adds one.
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
            Try(seed, group, clean);
        }
    }

    private void Try(ulong seed, Suspect[] group, Outcome clean)
    {
        Outcome outcome = simulator.Run(seed, [.. group.Select(suspect => suspect.Number)]);
        if (group is [Suspect alone])
        {
            alone.HasChangedRun |= outcome.Trace != clean.Trace;
            alone.Found = outcome.Checker is { } checker ? (seed, checker) : null;
        }
        else if (outcome.Checker is not null)
        {
            Try(seed, group[..(group.Length / 2)], clean);
            Try(seed, group[(group.Length / 2)..], clean);
        }
    }
}
