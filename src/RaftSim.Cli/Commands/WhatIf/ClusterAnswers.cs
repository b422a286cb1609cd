using System.Net;
using System.Text.Json.Nodes;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>What one server answers to the reads that describe its cluster.</summary>
internal sealed record ClusterAnswers
{
    private const string Failure = "Error reading the cluster: ";
    private const string RaftPath = "/v1/operator/raft/configuration";
    private const string SettingsPath = "/v1/operator/autopilot/configuration";

    /// <summary>The servers of the Raft configuration; if the token may not read that, those of the health report.</summary>
    public required IReadOnlyList<JsonNode> Servers { get; init; }

    /// <summary>The servers that the membership knows, in all regions.</summary>
    public required IReadOnlyList<JsonNode> Members { get; init; }

    /// <summary>The autopilot settings.</summary>
    public required JsonNode Settings { get; init; }

    /// <summary>The servers of the health report; empty without a report.</summary>
    public required IReadOnlyList<JsonNode> Health { get; init; }

    /// <summary>The time of the health report, by the clock of the asked server.</summary>
    public DateTimeOffset? Date { get; init; }

    /// <summary>The asked server's description of itself; null if it gave none.</summary>
    public JsonNode? Self { get; init; }

    /// <summary>The status of the answer to that read.</summary>
    public HttpStatusCode SelfStatus { get; init; }

    /// <summary>Whether no leader answered, so that the asked server reported what it last knew.</summary>
    public bool IsStale { get; init; }

    /// <summary>Sends the reads. A cluster without a leader can be read, too.</summary>
    public static async Task<ClusterAnswers> AskAsync(OperatorClient client, CancellationToken cancellation)
    {
        var raft = await client.PeekAsync(RaftPath, Failure, cancellation);
        bool isStale = raft.Status == HttpStatusCode.InternalServerError;
        string query = isStale ? "?stale" : "";
        var health = isStale ? default : await client.PeekAsync("/v1/operator/autopilot/health", Failure, cancellation);
        JsonNode[] judged = health.Body?[nameof(Servers)] is JsonArray ? ListIn(health.Body, nameof(Servers)) : [];
        JsonNode[] servers = raft switch
        {
            (HttpStatusCode.OK, { } body, _) => ListIn(body, "Servers"),
            (HttpStatusCode.Forbidden, _, _) when judged.Length > 0 => judged,
            _ => ListIn(await RequireAsync(RaftPath + query), "Servers"),
        };
        JsonNode[] members = ListIn(await RequireAsync("/v1/agent/members"), "Members");
        JsonNode settings = await RequireAsync(SettingsPath + query);
        var self = await client.PeekAsync("/v1/agent/self", Failure, cancellation);
        return new()
        {
            Servers = servers,
            Members = members,
            Settings = settings,
            Health = judged,
            Date = health.Date,
            Self = self.Status == HttpStatusCode.OK ? self.Body : null,
            SelfStatus = self.Status,
            IsStale = isStale,
        };

        async Task<JsonNode> RequireAsync(string path)
        {
            try
            {
                return await client.AskJsonAsync(HttpMethod.Get, path, null, Failure, cancellation);
            }
            catch (UsageException e) when (e.Message.Contains("response code: 403", StringComparison.Ordinal))
            {
                string token = isStale ? "a management token, as there is no leader" : "a token that reads operator and node";
                throw UsageException.Whole($"{e.Message}; --token must give {token}");
            }
        }
    }

    /// <summary>Returns the value at a path of property names as text; empty if the path does not exist.</summary>
    public static string TextOf(JsonNode? node, params string[] path) =>
        path.Aggregate(node, static (outer, name) => outer?[name])?.ToString() ?? "";

    private static JsonNode[] ListIn(JsonNode node, string name) =>
    [
        .. (node[name] ?? throw new FormatException($"{name} is missing")).AsArray()
            .Select(item => item ?? throw new FormatException($"{name} contains null")),
    ];
}
