using System.Text.Json;

namespace RaftSim.Cli.Commands;

/// <summary>The explanation that the autopilot of a cluster gives through its HTTP API.</summary>
internal sealed record ExplanationView(
    DateTimeOffset Time,
    DateTimeOffset? StateTime,
    DateTimeOffset? NextRound,
    string Problem,
    IReadOnlyList<ServerView> Servers,
    IReadOnlyList<EventView> Events)
{
    private static readonly JsonSerializerOptions _exact = new()
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    /// <summary>Reads a reply; throws <see cref="JsonException"/> if it is not an explanation.</summary>
    public static ExplanationView Parse(string json) => JsonSerializer.Deserialize<ExplanationView>(json, _exact)
        ?? throw new JsonException("it is null");
}

/// <summary>One server of the explanation.</summary>
internal sealed record ServerView(
    string ID,
    string Name,
    string State,
    bool Healthy,
    string HealthReason,
    DateTimeOffset? StableSince,
    string Outlook);

/// <summary>One event of the explanation.</summary>
internal sealed record EventView(DateTimeOffset Time, string Kind, string Text);
