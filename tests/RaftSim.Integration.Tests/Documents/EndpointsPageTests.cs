using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Generates docs/reference/ENDPOINTS.md from openapi.json. RAFTSIM_UPDATE_GOLDEN=1 rewrites the page.</summary>
[Deterministic]
public sealed class EndpointsPageTests
{
    private const string Introduction = """
        # HTTP endpoints

        This page is generated from [openapi.json](../../src/RaftSim.Http/openapi.json) by `EndpointsPageTests`. Do not edit it:
        change that file, and run the test with `RAFTSIM_UPDATE_GOLDEN=1`. [HTTP_API.md](HTTP_API.md) describes the behaviour,
        and [the texts of errors](HTTP_API.md#errors). openapi.json also has the schema of each response.

        `EndpointExampleTests` sends each example to a cluster, and checks its permission, its status, and the fields and types of
        its response. The values are illustrative, and long lists are shortened.
        """;

    private const string AboutPermissions = """
        ## Permissions
        Permissions apply with [access control](../guides/SECURITY.md#access-control).
        A client sends its token as `X-Nomad-Token` or as
        `Authorization: Bearer`, and a management token has every permission. Without access control, every client has every
        permission, and the paths below `/v1/acl/` respond with 400, except `/v1/acl/token/self`.

        | permission | meaning | policy that grants it | included in |
        |---|---|---|---|
        """;

    private static readonly JsonSerializerOptions _compact = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly JsonSerializerOptions _indented = new(_compact) { WriteIndented = true, NewLine = "\n" };

    private static readonly string[] _first =
    [
        "getAutopilotConfiguration", "setAutopilotConfiguration", "getAutopilotHealth", "getRaftConfiguration", "removeRaftPeer",
    ];

    private static readonly (string Prefix, string Title)[] _sections =
    [
        ("/v1/operator/", "Operator"), ("/v1/status/", "Status"), ("/v1/agent/", "Agent"), ("/v1/var", "Variables"),
        ("/v1/acl/", "Tokens and policies"), ("/", "Other endpoints"),
    ];

    [Fact]
    public void The_page_shows_every_operation_of_the_OpenAPI_document()
    {
        ApiOperation[] operations =
        [
            .. ApiOperation.All().OrderBy(SectionOf)
                .ThenBy(static one => Array.IndexOf(_first, one.Id) is >= 0 and var rank ? rank : _first.Length),
        ];
        string[] lines =
        [
            Introduction, "", "| endpoint | summary | [permission](#permissions) |", "|---|---|---|",
            .. operations.Select(static one =>
                $"| [`{TitleOf(one)}`](#{AnchorOf(one)}) | {Text(one.Node["summary"])} | `{one.Permission}` |"),
            "",
            .. operations.GroupBy(SectionOf)
                .SelectMany(static section => section.SelectMany(Entry).Prepend($"## {_sections[section.Key].Title}\n")),
            AboutPermissions,
            .. ApiOperation.Permissions().Select(static one => $"| `{one.Key}` | {Text(one.Value!["description"])} "
                + $"| {Code(one.Value["rules"])} | {Code(one.Value["includedIn"])} |"),
        ];

        Golden.Check("docs/reference/ENDPOINTS.md", string.Join('\n', lines) + "\n");
    }

    private static int SectionOf(ApiOperation operation) =>
        Array.FindIndex(_sections, section => operation.Routes[0].Path.StartsWith(section.Prefix, StringComparison.Ordinal));

    private static string TitleOf(ApiOperation operation) => $"{operation.Routes[0].Method} {operation.Routes[0].Path}";

    private static string AnchorOf(ApiOperation operation) => string.Concat(TitleOf(operation).Replace(' ', '-')
        .Where(static character => char.IsAsciiLetterOrDigit(character) || character is '-').Select(char.ToLowerInvariant));

    private static string Text(JsonNode? text) => ((string?)text ?? "").Replace("*", "\\*", StringComparison.Ordinal);

    private static string Code(JsonNode? text) => text is null ? "" : $"`{text}`";

