using System.Globalization;
using RaftSim.Cli.Commands;
using RaftSim.Cli.Output;
using RaftSim.Cli.Processes;
using RaftSim.Simulation;
using RaftSim.Simulation.Campaigns;
using RaftSim.Verification.Campaigns;

namespace RaftSim.Cli.Campaigns;

/// <summary>Reports the combined results of many worlds: on the screen, and in the file of <c>--results</c>.</summary>
internal static class CampaignReport
{
    /// <summary>Creates an empty record for the worlds of a request.</summary>
    public static CampaignRecord Begin(SimulationRequest request)
    {
        CampaignRecord record = new()
        {
            Program = ProgramInfo.Version,
            Servers = request.Servers,
            Zones = request.Zones,
            Duration = request.Duration,
            Faults = request.Faults,
            HasVariables = request.HasVariables,
            Engine = request.Engine.Name,
        };
        (ulong first, ulong last) = request.FullRange ?? (request.First, request.Last);
        record.Requested.TryAdd(first, last);
        return record;
    }

    /// <summary>Prints the results, up to and including the sum of the trace hashes.</summary>
    public static void Print(CampaignRecord record, TextWriter output)
    {
        SimCampaign campaign = record.Campaign;
        output.WriteLine(campaign.Times);
        output.WriteLine($"faults: {campaign.Faults.Describe(record.Faults.Kinds)}");
        output.WriteLine(CampaignChecks.RequiresStates(record.Engine)
            ? $"reached {campaign.Reached}"
            : $"reached {campaign.Reached}; {record.Engine} need not reach all, because some exist only on builtin");
        CoverageTable.Print(campaign, output);
        foreach (string line in campaign.DescribeUnchecked())
        {
            output.WriteLine(line);
        }

        output.WriteLine($"trace {campaign.TraceSum:x32}");
    }

    /// <summary>Prints the verdict on all worlds together, and returns the exit code.</summary>
    public static int PrintVerdict(SimulationRequest request, CampaignRecord record, Terminal terminal)
    {
        SimCampaign campaign = record.Campaign;
        PrintFailures(campaign, terminal);

        // Seeds, states and faults that one shard lacks may be covered by another, so only the merged report checks them.
        int checksExitCode = request.FullRange is null
            ? Math.Max(
                CampaignChecks.RequireSeeds(record, PrintError),
                CampaignChecks.CheckCoverage(record, request.Requirements, PrintError))
            : 0;
        if (campaign.Failures.Count == 0 && checksExitCode == 0)
        {
            VerdictText.Print(terminal, hasPassed: true, string.Create(
                CultureInfo.InvariantCulture, $"passed: no violations in {campaign.Worlds} worlds"));
        }

        return campaign.Failures.Count > 0 ? 1 : checksExitCode;

        void PrintError(string line) => VerdictText.PrintError(terminal, line);
    }

    /// <summary>Lists every seed that failed, with the command that replays it.</summary>
    public static void PrintFailures(SimCampaign campaign, Terminal terminal)
    {
        if (campaign.Failures.Count > 0)
        {
            VerdictText.Print(terminal, hasPassed: false, string.Create(
                CultureInfo.InvariantCulture, $"FAILED: {campaign.Failures.Count} of {campaign.Worlds} seeds failed"));
        }

        foreach (CampaignFailure failure in campaign.Failures)
        {
            terminal.Out.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"seed {failure.Seed} FAILED after {failure.Time.Rounded()}: {failure.Checker}: {failure.Explanation}"));
            terminal.Out.WriteLine($"replay: {failure.ReplayCommand}");
        }
    }

    /// <summary>Replaces the contents of the file with the record.</summary>
    public static void Save(CampaignRecord record, string file, string directory)
    {
        OptionFile.WithPath("--results", file, directory, path =>
        {
            // If the process is killed while it writes, the old file stays intact.
            string temporary = path + ".new";
            File.WriteAllText(temporary, record.ToJson());
            File.Move(temporary, path, overwrite: true);
            return path;
        });
    }
}
