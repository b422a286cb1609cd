using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Cli.Api;
using RaftSim.Cli.Commands.Restart;
using RaftSim.Server;

namespace RaftSim.Cli.Commands;

/// <summary><c>raftsim operator</c>: sends requests to a running cluster through its HTTP API.</summary>
internal static class OperatorCommand
{
    private static readonly Option<bool> _json = ApiOptions.Flag("json", "Prints the server's response as JSON.");
    private static readonly Argument<string?> _server = KnownServers.Argument(ArgumentArity.ZeroOrOne);

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal) => new("operator", "Inspects and manages a running cluster.")
    {
        RaftPeerCommands.Create(terminal),
        SnapshotCommands.Create(terminal),
        SafeToStopCommand.Create(terminal),
        RollingRestartCommand.Create(terminal),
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
            + "Examples:\n"
            + "  raftsim operator autopilot explain\n"
            + "  raftsim operator autopilot explain s3") { _server, _json });
        command.SetAction((parsed, cancellation) => ExplainAsync(parsed, terminal, cancellation));
        return command;
    }

    private static async Task<int> ExplainAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        string response =
            await client.RequestAsync(HttpMethod.Get, "/v1/operator/autopilot/explain", null, "error: ", cancellation);
        try
        {
            if (parsed.GetValue(_server) is { } server)
            {
                response = FilterByServer(server, response);
            }

            if (parsed.GetValue(_json))
            {
                terminal.Out.WriteLine(response);
            }
            else
            {
                ExplanationText.Print(ExplanationView.Parse(response), ApiOptions.Output(parsed, terminal));
            }

            return 0;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new UsageException($"{client.Address} did not respond like a RaftSim server: {e.Message}", e);
        }
    }

    // A server that autopilot has removed appears only in the events, so the lookup falls back to them.
    private static string FilterByServer(string server, string response)
    {
        JsonNode? explanation = JsonNode.Parse(response, documentOptions: new() { AllowDuplicateProperties = false });
        JsonArray[] lists = [.. new[] { explanation?["Servers"], explanation?["Events"] }.OfType<JsonArray>()];
        ServerSelector present = new(server, LabelsIn(lists.Take(1)));
        ServerSelector choice = present.IsUnknown ? new(server, LabelsIn(lists)) : present;
        string id = choice.Require("error: ").Id;
        foreach (JsonArray items in lists)
        {
            items.RemoveAll(item => !id.Equals($"{item?["ID"]}", StringComparison.Ordinal));
        }

        return explanation!.ToJsonString();

        static IEnumerable<ServerLabel> LabelsIn(IEnumerable<JsonArray> lists) => lists.SelectMany(static list => list)
            .Select(static item => new ServerLabel($"{item?["ID"]}", $"{item?["Name"]}", $"{item?["Address"]}"))
            .Where(static label => label.Id.Length > 0).DistinctBy(static label => label.Id, StringComparer.Ordinal);
    }
}
