using static System.FormattableString;

namespace RaftSim.Mutations;

/// <summary>Measures the CPU time that default worlds need to find each planted bug, in one or two checkouts.</summary>
internal static class PlantedBugBenchmark
{
    // Enough for JIT compilation to finish, so that its time is not attributed to a bug.
    private const int WarmUpSeeds = 150;

    private const int RateSeeds = 150;

    /// <summary>Interleaves the checkouts, so that machine load affects them equally.</summary>
    public static void Run(IReadOnlyList<Simulator> simulators, IReadOnlyList<string> names, ulong first, int seeds)
    {
        _ = MeasureRates(simulators, first + RateSeeds, WarmUpSeeds);
        Print("virtual seconds per second", MeasureRates(simulators, first, RateSeeds), rate => $"{rate:F0}");
        List<Search[]> rows = [];
        for (int bug = 0; bug < names.Count; bug++)
        {
            rows.Add([.. simulators.Select(simulator => Find(simulator, bug, first, seeds))]);
            Print(names[bug], rows[^1], each => $"{each.Seconds,6:F1} s {each.Seeds,5} {each.Checker}");
        }

        Search[][] columns = [.. simulators.Select((_, column) => rows.Select(row => row[column]).ToArray())];
        Print("missed", columns, column => $"{column.Count(each => each.Checker is Search.Missed)}");
        Print("all", columns, column => $"{column.Sum(each => each.Seconds),6:F1} s {column.Sum(each => each.Seeds),5}");
        if (columns is [Search[] current, Search[] other])
        {
            double ratio = current.Sum(each => each.Seconds) / other.Sum(each => each.Seconds);
            double mean = Math.Exp(current.Zip(other, (one, two) => Math.Log(one.Seconds / two.Seconds)).Average());
            Console.WriteLine(Invariant($"ratio of the sums {ratio:F2}, geometric mean of the ratios {mean:F2}"));
        }
    }

    private static double[] MeasureRates(IReadOnlyList<Simulator> simulators, ulong first, int seeds)
    {
        (double Virtual, double Spent)[] sums = new (double, double)[simulators.Count];
        for (ulong seed = first; seed < first + (ulong)seeds; seed++)
        {
            for (int i = 0; i < sums.Length; i++)
            {
                Outcome outcome = simulators[i].Baseline(seed);
                sums[i] = (sums[i].Virtual + outcome.VirtualSeconds, sums[i].Spent + outcome.Seconds);
            }
        }

        return Array.ConvertAll(sums, sum => sum.Virtual / sum.Spent);
    }

    private static Search Find(Simulator simulator, int bug, ulong first, int seeds)
    {
        double seconds = 0;
        for (int done = 0; done < seeds; done++)
        {
            Outcome outcome = simulator.Run(first + (ulong)done, bug);
            seconds += outcome.Seconds;
            if (outcome.Checker is { } checker)
            {
                _ = simulator.Baseline(first + (ulong)done);
                return new Search(checker, done + 1, seconds);
            }
        }

        return new Search(Search.Missed, seeds, seconds);
    }

    private static void Print<T>(string name, T[] cells, Func<T, FormattableString> format) =>
        Console.WriteLine($"{name,-46}{string.Concat(cells.Select(cell => Invariant(format(cell)).PadRight(40)))}".TrimEnd());

    private sealed record Search(string Checker, int Seeds, double Seconds)
    {
        public const string Missed = "MISSED";
    }
}
