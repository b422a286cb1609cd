using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Http.Verdict;

namespace RaftSim.Cli.Commands.Status;

/// <summary>Formats the status as one JSON object, in which every property is always present.</summary>
internal static class StatusJson
{
    private static readonly JsonSerializerOptions _readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Returns the JSON for a cluster's status.</summary>
    public static string Of(ClusterStatus status) => Write(status.Verdict, status.Summary, status);

    /// <summary>Returns the JSON for a server that did not respond.</summary>
    public static string OfFailure(string error) => Write(StatusVerdict.Unknown, error, null);

    private static string Write(StatusVerdict verdict, string summary, ClusterStatus? status) => new JsonObject
    {
        ["Verdict"] = JsonNamingPolicy.KebabCaseLower.ConvertName(verdict.ToString()),
        ["Healthy"] = verdict == StatusVerdict.Healthy,
        ["Summary"] = summary,
        ["Leader"] = status?.Leader,
        ["FailureTolerance"] = status?.FailureTolerance,
        ["Engine"] = status?.Facts.Engine,
        ["Upgrade"] = status is null ? null : new UpgradeProgress(status).Summary,
        ["Autopilot"] = StringArray(status is null ? [] : AutopilotPlans.Of(status)),
        ["Notes"] = StringArray(status is null ? [] : AutopilotPlans.NotesOf(status)),
        ["Reasons"] = StringArray(status?.Reasons ?? []),
        ["Next"] = StringArray(status is null ? [] : StatusAdvice.For(status)),
        ["Servers"] = new JsonArray([.. (status?.Servers ?? []).Select(Describe)]),
    }.ToJsonString(_readable);

    private static JsonArray StringArray(IEnumerable<string> values) => new([.. values.Select(static text => (JsonNode)text)]);

    private static JsonObject Describe(StatusServer server) => new()
    {
        ["Name"] = server.Name,
        ["ID"] = server.Label.Id,
        ["Address"] = server.Label.Address,
        ["Role"] = server.Role.ToWord(),
        ["Version"] = server.Version,
        ["CodeVersion"] = server.CodeVersion,
        ["Health"] = server.Health.ToWord(),
        ["Lag"] = server.Lag,
        ["LastContact"] = server.LastContact?.ToString(),
        ["Zone"] = server.Zone,
        ["UpgradeVersion"] = server.UpgradeVersion,
        ["NonVoterReason"] = server.NonVoterReason,
    };
}
