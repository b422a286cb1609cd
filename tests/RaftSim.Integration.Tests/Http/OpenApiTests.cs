using System.Text.Json;
using System.Text.Json.Nodes;
using Json.Schema;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.OpenApi;
using Microsoft.OpenApi.Reader;
using RaftSim.Autopilot;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests that the OpenAPI document matches the API.</summary>
public sealed class OpenApiTests
{
    private const string DocumentPath = "/v1/openapi.json";
    private const string Variable = "/v1/var/{path}";
    private const string SafeToStop = "/v1/operator/safe-to-stop";
    private static readonly string[] _methods = ["GET", "PUT", "POST", "DELETE"];

    [Fact]
    public async Task The_document_is_valid()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator());
        Reply reply = await api.SendAsync("GET", DocumentPath);

        ReadResult read = OpenApiDocument.Parse(reply.Text, "json");

        Assert.Empty(read.Diagnostic!.Errors.Concat(read.Diagnostic.Warnings).Select(problem => $"{problem}"));
        Assert.NotEmpty(read.Document!.Paths);
    }

    // NSwag cannot resolve a path item, and generators read an integer without a format as 32 bits.
    [Theory]
    [InlineData("pathItems")]
    [InlineData("\"integer\"(?!, \"format\")")]
    public void The_document_has_nothing_that_breaks_a_generator(string pattern) =>
        Assert.DoesNotMatch(pattern, Golden.Read("src/RaftSim.Http/openapi.json"));

    [Fact]
    [Vetted]
    public async Task The_document_has_every_route_and_method()
    {
        await using WebApplication app = OperatorWebHost.Create(new FakeOperator(), "127.0.0.1:0");
        app.MapVariables(new FakeOperator());
        string[] routes = [.. ((IEndpointRouteBuilder)app).DataSources.SelectMany(source => source.Endpoints)
            .Select(endpoint => endpoint.DisplayName!).Where(name => name.StartsWith('/') && !name.EndsWith('*'))];
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator());
        ParsedDocument described = await ParsedDocument.ReadAsync(api);
        Assert.Equal(routes.Order(StringComparer.Ordinal), described.Paths.Order(StringComparer.Ordinal));

        foreach (string path in NonEmpty(routes))
        {
            foreach (string method in _methods)
            {
                bool isServed = (await api.SendAsync(method, path)).Status is not (404 or 405);
                Assert.True(isServed == described.Has(path, method), $"{method} {path}: served {isServed}");
            }
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Slow]
    public async Task Every_reply_of_a_cluster_is_as_described(bool hasZones)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(3, null, hub: new(), _ => new VariableStore(), options =>
        {
            if (hasZones)
            {
                options.Meta[ServerTraits.ZoneTag] = options.Name;
                options.InitialAutopilot = options.InitialAutopilot with { EnableRedundancyZones = true };
            }
        });
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        await TestBed.HealthAsync(leader, state => (state.RedundancyZones.Count == 3) == hasZones);
        await using ApiServer atLeader = await ApiServer.StartAsync(leader);
        await using ApiServer atOther = await ApiServer.StartAsync(others[0]);
        ParsedDocument described = await ParsedDocument.ReadAsync(atLeader);

        foreach (ApiServer api in new[] { atLeader, atOther })
        {
            // The first pass transfers leadership, and a new leader has no health yet.
            await cluster.StabilizeAsync();
            await described.CheckAsync(api, 200, "PUT", Variable, "?lock-acquire", """{"Items":{"k":"v"},"Lock":{"ID":"x"}}""");
            await described.CheckAsync(api, 200, "GET", Variable, "");
            await described.CheckAsync(api, 409, "DELETE", Variable, "");
            await described.CheckReadsAsync(api, 200, "", "?pretty", "?stale", "?format=prometheus");
            await described.CheckReadsAsync(api, 0, "?stale=x", "?region=elsewhere", "?type=client");
            await described.CheckAsync(api, 200, "PUT", "/v1/operator/autopilot/configuration", "?cas=1", "{}");
            await described.CheckAsync(api, 400, "PUT", "/v1/operator/autopilot/configuration", "", "{");
            await described.CheckAsync(api, 400, "PUT", "/v1/operator/raft/transfer-leadership", "?id=x");
            await described.CheckAsync(
                api, 200, "POST", "/v1/operator/raft/transfer-leadership", $"?address={others[0].Address}");
            await described.CheckAsync(api, 429, "GET", SafeToStop, "?server=s1&server=s2");
            await described.CheckAsync(api, 500, "DELETE", "/v1/operator/raft/peer", "?id=x");
        }

        await cluster.StabilizeAsync();
        await others[1].KillAsync().DefaultTimeout();
        await TestBed.HealthAsync(leader, state => !state.Healthy || state.Servers.Count == 2);
        await described.CheckReadsAsync(atLeader, 0, "");
        await others[0].KillAsync().DefaultTimeout();
        await described.CheckReadsAsync(atLeader, 0, "?stale");
    }

    /// <summary>The document in the form that a program uses.</summary>
    private sealed class ParsedDocument(JsonNode document)
    {
        private readonly Dictionary<string, JsonSchema> _schemas = new(StringComparer.Ordinal);

        public IEnumerable<string> Paths =>
            document["paths"]!.AsObject().Select(path => path.Key).Where(path => !path.EndsWith('}'));

        public static async Task<ParsedDocument> ReadAsync(ApiServer api) =>
            new(JsonNode.Parse((await api.SendAsync("GET", DocumentPath)).Text)!);

        public bool Has(string path, string method) => Follow(document["paths"]![path]!)[method.ToLowerInvariant()] is not null;

        /// <summary>
        /// Sends each query to every path that can be read, and compares the replies with the document. Status 0
        /// accepts any status.
        /// </summary>
        public async Task CheckReadsAsync(ApiServer api, int status, params string[] queries)
        {
            foreach (string path in NonEmpty(Paths.Where(path => Has(path, "GET"))))
            {
                foreach (string query in queries)
                {
                    // These paths return an error if access control is off.
                    bool isOff = status == 200 && path.StartsWith("/v1/acl/", StringComparison.Ordinal)
                        && path is not "/v1/acl/token/self";
                    bool lacksParameter = status == 200 && path is SafeToStop;
                    await CheckAsync(api, isOff || lacksParameter ? 400 : status, "GET", path, query);
                }
            }
        }

        public async Task CheckAsync(ApiServer api, int status, string method, string path, string query, string? body = null)
        {
            Reply reply = await api.SendAsync(method, path.Replace("{path}", "a/b", StringComparison.Ordinal) + query, body);
            string what = $"{method} {path}{query}: {reply.Status} {reply.ContentType} {reply.Text}";
            Assert.True(status == 0 || status == reply.Status, what);
            JsonNode operation = Follow(document["paths"]![path]!)[method.ToLowerInvariant()]!;
            JsonNode? response = operation["responses"]![$"{reply.Status}"];
            Assert.True(response is not null, what);
            JsonNode? content = Follow(response)["content"];
            if (content is null)
            {
                Assert.True(reply.Bytes.Length == 0, what);
                return;
            }

            JsonNode? form = content[reply.ContentType!.Split(';')[0]];
            Assert.True(form is not null, what);
            if (reply.ContentType is "application/json")
            {
                EvaluationResults result = SchemaOf(form["schema"]!).Evaluate(
                    JsonSerializer.Deserialize<JsonElement>(reply.Bytes),
                    new EvaluationOptions { OutputFormat = OutputFormat.List });
                Assert.True(result.IsValid, $"{what}\n{JsonSerializer.Serialize(result)}");
            }
        }

        private JsonNode Follow(JsonNode node) => (string?)node["$ref"] is { } reference
            ? reference[2..].Split('/').Aggregate(document, (part, name) => part[name]!)
            : node;

        // JSON Schema does not support components, so they are converted to definitions. A reply must not contain any
        // member that its schema lacks.
        private JsonSchema SchemaOf(JsonNode schema)
        {
            string text = schema.ToJsonString();
            if (!_schemas.TryGetValue(text, out JsonSchema? known))
            {
                JsonObject whole = new()
                {
                    ["$defs"] = document["components"]!["schemas"]!.DeepClone(),
                    ["allOf"] = new JsonArray(schema.DeepClone()),
                };
                Close(whole);
                known = JsonSchema.FromText(
                    whole.ToJsonString().Replace("#/components/schemas/", "#/$defs/", StringComparison.Ordinal));
                _schemas[text] = known;
            }

            return known;
        }

        private static void Close(JsonNode? node)
        {
            if (node is JsonObject { } schema && schema["properties"] is JsonObject)
            {
                schema.TryAdd("additionalProperties", false);
            }

            foreach (JsonNode? part in node switch
            {
                JsonObject members => members.Select(member => member.Value).ToArray(),
                JsonArray items => [.. items],
                _ => [],
            })
            {
                Close(part);
            }
        }
    }
}
