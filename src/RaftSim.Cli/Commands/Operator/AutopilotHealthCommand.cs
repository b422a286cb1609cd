using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Client;

namespace RaftSim.Cli.Commands;

/// <summary>
/// <c>raftsim operator autopilot health</c> and <c>state</c>. Their output matches Nomad's commands: an unhealthy cluster is an
/// error.
/// </summary>
internal static class AutopilotHealthCommand
{
    private static readonly string[] _jsonPropertyOrder =
    [
        "Healthy", "FailureTolerance", "Servers", "Leader", "Voters", "RedundancyZones", "ReadReplicas", "Upgrade",
        "OptimisticFailureTolerance",
    ];

    private static readonly string[] _columns =
    [
        "ID", "Name", "Address", "SerfStatus", "Version", "Leader", "Voter", "Healthy", "LastContact", "LastTerm", "LastIndex",
        "StableSince",
    ];

    private static readonly Option<bool> _json = ApiOptions.Flag("json", "Prints one JSON object.");

    /// <summary>Creates <c>health</c>.</summary>
    public static Command Create(Terminal terminal)
    {
        Command command = ApiOptions.AddTo(new Command(
            "health", "Prints the health of the cluster. Exits with 1 if it is not healthy.\n\n"
                + "Examples:\n"
                + "  raftsim operator autopilot health\n"
                + "  raftsim operator autopilot health -json") { _json });
        command.SetAction((parsed, cancellation) => RunAsync(parsed, terminal, cancellation));
        return command;
    }

    /// <summary>Creates <c>state</c>.</summary>
    public static Command State(Terminal terminal)
    {
        Command command = ApiOptions.AddTo(new Command(
            "state", "Prints the full autopilot state as JSON.\n\nExample:\n  raftsim operator autopilot state"));
        command.SetAction(async (parsed, cancellation) =>
        {
            using OperatorClient client = ApiOptions.Connect(parsed, terminal);
            terminal.Out.Write(await client.RequestAsync(
                HttpMethod.Get, "/v1/operator/autopilot/state?pretty", null, "Error querying Autopilot state: ", cancellation));
            return 0;
        });
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        JsonObject health = (await client.RequestJsonAsync(
            HttpMethod.Get, ClusterHealth.Path, null, "Error querying Autopilot health: ", cancellation)).AsObject();
        if (parsed.GetValue(_json))
        {
            IEnumerable<KeyValuePair<string, JsonNode?>> ordered = _jsonPropertyOrder.Where(health.ContainsKey)
                .Select(name => KeyValuePair.Create(name, health[name]?.DeepClone()));
            terminal.Out.WriteLine(new JsonObject(ordered).ToJsonString());
            return 0;
        }

        IEnumerable<string> voters = (health["Voters"] as JsonArray ?? []).Select(static id => PlainText.EscapeCell($"{id}"));
        terminal.Out.WriteOneLine($"Healthy: {health["Healthy"]}");
        terminal.Out.WriteOneLine($"FailureTolerance: {health["FailureTolerance"]}");
        terminal.Out.WriteOneLine($"Leader: {health["Leader"]}");
        terminal.Out.WriteLine($"Voters:  \n\t{string.Join('\n', voters)}");
        terminal.Out.WriteLine("Servers: ");
        TextTable.Print(ApiOptions.Output(parsed, terminal), _columns,
            [.. (health["Servers"] as JsonArray ?? []).Select(server => _columns.Select(name => Cell(server!, name)).ToArray())]);
        return 0;
    }

    private static string Cell(JsonNode server, string name)
    {
        string text = $"{server[name]}";
        return name is "StableSince" && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out DateTimeOffset time)
            ? time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss '+0000 UTC'", CultureInfo.InvariantCulture)
            : text;
    }
}
