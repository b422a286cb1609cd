using System.Globalization;
using RaftSim.Cli.Output;
using RaftSim.Simulation;

namespace RaftSim.Cli.Campaigns;

/// <summary>Shows per-checker coverage: the share of worlds in which a checker did not pass vacuously.</summary>
internal static class CoverageTable
{
    private const int ColumnsMax = 3;

    /// <summary>Prints the shares in a few columns, the smallest first. Prints nothing if there are no worlds.</summary>
    public static void Print(SimCampaign campaign, TextWriter output)
    {
        string[] cells =
        [
            .. campaign.Judged.OrderBy(checker => checker.Value).Select(checker => string.Create(
                CultureInfo.InvariantCulture, $"{Percent(checker.Value, campaign.Worlds),4} {checker.Key}")),
        ];
        if (cells.Length == 0)
        {
            return;
        }

        int rows = (cells.Length + ColumnsMax - 1) / ColumnsMax;
        output.WriteLine("checkers, with the percentage of worlds in which each had something to check:");
        Columns.Print(output, "", [.. Enumerable.Range(0, rows).Select(row => Row(cells, row, rows))]);
    }

    // The cells are ordered down the columns.
    private static string[] Row(string[] cells, int row, int rows) =>
        [.. Enumerable.Range(0, ColumnsMax).Select(column => cells.ElementAtOrDefault(row + (column * rows)) ?? "")];

    // Rounds down: 100 % means every world, and 0 % means less than one in a hundred.
    private static string Percent(ulong covered, ulong worlds) =>
        string.Create(CultureInfo.InvariantCulture, $"{(UInt128)covered * 100 / worlds}%");
}