    private static IEnumerable<string> Entry(ApiOperation operation) =>
    [
        $"### {TitleOf(operation)}",
        $"{Text(operation.Node["summary"])}. {Text(operation.Node["description"])}".TrimEnd(),
        "",
        $"Permission: [`{operation.Permission}`](#permissions)."
            + string.Concat(operation.Routes.Skip(1).Select(static route => $" Also served as `{route.Method} {route.Path}`.")),
        "",
        .. Parameters(operation),
        .. Fields(operation),
        "```sh", Command(operation), "```", "",
        .. Success(operation),
        "| error | meaning |", "|---|---|",
        .. operation.Responses.Skip(1).Select(static error => $"| {error.Status} | {Text(error.Node["description"])} |"),
        "",
    ];

    private static IEnumerable<string> Parameters(ApiOperation operation)
    {
        ILookup<bool, JsonNode> byEffect =
            operation.Parameters.ToLookup(static one => Text(one["description"]) is not "No effect");
        string ignored = string.Join(", ", byEffect[false].Select(static one => Code(one["name"])));
        return byEffect.Count == 0 ? ["No parameters.", ""] :
        [
            "| parameter | in | type | description |", "|---|---|---|---|",
            .. byEffect[true].Select(static one => $"| {Code(one["name"])}{(IsRequired(one) ? " (required)" : "")} "
                + $"| {one["in"]} | {TypeOf(one["schema"]!)} | {Text(one["description"])} |"),
            .. ignored.Length > 0 ? [$"| {ignored} | query | | No effect |"] : Array.Empty<string>(),
            "",
        ];
    }

    private static bool IsRequired(JsonNode node) => (bool?)node["required"] ?? false;

    private static IEnumerable<string> Fields(ApiOperation operation)
    {
        if (operation.Body?[ApiOperation.Json] is not { } form)
        {
            return [];
        }

        JsonNode schema = ApiOperation.Follow(form["schema"]);
        IEnumerable<string> fields =
            schema["properties"]!.AsObject().Select(static field => $"`{field.Key}` ({TypeOf(field.Value!)})");
        return [$"Fields of the JSON body: {string.Join(", ", fields)}. {Text(schema["description"])}".TrimEnd(), ""];
    }

    private static string TypeOf(JsonNode schema) => schema switch
    {
        _ when (string?)schema["$ref"] is { } reference => reference.Split('/')[^1].ToLowerInvariant(),
        _ when schema["enum"] is JsonArray values => values.GetValues<string>().Contains("true", StringComparer.Ordinal)
            ? "boolean"
            : string.Join(" or ", values.Select(Code)),
        _ when schema["items"] is { } item => $"list of {TypeOf(item)}s",
        _ => schema["type"] is JsonArray types ? string.Join(" or ", types.GetValues<string>()) : Text(schema["type"]),
    };

    private static string Command(ApiOperation operation)
    {
        string method = operation.Routes[0].Method;
        string body = operation switch
        {
            _ when operation.Body?[ApiOperation.Json] is { } form =>
                $" \\\n  -d '{operation.ExampleOf(form).ToJsonString(_compact)}'",
            { Body: not null } => " --data-binary @backup.snap",
            _ => operation.Responses[0].Node["content"]?[ApiOperation.Archive] is null ? "" : " -o backup.snap",
        };
        return "curl" + (method is "GET" ? "" : $" -X {method}")
            + (operation.Permission is "none" ? "" : " -H \"X-Nomad-Token: $NOMAD_TOKEN\"")
            + $" 'http://127.0.0.1:4646{operation.Url}'{body}";
    }

    private static IEnumerable<string> Success(ApiOperation operation)
    {
        (string status, JsonNode response) = operation.Responses[0];
        string head = $"Response {status}: {Text(response["description"])}." + string.Concat(
            (response["headers"]?.AsObject() ?? [])
                .Select(static header => $" Header `{header.Key}`: {Text(header.Value!["description"])}."));
        if (response["content"]?[ApiOperation.Json] is not { } form)
        {
            return [head + (response["content"] is null ? " The body is empty." : $" The body is `{ApiOperation.Archive}`."), ""];
        }

        JsonNode example = operation.ExampleOf(form);
        string omitted = string.Join(
            ", ", operation.Varying.Where(name => example[name] is JsonObject { Count: 0 }).Select(static name => $"`{name}`"));
        string line = example.ToJsonString(_compact);
        return
        [
            head + (omitted.Length > 0 ? $" The example omits the content of {omitted}." : ""), "",
            "```json", line.Length <= 100 ? line : example.ToJsonString(_indented), "```", "",
        ];
    }
}
