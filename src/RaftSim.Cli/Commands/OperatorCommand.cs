using System.CommandLine;
using System.Text.Json;
using RaftSim.Cli.Output;

namespace RaftSim.Cli.Commands;

/// <summary><c>raftsim operator</c>: sends requests to a running cluster through its HTTP API.</summary>
internal static class OperatorCommand
{
    private static readonly Option<bool> _json = ApiOptions.Flag("json", "Prints the server's response as JSON.");

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal) => new("operator", "Inspects and manages a running cluster.")
    {
        RaftPeerCommands.Create(terminal),
        SnapshotCommands.Create(terminal),
        new Command("autopilot", "Inspects and configures autopilot.")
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
        Command command = ApiOptions.AddTo(new("explain", "Explains each server's health, what autopilot will or will not do "
            + "next, and what it has done so far. Any server forwards the request to the leader.\n\n"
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
            throw new UsageException($"{client.Address} did not respond like a RaftSim server: {e.Message}", e);
        }
    }
}
