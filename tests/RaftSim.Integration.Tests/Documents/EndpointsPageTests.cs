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

        This page lists every endpoint of the HTTP API, with its parameters, the permission that it needs, and an example.
        [HTTP_API.md](HTTP_API.md) explains how the API behaves, and [what its error messages mean](HTTP_API.md#errors).
        [openapi.json](../../src/RaftSim.Http/openapi.json) has the schema of each response.

        The values in the examples are illustrative, and long lists are shortened. `EndpointExampleTests` sends each example to a
        cluster, and checks its permission, its status, and the fields and types of its response.

        `EndpointsPageTests` generates this page from openapi.json. To change the page, change that file, and run the test with
        `RAFTSIM_UPDATE_GOLDEN=1`.
        """;

    private const string AboutCommon = """
        ## Common parameters and errors
        Many endpoints share the following parameters and errors. The entry of each endpoint names the ones that apply to it. An
        entry may also name ignored parameters, which have no effect, and are accepted only for compatibility with Nomad.
        """;

    private const string ParameterHeader = "| parameter | in | type | description |\n|---|---|---|---|";
    private const string ErrorHeader = "| error | meaning |\n|---|---|";

    private const string AboutPermissions = """
        ## Permissions
        Permissions apply only if [access control](../guides/SECURITY.md#access-control) is enabled. A client then sends its token
        in the header `X-Nomad-Token`, or as `Authorization: Bearer`. A management token has every permission.

        Without access control, every client has every permission. The paths below `/v1/acl/` then respond with 400, except
        `/v1/acl/token/self`.

        | permission | meaning | policy that grants it | included in |
        |---|---|---|---|
        """;

    private static readonly JsonSerializerOptions _compact = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly JsonSerializerOptions _indented = new(_compact) { WriteIndented = true, NewLine = "\n" };

    private static readonly string[] _first =
    [
        "getAutopilotConfiguration", "setAutopilotConfiguration", "getAutopilotHealth", "getRaftConfiguration", "removeRaftPeer",
    ];

    // The components of openapi.json that the page describes once.
    private static readonly string[] _commonParameters = ["Stale", "Pretty", "Region", "BlockingIndex", "BlockingWait"];

    private static readonly string[] _commonErrors =
        ["BadRequest", "Forbidden", "TooSlow", "TooLarge", "TooManyQueries", "Failed", "Busy"];

    private static readonly (string Prefix, string Title)[] _sections =
    [
        ("/v1/operator/", "Operator"), ("/v1/status/", "Status"), ("/v1/agent/", "Agent"), ("/v1/var", "Variables"),
        ("/v1/acl/", "Tokens and policies"), ("/", "Other endpoints"),
    ];

    [Fact]
    public void The_page_shows_every_operation_of_the_OpenAPI_document()
    {
        ApiOperation[] operations = [.. ApiOperation.All().OrderBy(SectionOf).ThenBy(RankOf)];
        string[] lines =
        [
            Introduction, "", "| endpoint | summary | [permission](#permissions) |", "|---|---|---|",
            .. operations.Select(static one =>
                $"| [`{TitleOf(one)}`](#{AnchorOf(one)}) | {Text(one.Node["summary"])} | `{one.Permission}` |"),
            "",
            .. CommonSection(operations),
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

    private static int RankOf(ApiOperation operation)
    {
        int rank = Array.IndexOf(_first, operation.Id);
        return rank >= 0 ? rank : _first.Length;
    }

    private static string TitleOf(ApiOperation operation) => $"{operation.Routes[0].Method} {operation.Routes[0].Path}";

    private static string AnchorOf(ApiOperation operation) => string.Concat(TitleOf(operation).Replace(' ', '-')
        .Where(static character => char.IsAsciiLetterOrDigit(character) || character is '-').Select(char.ToLowerInvariant));

    private static string Text(JsonNode? text) => ((string?)text ?? "").Replace("*", "\\*", StringComparison.Ordinal);

    private static string Code(JsonNode? text) => text is null ? "" : $"`{text}`";

    private static IEnumerable<string> CommonSection(ApiOperation[] operations)
    {
        IEnumerable<JsonNode> parameters = _commonParameters.Select(static name => ApiOperation.Component("parameters", name));
        IEnumerable<string> errors = operations.SelectMany(static one => one.Responses)
            .Where(static response => IsCommon(response.Node))
            .Select(ErrorRow)
            .Distinct(StringComparer.Ordinal)
            .Order(StringComparer.Ordinal);
        return [AboutCommon, "", .. Table(ParameterHeader, parameters.Select(ParameterRow)), .. Table(ErrorHeader, errors)];
    }

    private static IEnumerable<string> Entry(ApiOperation operation) =>
    [
        $"### {TitleOf(operation)}",
        $"{Text(operation.Node["summary"])}. {Text(operation.Node["description"])}".TrimEnd(),
        "",
        $"Permission: [`{operation.Permission}`](#permissions)."
            + string.Concat(operation.Routes.Skip(1).Select(static route => $" Also served as `{route.Method} {route.Path}`.")),
        "",
        CommonLine(operation),
        "",
        .. Table(ParameterHeader, operation.Parameters.Where(static one => !IsCommon(one) && !IsIgnored(one))
            .Select(ParameterRow)),
        .. Fields(operation),
        "```sh", Command(operation), "```", "",
        .. Success(operation),
        .. Table(ErrorHeader, operation.Responses.Skip(1).Where(static error => !IsCommon(error.Node)).Select(ErrorRow)),
    ];

    private static string CommonLine(ApiOperation operation)
    {
        IEnumerable<string> errors = operation.Responses.Where(static one => IsCommon(one.Node)).Select(static one => one.Status);
        string line = Sentence("Common parameters", operation.Parameters.Where(IsCommon).Select(NameOf))
            + Sentence("Ignored parameters", operation.Parameters.Where(IsIgnored).Select(NameOf))
            + Sentence("[Common errors](#common-parameters-and-errors)", errors);
        return line.TrimEnd();
    }

    private static string Sentence(string label, IEnumerable<string> items)
    {
        string list = string.Join(", ", items);
        return list.Length == 0 ? "" : $"{label}: {list}. ";
    }

    private static string[] Table(string header, IEnumerable<string> rows)
    {
        string body = string.Join('\n', rows);
        return body.Length == 0 ? [] : [header, body, ""];
    }

    private static string ParameterRow(JsonNode parameter) =>
        $"| {NameOf(parameter)}{(IsRequired(parameter) ? " (required)" : "")} "
        + $"| {parameter["in"]} | {TypeOf(parameter["schema"]!)} | {Text(parameter["description"])} |";

    private static string ErrorRow((string Status, JsonNode Node) error) =>
        $"| {error.Status} | {Text(error.Node["description"])} |";

    private static string NameOf(JsonNode parameter) => Code(parameter["name"]);

    // An inline parameter is an item of an array, and so has no property name.
    private static bool IsCommon(JsonNode node) => node.Parent is JsonObject
        && _commonParameters.Concat(_commonErrors).Contains(node.GetPropertyName(), StringComparer.Ordinal);

    private static bool IsIgnored(JsonNode parameter) => Text(parameter["description"]) is "No effect";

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
            _ when operation.Responses[0].Node["content"]?[ApiOperation.Archive] is not null =>
                " \\\n  --fail -o backup.snap.tmp && mv backup.snap.tmp backup.snap",
            _ => "",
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
