using System.CommandLine;
using System.Text.Json;
using RaftSim.Cli.Output;

namespace RaftSim.Cli.Commands;

/// <summary><c>raftsim operator</c>: sends requests to a running cluster through its HTTP API.</summary>
internal static class OperatorCommand
{
    private static readonly Option<bool> _json = ApiOptions.Flag("json", "Prints the server's answer, one JSON object.");

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal) => new("operator", "Asks a running cluster.")
    {
        RaftPeerCommands.Create(terminal),
        SnapshotCommands.Create(terminal),
        new Command("autopilot", "What concerns the autopilot.")
        {
            Explain(terminal),
            AutopilotHealthCommand.Create(terminal),
            AutopilotHealthCommand.State(terminal),
            AutopilotConfigCommands.Get(terminal),
            AutopilotConfigCommands.Set(terminal),
        },
    };

    private static Command Explain(Terminal terminal)
    {
        Command command = ApiOptions.AddTo(new("explain", "Says how the autopilot sees every server and why, what it is to do "
            + "next or does not do, and what it has done so far. Any server passes the question on to the leader.\n\n"
            + "Example:\n"
            + "  raftsim operator autopilot explain") { _json });
        command.SetAction((parsed, cancellation) => ExplainAsync(
            ApiOptions.Connect(parsed, terminal), parsed.GetValue(_json), ApiOptions.Show(parsed, terminal), cancellation));
        return command;
    }

    private static async Task<int> ExplainAsync(
        OperatorClient connected, bool asJson, Terminal terminal, CancellationToken cancellation)
    {
        using OperatorClient client = connected;
        string answer = await client.GetAsync("/v1/operator/autopilot/explain", cancellation);
        if (asJson)
        {
            terminal.Out.WriteLine(answer);
            return 0;
        }

        try
        {
            ExplanationText.Print(ExplanationView.Parse(answer), terminal);
            return 0;
        }
        catch (JsonException e)
        {
            throw new UsageException($"{client.Address} gives another answer than servers of this program: {e.Message}", e);
        }
    }
}
