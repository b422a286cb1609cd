using System.Globalization;

namespace RaftSim.Race;

/// <summary>Prints the medians of the rounds. A ratio is the median of the per-round ratios.</summary>
internal sealed class Report(TextWriter output)
{
    public void PrintLimit((double Sync, double SharedSync, double RoundTrip) limit)
    {
        Write($"latency floor of this machine: {limit.Sync + (2 * limit.RoundTrip):0.00} ms");
        Write($"(one fdatasync of {limit.Sync:0.00} ms and two round trips of {limit.RoundTrip:0.000} ms)");
        Write($"with three logs on this disk, as in the race, an fdatasync takes {limit.SharedSync:0.00} ms");
    }

    /// <summary>Prints a table with a row for each client count, cluster and mode.</summary>
    public void PrintRates(
        string unit, RaceSettings settings, RaceResult result, IContender rival, IContender own,
        Func<IContender, IEnumerable<string>> waysOf)
    {
        Write($"");
        Write($"| clients | through | {unit} | spread | ratio | p50 ms | p99 ms | p99 ratio |");
        Write($"|---|---|---|---|---|---|---|---|");
        foreach (int callers in settings.Callers)
        {
            foreach (IContender contender in new[] { rival, own })
            {
                foreach (string way in waysOf(contender))
                {
                    // etcd has only one mode, and all other modes are compared with it.
                    string other = waysOf(rival).Contains(way, StringComparer.Ordinal) ? way : waysOf(rival).First();
                    IReadOnlyList<Load> compared = result.Of(rival.Name, other, callers);
                    Print(callers, $"{contender.Name}, {way}", result.Of(contender.Name, way, callers), compared);
                }
            }
        }
    }

    public void Print(RaceSettings settings, RaceResult result, IContender rival, IContender own)
    {
        PrintRates("commits/s", settings, result, rival, own, contender => contender.Ways.Select(way => way.Way));
        if (settings.Kills > 0)
        {
            Write($"");
            Write($"| leader killed until the next commit | median ms | spread | ratio |");
            Write($"|---|---|---|---|");
            foreach (IContender contender in new[] { rival, own })
            {
                double[] times = [.. result.FailOversOf(contender.Name).Order()];
                double ratio = Median(times) / Median(result.FailOversOf(rival.Name));
                Write($"| {contender.Name} | {Median(times):0} | {times[0]:0} to {times[^1]:0} | {ratio:0.00} |");
            }
        }
    }

    /// <summary>Prints the rate of each path, also relative to the first. A round has one rate for each path.</summary>
    public void PrintReads(string server, string[] paths, double[][] turns)
    {
        Write($"| GET on the {server} | requests/s | ratio | interquartile range of the ratios |");
        Write($"|---|---|---|---|");
        for (int path = 0; path < paths.Length; path++)
        {
            double rate = Median(turns.Select(turn => turn[path]));
            double[] ratios = [.. turns.Select(turn => turn[path] / turn[0]).Order()];
            (double low, double high) = (ratios[ratios.Length / 4], ratios[ratios.Length * 3 / 4]);
            Write($"| {paths[path]} | {rate:0} | {Median(ratios):0.00} | {low:0.00} to {high:0.00} |");
        }

        Write($"");
    }

    /// <summary>Prints a column for each size of a state. All columns have the same metrics.</summary>
    public void PrintSizes(string engine, int[] megabytes, IReadOnlyList<IReadOnlyList<(string Measure, string Result)>> columns)
    {
        Write($"| `{engine}` | {string.Join(" | ", megabytes.Select(static size => $"{size:N0} MB"))} |");
        Write($"|---|{string.Concat(Enumerable.Repeat("---|", megabytes.Length))}");
        for (int row = 0; row < columns[0].Count; row++)
        {
            Write($"| {columns[0][row].Measure} | {string.Join(" | ", columns.Select(column => column[row].Result))} |");
        }
    }

    private void Print(int callers, string name, IReadOnlyList<Load> loads, IReadOnlyList<Load> rival)
    {
        double[] rates = [.. loads.Select(static load => load.PerSecond).Order()];
        double ratio = Ratio(static load => load.PerSecond);
        double half = Median(loads.Select(static load => load.Median));
        double slow = Median(loads.Select(static load => load.Slow));
        double slowRatio = Ratio(static load => load.Slow);
        string rate = string.Create(CultureInfo.InvariantCulture, $"{Median(rates):0} | {rates[0]:0} to {rates[^1]:0}");
        Write($"| {callers} | {name} | {rate} | {ratio:0.00} | {half:0.00} | {slow:0.00} | {slowRatio:0.00} |");

        double Ratio(Func<Load, double> of) => Median(loads.Zip(rival, (one, other) => of(one) / of(other)));
    }

    public static double Median(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        int half = sorted.Length / 2;
        return sorted.Length % 2 == 1 ? sorted[half] : (sorted[half - 1] + sorted[half]) / 2;
    }

    private void Write(FormattableString line) => output.WriteLine(line.ToString(CultureInfo.InvariantCulture));
}
