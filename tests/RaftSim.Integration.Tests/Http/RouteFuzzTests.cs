using System.Collections.ObjectModel;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http;
using RaftSim.Http.Control;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Http;

/// <summary>
/// Sends mutated requests to every route of a real server. Its network is in memory, so no address in a request is dialed or
/// resolved. The memory of the whole process is counted, so no other test may run meanwhile.
/// </summary>
[TestGroup(TestGroup.Exclusive)]
public sealed class RouteFuzzTests
{
    private const string Secret = "2b778dd9-f5f1-6f29-b4b4-9a5fa948757a";
    private const string Settings = "/v1/operator/autopilot/configuration";
    private const int CountPerMethod = 40;
    private const int CountPerBody = 300;
    private const long BytesPerByte = 200;
    private const long FixedBytes = 4 << 20;

    private static readonly string[] _methods = ["GET", "PUT", "POST", "DELETE"];
    private static readonly string[] _headers = ["Authorization", "Digest", "Host", "Origin", "X-Nomad-Token"];

    // A parameter that is not listed here gets the value 1.
    private static readonly Dictionary<string, string> _values = new(StringComparer.Ordinal)
    {
        ["address"] = "127.0.0.1:1", ["format"] = "prometheus", ["id"] = FakeOperator.IdOf(0), ["node"] = "s1.global",
        ["prefix"] = "2b", ["region"] = "global", ["type"] = "server", ["wait"] = "1ms",
    };

    // A route gets the bodies whose key is in its path, or all of them if no key matches.
    private static readonly (string Key, string Body)[] _bodies =
    [
        ("autopilot", """{"CleanupDeadServers":true,"LastContactThreshold":"1s","MaxTrailingLogs":250,"MinQuorum":1}"""),
        ("bootstrap", $$"""{"BootstrapSecret":"{{FakeOperator.IdOf(1)}}"}"""),
        ("token", """{"Name":"board","Type":"client","Policies":["board"],"Global":false,"ExpirationTTL":"8h"}"""),
        ("token", $$"""{"AccessorID":"{{FakeOperator.IdOf(0)}}","Type":"management","ExpirationTime":"2100-01-01T00:00:00Z"}"""),
        ("policy", """{"Name":"board","Description":"reads","Rules":"operator { policy = \"read\" }"}"""),
        ("var/", """{"Namespace":"default","Items":{"user":"admin","motto":"caf\u00e9"}}"""),
        ("var/", """{"Lock":{"ID":"mine","TTL":"10s","LockDelay":1000000000}}"""),
        ("lab", """{"Action":"resume","Server":"s1"}"""),
    ];

