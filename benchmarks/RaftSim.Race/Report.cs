using System.Globalization;

namespace RaftSim.Race;

/// <summary>Prints the medians of the rounds. A ratio is the median of the per-round ratios.</summary>
internal sealed class Report(TextWriter output)
{
    public void PrintLatencyFloor((double Sync, double SharedSync, double RoundTrip) floor)
    {
        Write($"latency floor of this machine: {floor.Sync + (2 * floor.RoundTrip):0.00} ms");
        Write($"(one fdatasync of {floor.Sync:0.00} ms and two round trips of {floor.RoundTrip:0.000} ms)");
        Write($"with three logs on this disk, as in the race, an fdatasync takes {floor.SharedSync:0.00} ms");
    }

    /// <summary>Prints a table with a row for each client count, cluster and mode.</summary>
    public void PrintRates(
        string unit, RaceSettings settings, RaceResult result, ICluster baseline, ICluster subject,
        Func<ICluster, IEnumerable<string>> modesOf)
    {
        Write($"");
        Write($"| clients | through | {unit} | spread | ratio | p50 ms | p99 ms | p99 ratio |");
        Write($"|---|---|---|---|---|---|---|---|");
        foreach (int clients in settings.Clients)
        {
            foreach (ICluster cluster in new[] { baseline, subject })
            {
                foreach (string mode in modesOf(cluster))
                {
                    // etcd has only one mode, and all other modes are compared with it.
                    string other = modesOf(baseline).Contains(mode, StringComparer.Ordinal) ? mode : modesOf(baseline).First();
                    IReadOnlyList<Load> compared = result.Of(baseline.Name, other, clients);
                    Print(clients, $"{cluster.Name}, {mode}", result.Of(cluster.Name, mode, clients), compared);
                }
            }
        }
    }

    public void Print(RaceSettings settings, RaceResult result, ICluster baseline, ICluster subject) =>
        PrintRates("commits/s", settings, result, baseline, subject, cluster => cluster.WriteModes.Select(mode => mode.Mode));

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

    private void Print(int clients, string name, IReadOnlyList<Load> loads, IReadOnlyList<Load> baseline)
    {
        double[] rates = [.. loads.Select(static load => load.PerSecond).Order()];
        double ratio = Ratio(static load => load.PerSecond);
        double mid = Median(loads.Select(static load => load.Median));
        double p99 = Median(loads.Select(static load => load.P99));
        double p99Ratio = Ratio(static load => load.P99);
        string rate = string.Create(CultureInfo.InvariantCulture, $"{Median(rates):0} | {rates[0]:0} to {rates[^1]:0}");
        Write($"| {clients} | {name} | {rate} | {ratio:0.00} | {mid:0.00} | {p99:0.00} | {p99Ratio:0.00} |");

        double Ratio(Func<Load, double> of) => Median(loads.Zip(baseline, (one, other) => of(one) / of(other)));
    }

    public static double Median(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        int mid = sorted.Length / 2;
        return sorted.Length % 2 == 1 ? sorted[mid] : (sorted[mid - 1] + sorted[mid]) / 2;
    }

    private void Write(FormattableString line) => output.WriteLine(line.ToString(CultureInfo.InvariantCulture));
}
