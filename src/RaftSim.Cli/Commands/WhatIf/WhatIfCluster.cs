using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>A running cluster, of this program or of Nomad, as the cluster of a question. It is only read.</summary>
/// <param name="Cluster">The servers and their settings.</param>
/// <param name="Found">What the cluster reported, in sentences.</param>
/// <param name="Assumed">What it did not report, and what the simulator cannot model, in sentences.</param>
internal sealed record WhatIfCluster(SimScenario Cluster, IReadOnlyList<string> Found, IReadOnlyList<string> Assumed)
{
    private const string Failure = "Error reading the cluster: ";

    /// <summary>Asks any server for all servers, their votes, zones and versions, and the settings.</summary>
    public static async Task<WhatIfCluster> ReadAsync(OperatorClient client, CancellationToken cancellation)
    {
        JsonNode raft = await AskAsync("/v1/operator/raft/configuration");
        JsonNode members = await AskAsync("/v1/agent/members");
        JsonNode settings = await AskAsync("/v1/operator/autopilot/configuration");
        try
        {
            SimScenario cluster = Parse(Describe(raft, members, settings), client.Address);
            return new(cluster, [$"The cluster has {cluster.Servers} servers."], ["The servers have RaftSim's default timing."]);
        }
        catch (Exception e) when (e is InvalidOperationException or JsonException or FormatException)
        {
            throw new UsageException($"{client.Address} did not respond like Nomad's API: {e.Message}", e);
        }

        Task<JsonNode> AskAsync(string path) => client.AskJsonAsync(HttpMethod.Get, path, null, Failure, cancellation);
    }

    private static SimScenario Parse(string lines, string address) =>
        SimScenario.TryRead(lines, null, out SimScenario cluster, out ScenarioMistake? mistake)
            ? cluster
            : throw new UsageException($"{address}: its cluster cannot be simulated: {mistake!.Text}: {mistake.Rule}");

    private static string Describe(JsonNode raft, JsonNode members, JsonNode settings)
    {
        JsonNode[] servers =
            [.. ArrayOf(raft, "Servers").OrderBy(static server => TextOf(server, "Node"), StringComparer.Ordinal)];
        StringBuilder lines = new();
        lines.Append(CultureInfo.InvariantCulture, $"servers {servers.Length}\n");
        foreach ((int number, JsonNode server) in servers.Index())
        {
            string id = TextOf(server, "ID");
            JsonNode? member = ArrayOf(members, "Members").FirstOrDefault(member =>
                string.Equals(TextOf(member, "Tags", "id"), id, StringComparison.Ordinal)
                    || string.Equals(TextOf(member, "Name"), TextOf(server, "Node"), StringComparison.Ordinal));
            Add("zone", TextOf(member, "Tags", "ap_zone"));
            Add("version", TextOf(member, "Tags", "build"));
            Add("upgrade-version", TextOf(member, "Tags", "ap_version"));
            AddIf(TextOf(member, "Tags", "nonvoter") is "1" or "true", "replica");
            AddIf(TextOf(member, "Status") is not ("alive" or "leaving"), "down");

            void Add(string line, string value) => AddIf(value.Length > 0, $"{line} {value}");

            void AddIf(bool isSo, string line)
            {
                if (isSo)
                {
                    lines.Append(CultureInfo.InvariantCulture, $"{line} s{number}\n");
                }
            }
        }

        // Last: a server that has a name is no longer known by its number.
        foreach ((int number, JsonNode server) in servers.Index())
        {
            string node = TextOf(server, "Node") is { Length: > 0 } known and not "(unknown)" ? known : TextOf(server, "ID");
            lines.Append(CultureInfo.InvariantCulture, $"name {node[..NameLength(node)]} s{number}\n");
        }

        IEnumerable<string> values = AutopilotConfigCommands.Options.Where(one => settings[one.Name] is not null)
            .Select(one => $"{one.Name}={settings[one.Name]}");
        return lines.Append(CultureInfo.InvariantCulture, $"autopilot {string.Join(' ', values)}\n").ToString();
    }

    // Without the region.
    private static int NameLength(string node) => node.LastIndexOf('.') is > 0 and int dot ? dot : node.Length;

    private static IEnumerable<JsonNode> ArrayOf(JsonNode? node, string name) =>
        (node?[name] ?? throw new FormatException($"{name} is missing")).AsArray().Select(static item => item!);

    private static string TextOf(JsonNode? node, params string[] path)
    {
        foreach (string name in path)
        {
            node = node?[name];
        }

        return node?.ToString() ?? "";
    }
}
