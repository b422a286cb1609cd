using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftSim.Cli.Commands.Status;

/// <summary>The status as one JSON object, which always has all its members.</summary>
internal static class StatusJson
{
    private static readonly JsonSerializerOptions _readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Describes a cluster.</summary>
    public static string Of(ClusterStatus status) => Write(status.Verdict, status.Summary, status);

    /// <summary>Says that the server did not answer.</summary>
    public static string OfFailure(string error) => Write(Verdict.Unknown, error, null);

    private static string Write(Verdict verdict, string summary, ClusterStatus? status) => new JsonObject
    {
        ["Verdict"] = JsonNamingPolicy.KebabCaseLower.ConvertName(verdict.ToString()),
        ["Healthy"] = verdict == Verdict.Healthy,
        ["Summary"] = summary,
        ["Leader"] = status?.Leader,
        ["FailureTolerance"] = status?.FailureTolerance,
        ["Engine"] = status?.Answers.Engine,
        ["Upgrade"] = status is null ? null : AutopilotPlans.UpgradeOf(status),
        ["Autopilot"] = Texts(status is null ? [] : AutopilotPlans.Of(status)),
        ["Next"] = Texts(status is null ? [] : StatusAdvice.For(status)),
        ["Servers"] = new JsonArray([.. (status?.Servers ?? []).Select(Describe)]),
    }.ToJsonString(_readable);

    private static JsonArray Texts(IEnumerable<string> texts) => new([.. texts.Select(static text => (JsonNode)text)]);

    private static JsonObject Describe(StatusServer server) => new()
    {
        ["Name"] = server.Name,
        ["ID"] = server.Label.Id,
        ["Address"] = server.Label.Address,
        ["Role"] = server.Role,
        ["Version"] = server.Version,
        ["Health"] = server.Health,
        ["Lag"] = server.Lag,
        ["LastContact"] = server.Contact?.ToString(),
    };
}
