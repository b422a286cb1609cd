using System.CommandLine;
using System.Globalization;
using RaftSim.Cli.Campaigns;
using RaftSim.Verification.Campaigns;

namespace RaftSim.Cli.Commands;

/// <summary><c>raftsim simulate merge</c>: merges the results of several processes or machines into one report.</summary>
internal static class MergeCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal)
    {
        Argument<string[]> files = new("FILES")
        {
            Description = "Files written by simulate --results.",
            Arity = ArgumentArity.OneOrMore,
        };
        Option<string?> results = new("--results") { Description =
            "Also writes the merged results to a file.", HelpName = "FILE" };
        Option<string[]> require = new("--require")
        {
            Description = "A time limit over all worlds together, such as 'commands p99 <= 200ms'. Can be repeated.",
            HelpName = "BOUND",
        };
        Command command = new("merge", "Merges the results of several runs of simulate --results into one report, the same as "
            + "if one process had run all their seeds.\n\n"
            + "Example:\n"
            + "  raftsim simulate merge shard-*.json") { files, results, require };
        command.SetAction(parsed =>
        {
            try
            {
                return Run(parsed.GetValue(files)!, parsed.GetValue(results), parsed.GetValue(require) ?? [], terminal);
            }
            catch (OverflowException e)
            {
                throw new UsageException($"{string.Join(' ', parsed.GetValue(files)!)}: the numbers are too large to add", e);
            }
        });
        return command;
    }

    private static int Run(string[] files, string? results, string[] require, Terminal terminal)
    {
        CampaignRecord merged = Read(files[0], terminal);
        SimulationRequest request = new(0, 0, merged.Servers, merged.Duration, merged.Faults, null, null)
        {
            Zones = merged.Zones,
            HasVariables = merged.HasVariables,
        };
        if (!SimulateArguments.TryReadRequirements(require, ref request, out string requireError))
        {
            throw new UsageException(requireError);
        }

        foreach (string file in files.Skip(1))
        {
            if (!merged.TryAdd(Read(file, terminal), out string error))
            {
                throw new UsageException($"{file}: {error}");
            }
        }

        if (results is not null)
        {
            CampaignReport.Save(merged, results, terminal.CurrentDirectory);
        }

        terminal.Out.WriteLine($"seeds {merged.Seeds}");
        int exitCode = CampaignReport.PrintVerdict(request, merged, terminal);
        terminal.Out.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{merged.Campaign.Worlds} seeds, {merged.Campaign.Simulated.Nanos / 3.6e12:F1} h simulated"));
        CampaignReport.Print(merged, terminal.Out);
        return exitCode;
    }

    private static CampaignRecord Read(string file, Terminal terminal)
    {
        string text = OptionFile.WithPath("merge", file, terminal.CurrentDirectory, InputText.ReadFile);
        return CampaignRecord.TryParse(text, out CampaignRecord record, out string error)
            ? record
            : throw new UsageException($"{file}: {error}");
    }
}
