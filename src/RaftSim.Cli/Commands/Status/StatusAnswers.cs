using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftSim.Cli.Commands.Status;

/// <summary>What one server says about its cluster. A part is null if it was denied, failed or came too late.</summary>
internal sealed record StatusAnswers
{
    /// <summary>The beginning of an error's text.</summary>
    public const string Failure = "Error reading the status: ";

    private const string Autopilot = "/v1/operator/autopilot/";

    /// <summary>The Raft address of the server that the asked one follows; empty for none.</summary>
    public string Followed { get; init; } = "";

    /// <summary>The Raft address of the leader; empty if none answered.</summary>
    public string Leader { get; init; } = "";

    /// <summary>The Raft addresses of the configuration, which need no token.</summary>
    public IReadOnlyList<string>? Peers { get; init; }

    /// <summary>The asked server's copy of the Raft configuration.</summary>
    public JsonObject? Raft { get; init; }

    /// <summary>The members that the asked server knows.</summary>
    public JsonObject? Members { get; init; }

    /// <summary>The autopilot settings.</summary>
    public JsonObject? Settings { get; init; }

    /// <summary>The leader's health report.</summary>
    public JsonObject? Health { get; init; }

    /// <summary>Autopilot's explanation, which Nomad does not have.</summary>
    public JsonObject? Explanation { get; init; }

    /// <summary>The right that the token lacks for the most useful part; null if it has it.</summary>
    public string? MissingRight { get; init; }

    /// <summary>Asks a server. Throws <see cref="UsageException"/> if it does not answer at all.</summary>
    /// <param name="client">The client.</param>
    /// <param name="timeout">The time for its first answer, and again for all the others.</param>
    /// <param name="cancellation">Ends the requests.</param>
    public static async Task<StatusAnswers> AskAsync(OperatorClient client, TimeSpan timeout, CancellationToken cancellation)
    {
        ApiReply first = await GetAsync("/v1/status/leader?stale");
        if (Read(first) is not JsonValue followed)
        {
            throw UsageException.Whole(
                Failure + (first.Status == 200 ? $"{client.Address} did not respond like a RaftSim server" : first.Problem));
        }

        // A server without a leader would hold a request for the leader for seconds.
        bool follows = $"{followed}".Length > 0;
        Task<ApiReply> leader = GetAsync("/v1/status/leader", follows);
        Task<ApiReply> health = GetAsync(Autopilot + "health", follows);
        Task<ApiReply> explanation = GetAsync(Autopilot + "explain", follows);
        Task<ApiReply> settings = GetAsync(Autopilot + "configuration?stale", follows);
        Task<ApiReply> peers = GetAsync("/v1/status/peers?stale");
        Task<ApiReply> raft = GetAsync("/v1/operator/raft/configuration?stale");
        Task<ApiReply> members = GetAsync("/v1/agent/members");
        await Task.WhenAll(leader, health, explanation, settings, peers, raft, members);
        string confirmed = TextOf(Read(await leader));
        (ApiReply best, string right) = confirmed.Length > 0 ? (await health, "operator:read") : (await members, "node:read");
        return new()
        {
            Followed = $"{followed}",
            Leader = confirmed,
            Peers = (Read(await peers) as JsonArray)?.Select(static address => TextOf(address)).ToArray(),
            Raft = Read(await raft) as JsonObject,
            Members = Read(await members) as JsonObject,
            Settings = Read(await settings) as JsonObject,
            Health = confirmed.Length > 0 ? Read(await health) as JsonObject : null,
            Explanation = Read(await explanation) as JsonObject,
            MissingRight = best.Status == 403 ? right : null,
        };

        async Task<ApiReply> GetAsync(string path, bool isAsked = true) =>
            isAsked ? await client.ExchangeAsync(HttpMethod.Get, path, null, timeout, cancellation) : new(ApiReply.NotSent, "");
    }

    /// <summary>Returns the objects in a list of an answer; none if there is no such list.</summary>
    public static JsonObject[] ListIn(JsonObject? answer, string name) =>
        [.. (answer?[name] as JsonArray ?? []).OfType<JsonObject>()];

    /// <summary>Returns the value at a path of property names as text; empty if the answer has another shape.</summary>
    public static string TextOf(JsonNode? node, params string[] path) =>
        $"{path.Aggregate(node, static (outer, name) => (outer as JsonObject)?[name]) as JsonValue}";

    /// <summary>Returns the body of an answer; null for an error. The report on an unhealthy cluster has status 429.</summary>
    public static JsonNode? Read(ApiReply reply)
    {
        try
        {
            JsonNode? body = reply.Status is 200 or 429
                ? JsonNode.Parse(reply.Body, documentOptions: new() { AllowDuplicateProperties = false })
                : null;

            // Texts are decoded lazily, and half of a surrogate pair would fail later.
            _ = body?.ToJsonString();
            return body;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
