using System.Text.Json.Nodes;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Generates the end of docs/reference/HTTP_API.md from openapi.json. RAFTSIM_UPDATE_GOLDEN=1 rewrites it.</summary>
[Deterministic]
public sealed class EndpointsPageTests
{
    private const string Page = "docs/reference/HTTP_API.md";

    private const string Marker =
        "<!-- EndpointsPageTests generates the rest of this page from openapi.json. Run it with RAFTSIM_UPDATE_GOLDEN=1. -->";

    private const string AboutEndpoints = """
        | endpoint | purpose | query parameters | [permission](#permissions) |
        |---|---|---|---|
        """;

    private const string AboutCommon = """
        ### Common parameters
        The table above names `stale`, `index` and `wait` where they have an effect. Most endpoints also accept the other two.

        | parameter | description |
        |---|---|
        """;

    private const string AboutPermissions = """
        ### Permissions
        Permissions apply only if [access control](../guides/SECURITY.md#access-control) is enabled. Without access control, every
        client has every permission. The paths below `/v1/acl/` then respond with 400, except `/v1/acl/token/self`.

        | permission | who has it, or the policy that grants it | included in |
        |---|---|---|
        """;

    // The components of openapi.json that the page describes once. An endpoint's row names only the first kind.
    private static readonly string[] _namedParameters = ["Stale", "BlockingIndex", "BlockingWait"];
    private static readonly string[] _impliedParameters = ["Pretty", "Region"];

    [Fact]
    public void The_page_shows_every_operation_of_the_OpenAPI_document()
    {
        string[] parts = Golden.Read(Page).Split(Marker);
        Assert.Equal(2, parts.Length);
        string[] lines =
        [
            parts[0] + Marker,
            "",
            AboutEndpoints,
            .. ApiOperation.All().Select(EndpointRow),
            "",
            AboutCommon,
            .. _namedParameters.Concat(_impliedParameters)
                .Select(static name => ApiOperation.Component("parameters", name))
                .Select(static one => $"| {Code(one["name"])} | {Text(one["description"])} |"),
            "",
            AboutPermissions,
            .. ApiOperation.Permissions().Select(static one => PermissionRow(one.Key, one.Value!)),
        ];

        Golden.Check(Page, string.Join('\n', lines) + "\n");
    }

    private static string EndpointRow(ApiOperation operation)
    {
        (string method, string path) = operation.Routes[0];
        string purpose = $"{Text(operation.Node["summary"])}. {Text(operation.Node["description"])}".TrimEnd();
        string parameters = string.Join("<br>", operation.Parameters.Where(IsShown).Select(Describe));
        return $"| `{method} {path}` | {purpose} | {parameters} | `{operation.Permission}` |";
    }

    // The table of endpoints already says what a policy's permission allows.
    private static string PermissionRow(string name, JsonNode permission)
    {
        string holders = permission["rules"] is { } rules ? Code(rules) : Text(permission["description"]);
        return $"| `{name}` | {holders} | {Code(permission["includedIn"])} |";
    }

    // Parameters without an effect are accepted only for compatibility with Nomad.
    private static bool IsShown(JsonNode parameter) => Text(parameter["in"]) is "query"
        && Text(parameter["description"]) is not "No effect"
        && !IsOneOf(_impliedParameters, parameter);

    private static string Describe(JsonNode parameter)
    {
        string name = Code(parameter["name"]) + ((bool?)parameter["required"] is true ? " (required)" : "");
        return IsOneOf(_namedParameters, parameter) ? name : $"{name}: {Text(parameter["description"])}";
    }

    // An inline parameter is an item of an array, and so has no property name.
    private static bool IsOneOf(string[] components, JsonNode parameter) =>
        parameter.Parent is JsonObject && components.Contains(parameter.GetPropertyName(), StringComparer.Ordinal);

    private static string Text(JsonNode? text) => ((string?)text ?? "").Replace("*", "\\*", StringComparison.Ordinal);

    private static string Code(JsonNode? text) => text is null ? "" : $"`{text}`";
}