    // Every request gets a result or one clear line, with at most 4 MiB of memory and 200 bytes for each byte that was
    // sent, whatever size it claims. No body is read for a caller without rights. The server still writes afterwards.
    [Theory]
    [InlineData(false, null)]
    [InlineData(true, null)]
    [InlineData(true, Secret)]
    [Slow]
    public async Task Every_route_survives_malformed_requests(bool needsTokens, string? token)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            1, null, new LoopbackHub(), _ => new VariableStore(), options => options.RpcHoldTimeout = Duration.Milliseconds(20));
        (LocalServer server, _) = await cluster.StabilizeAsync();
        await using WebApplication app = Create(cluster, server, needsTokens);
        app.MapVariables(server);
        await app.StartAsync();
        TestServer api = app.GetTestServer();
        JsonNode document = JsonNode.Parse(await ManageAsync(api, "GET", "/v1/openapi.json"))!;
        byte[] archive = await ManageAsync(api, "GET", "/v1/operator/snapshot");
        string[] routes = RoutesOf(app, document);
        Assert.Contains("/ui/lab", routes);

        Mutator mutator = new(seed: 1);
        HashSet<int> statuses = [];
        foreach (string route in NonEmpty(routes.Order(StringComparer.Ordinal)))
        {
            foreach (Sent sent in NonEmpty(_methods.SelectMany(method => RequestsTo(document, route, method, archive, mutator))))
            {
                // The mutator may leave the secret in a header intact.
                bool mayBeRead = !needsTokens || token is not null || route is "/v1/acl/bootstrap"
                    || sent.Header is ("X-Nomad-Token", Secret) or ("Authorization", "Bearer " + Secret);
                statuses.Add(await CheckAsync(api, sent with { Token = token }, mayBeRead));
            }
        }

        Assert.Superset(new HashSet<int> { 200, 400, 403, 404, 405, 500 }, statuses);
        Assert.Equal("true"u8.ToArray(), await ManageAsync(api, "PUT", Settings, _bodies[0].Body));
        await app.StopAsync();
    }

    // The bootstrap token is deleted, so only the record of the bootstrap shows that there was one. A join may invite a server,
    // but none is at its address.
    [Fact]
    public async Task After_the_bootstrap_no_request_without_a_token_reaches_the_log()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(1, null, new LoopbackHub(), _ => new VariableStore());
        (LocalServer server, _) = await cluster.StabilizeAsync();
        await using WebApplication app = Create(cluster, server, needsTokens: true);
        app.MapVariables(server);
        await app.StartAsync();
        TestServer api = app.GetTestServer();
        JsonNode document = JsonNode.Parse(await ManageAsync(api, "GET", "/v1/openapi.json"))!;
        byte[] archive = await ManageAsync(api, "GET", "/v1/operator/snapshot");
        JsonNode first = JsonNode.Parse(await ManageAsync(api, "POST", "/v1/acl/bootstrap"))!;
        await ManageAsync(api, "DELETE", $"/v1/acl/token/{first["AccessorID"]}");
        await cluster.StabilizeAsync();
        LogIndex before = server.Status.LastIndex;

        foreach (string route in NonEmpty(RoutesOf(app, document)))
        {
            foreach (string method in _methods)
            {
                await MeasureAsync(api, RequestsTo(document, route, method, archive, new(seed: 1)).First());
            }
        }

        await cluster.StabilizeAsync();
        Assert.Equal(before, server.Status.LastIndex);
        await app.StopAsync();
    }

    private static string[] RoutesOf(WebApplication app, JsonNode document) =>
    [
        .. app.Services.GetRequiredService<EndpointDataSource>().Endpoints.Select(endpoint => endpoint.DisplayName!)
            .Where(name => name.StartsWith('/')).Append("/*")
            .Union(document["paths"]!.AsObject().Select(path => path.Key), StringComparer.Ordinal),
    ];

    private static WebApplication Create(LocalCluster cluster, LocalServer server, bool needsTokens) =>
        OperatorWebHost.Create(server, "127.0.0.1:0", builder =>
        {
            builder.WebHost.UseTestServer();
            builder.Services.AddSingleton(
                new ClusterControl(cluster, known => known.Name, cluster.AddServerAsync, (_, _) => { }));
            if (needsTokens)
            {
                builder.Services.Configure<OperatorApiOptions>(options =>
                {
                    options.Access.Enabled = true;
                    options.Access.Tokens.Add(new AccessToken { Secret = Secret, IsManagement = true });
                });
            }
        });

    private static async Task<byte[]> ManageAsync(TestServer api, string method, string path, string body = "")
    {
        Sent sent = new(method, path, "", Encoding.UTF8.GetBytes(body)) { Token = Secret };
        (Reply reply, _, _) = await MeasureAsync(api, sent);
        Assert.True(reply.Status == 200, reply.Text);
        return reply.Bytes;
    }

    private static IEnumerable<Sent> RequestsTo(JsonNode document, string route, string method, byte[] archive, Mutator mutator)
    {
        JsonNode? operation = Follow(document, document["paths"]![route])?[method.ToLowerInvariant()];
        string[] pairs = [.. (operation?["parameters"]?.AsArray() ?? [])
            .Select(parameter => (string)Follow(document, parameter)!["name"]!)
            .Select(name => $"{name}={_values.GetValueOrDefault(name, "1")}").Append("pretty")];
        string[] own = [.. _bodies.Where(one => route.Contains(one.Key, StringComparison.Ordinal)).Select(one => one.Body)];
        string[] texts = own.Length > 0 ? own : [.. _bodies.Select(one => one.Body)];
        bool isArchive = route.EndsWith("snapshot", StringComparison.Ordinal);

        // The rest of the path is a name, or an id.
        int open = route.IndexOfAny(['*', '{']);
        string directory = open < 0 ? route : route[..open];
        string example = route.Contains("token", StringComparison.Ordinal) ? FakeOperator.IdOf(0) : "board";
        string name = open < 0 ? "" : example;
        Sent valid = new(method, directory + name, pairs[0], isArchive ? archive : Encoding.UTF8.GetBytes(texts[0]));

        int count = operation is null && open < 0 ? CountPerMethod / 10 : CountPerMethod;
        bool takesBody = method is "PUT" or "POST" && (own.Length > 0 || operation?["requestBody"] is not null);
        return
        [
            valid,
            valid with { Claimed = 1 << 30 },
            .. mutator.Texts([string.Join('&', pairs), .. pairs]).Take(count).Select(query => valid with { Query = query }),
            .. mutator.Texts([name + "/"]).Take(open < 0 ? 1 : count).Select(rest => valid with { Path = directory + rest }),
            .. _headers.Zip(
                mutator.Texts([Secret, "Bearer " + Secret, "http://localhost:4646"]),
                (header, value) => valid with { Header = (header, value) }),
            .. (isArchive ? mutator.Bytes([archive]) : mutator.Texts(texts).Select(Encoding.UTF8.GetBytes))
                .Take(takesBody ? CountPerBody : 1).Select(body => valid with { Body = body }),
        ];
    }

    private static JsonNode? Follow(JsonNode document, JsonNode? node) => (string?)node?["$ref"] is { } reference
        ? reference[2..].Split('/').Aggregate(document, (part, name) => part[name.Replace("~1", "/", StringComparison.Ordinal)]!)
        : node;

    private static async Task<int> CheckAsync(TestServer api, Sent sent, bool mayBeRead)
    {
        (Reply reply, bool isRead, long allocated) = await MeasureAsync(api, sent);
        long bound = FixedBytes + (BytesPerByte * sent.Length);
        if (allocated > bound)
        {
            // The first use of a route loads code and fills caches.
            (_, _, allocated) = await MeasureAsync(api, sent);
        }

        bool isLine = reply.Text is { Length: > 0 and <= 1_000 } text && !text.Any(char.IsControl)
            && !text.Contains("failed to handle the request", StringComparison.Ordinal);
        string? problem = reply switch
        {
            _ when allocated > bound => $"{allocated} bytes were allocated",
            _ when isRead && (!mayBeRead || reply.Status == StatusCodes.Status403Forbidden) => "the body was read",
            { Status: < 400 or 429 } or { Status: 404 or 405, Bytes: [] } => null,

            // A conflict shows the current variable.
            { Status: 409, Bytes: [(byte)'{', ..] } when JsonNode.Parse(reply.Bytes)!["ModifyIndex"] is not null => null,
            _ => isLine ? null : "that is not one clear line",
        };
        if (problem is not null)
        {
            Assert.Fail($"{problem}: {reply.Status} {reply.Text}\n{sent} {Encoding.UTF8.GetString(sent.Body)}");
        }

        return reply.Status;
    }

    private static async Task<(Reply Reply, bool IsRead, long Allocated)> MeasureAsync(TestServer api, Sent sent)
    {
        await using MemoryStream body = new(sent.Body);
        long before = GC.GetTotalAllocatedBytes();
        HttpContext answered = await api.SendAsync(context =>
        {
            HttpRequest request = context.Request;
            request.Method = sent.Method;
            request.Path = new PathString(sent.Path);

            // The first value counts, so no read waits long for a change.
            request.QueryString = new((sent.Query.Contains("index", StringComparison.Ordinal) ? "?wait=1ms&" : "?") + sent.Query);
            request.Body = PipeReader.Create(body, new StreamPipeReaderOptions(leaveOpen: true)).AsStream();
            request.ContentLength = sent.Claimed ?? sent.Body.Length;
            request.Headers["X-Nomad-Token"] = sent.Token;
            if (sent.Header is (string name, string value))
            {
                request.Headers[name] = value;
            }
        }).DefaultTimeout();
        await using MemoryStream bytes = new();
        await answered.Response.Body.CopyToAsync(bytes);
        Reply reply = new(
            (HttpStatusCode)answered.Response.StatusCode, ReadOnlyDictionary<string, string>.Empty, bytes.ToArray());
        return (reply, body.Position > 0, GC.GetTotalAllocatedBytes() - before);
    }

    private sealed record Sent(string Method, string Path, string Query, byte[] Body)
    {
        public string? Token { get; init; }

        public (string Name, string Value)? Header { get; init; }

        public long? Claimed { get; init; }

        public int Length => Path.Length + Query.Length + Body.Length + (Header?.Value.Length ?? 0);
    }
}
