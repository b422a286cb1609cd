using System.CommandLine;
using RaftSim.Cli.Commands.Evaluation;

namespace RaftSim.Cli.Commands;

/// <summary><c>raftsim autopilot</c>: shows what autopilot would do, without a cluster.</summary>
internal static class AutopilotCommand
{
    private static readonly Option<string?> _table = new("--table")
    {
        Description =
            $"What to evaluate: {string.Join("; ", EvaluationTable.All.Select(table => $"{table.Name} ({table.Description})"))}.",
        HelpName = "NAME",
    };

    private static readonly Option<string?> _input = new("--input")
    {
        Description = "A file to read instead of standard input.",
        HelpName = "FILE",
    };

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal) => new("autopilot", "Shows what autopilot would do, without a cluster.")
    {
        Evaluate(terminal),
    };

    private static Command Evaluate(Terminal terminal)
    {
        const string Description = "Evaluates autopilot's rules: reads and writes one JSON object per line.\n\n"
            + "An invalid line produces {\"error\":...}, and the exit code is then 1. tests/data/Vectors/README.md "
            + "describes the input and output.\n\n"
            + "Example:\n"
            + "  echo '{\"voters\":5,\"healthy_voters\":4}' | raftsim autopilot evaluate --table failure-tolerance\n"
            + "  {\"failure_tolerance\":1,\"quorum\":3}";
        Command command = new("evaluate", Description) { _table, _input };
        command.SetAction((parsed, _) =>
            EvaluationRun.RunAsync(parsed.GetValue(_table), parsed.GetValue(_input), terminal));
        return command;
    }
}
