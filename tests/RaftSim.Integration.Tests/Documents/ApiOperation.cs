using System.Text.Json.Nodes;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>An operation of openapi.json, with its example.</summary>
/// <param name="Routes">Its method and path, followed by the POST twin or the alias without <c>/v1</c>, if it has one.</param>
/// <param name="Node">The operation object.</param>
internal sealed record ApiOperation(IReadOnlyList<(string Method, string Path)> Routes, JsonNode Node)
{
    /// <summary>The media type of JSON.</summary>
    public const string Json = "application/json";

    /// <summary>The <c>operationId</c>.</summary>
    public string Id => (string)Node["operationId"]!;

    /// <summary>The name of the required permission.</summary>
    public string Permission => (string?)Node["x-permission"] ?? throw new InvalidDataException($"{Id} has no x-permission");

    /// <summary>The path and query of the example.</summary>
    public string Url => (string?)Node["x-example-url"] ?? Routes[0].Path;

    /// <summary>The members whose content the example omits, or that may be empty in a response.</summary>
    public IReadOnlyList<string> Varying => [.. Node["x-example-varies"]?.AsArray().GetValues<string>() ?? []];

    /// <summary>The parameter objects.</summary>
    public IEnumerable<JsonNode> Parameters => (Node["parameters"]?.AsArray() ?? []).Select(Follow);

    /// <summary>The forms of the request body by media type; <see langword="null"/> if there is no body.</summary>
    public JsonNode? Body => Node["requestBody"]?["content"];

    /// <summary>The response objects. The first is that of success.</summary>
    public IReadOnlyList<(string Status, JsonNode Node)> Responses =>
        [.. Node["responses"]!.AsObject().Select(static response => (response.Key, Follow(response.Value)))];

    /// <summary>Returns the permissions by name.</summary>
    public static JsonObject Permissions() => ReadDocument()["components"]!["x-permissions"]!.AsObject();

    /// <summary>Returns a component, such as <c>Stale</c> of the kind <c>parameters</c>.</summary>
    public static JsonNode Component(string kind, string name) => ReadDocument()["components"]![kind]![name]!;

    /// <summary>Returns all operations in the order of the document.</summary>
    public static IReadOnlyList<ApiOperation> All() =>
    [
        .. ReadDocument()["paths"]!.AsObject()
            .SelectMany(static path => Follow(path.Value).AsObject()
                .Select(method => (Method: method.Key.ToUpperInvariant(), Path: path.Key, Node: method.Value!)))
            .GroupBy(static route => (string)(route.Node["x-same-as"] ?? route.Node["operationId"])!, StringComparer.Ordinal)
            .Select(static same => new ApiOperation(
                [.. same.Select(static route => (route.Method, route.Path))], same.First().Node)),
    ];

    /// <summary>Returns the target of a reference, or the node itself if it is none.</summary>
    public static JsonNode Follow(JsonNode? node) => (string?)node!["$ref"] is { } reference
        ? reference[2..].Split('/').Aggregate(node.Root, static (part, name) => part[name]!)
        : node;

    /// <summary>Returns the example of a JSON body, which must have one.</summary>
    public JsonNode ExampleOf(JsonNode form) => form["example"] ?? throw new InvalidDataException($"{Id} lacks an example");

    // A JsonNode is not thread-safe, so each test reads its own.
    private static JsonNode ReadDocument() => JsonNode.Parse(Golden.Read("src/RaftSim.Http/openapi.json"))!;
}
