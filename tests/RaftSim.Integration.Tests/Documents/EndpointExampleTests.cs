using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Sends the examples of openapi.json to a cluster with access control.</summary>
[Vetted]
public sealed class EndpointExampleTests
{
    // These create what the other examples read.
    private static readonly string[] _first = ["bootstrapAcl", "writeAclPolicy", "createAclToken", "writeVariable"];

    // These destroy what the other examples need.
    private static readonly string[] _last =
    [
        "deleteVariable", "deleteAclToken", "deleteAclPolicy", "restoreSnapshot", "removeRaftPeer", "forceLeave",
        "transferLeadership", "leave",
    ];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Every_example_needs_its_permission_and_gets_its_response(bool usesTwinsAndAliases)
    {
        await using LocalCluster cluster =
            await TestBed.StartAsync(5, null, new LoopbackHub(), static _ => new VariableStore(), TestBed.KeepDeadServers);
        LocalServer first = cluster.Servers[0];
        await cluster.StabilizeAsync();
        await TestBed.LeadAsync(cluster, first);
        await cluster.StabilizeAsync();
        await using ApiServer api = await ApiServer.StartAsync(first, static options => options.Access.Enabled = true);
        ExampleRunner runner = new(cluster, api, usesTwinsAndAliases);

        foreach (ApiOperation operation in ApiOperation.All().OrderBy(static one =>
            Array.IndexOf(_first, one.Id) is >= 0 and var rank ? rank - _first.Length : Array.IndexOf(_last, one.Id) + 1))
        {
            await runner.RunAsync(operation);
        }

        // Force-leave also responds with 200 for an unknown server, so only the result shows that it had an effect.
        AutopilotState state = await TestBed.HealthAsync(cluster.Servers[1], static state => state.Servers.Count == 2);
        Assert.Equal(
            ["s2.global", "s3.global"], state.Servers.Select(static one => one.Server.Name).Order(StringComparer.Ordinal));
        Assert.True(runner.Differences.Count == 0, string.Join('\n', runner.Differences));
    }

    [Theory]
    [InlineData("""{"a":1,"b":[true]}""", """{"b":[false,true],"a":2}""", true)]
    [InlineData("""{"a":1}""", """{"a":"1"}""", false)]
    [InlineData("""{"a":1}""", """{"a":1,"b":null}""", false)]
    [InlineData("""{"a":"x"}""", """{"a":null}""", false)]
    [InlineData("""[{"a":1}]""", """[{"a":1},{"b":1}]""", false)]
    [InlineData("[1]", "[]", false)]
    public void Shapes_are_equal_only_with_the_same_fields_and_types(string one, string other, bool areEqual) => Assert.Equal(
        areEqual, JsonShape.Of(JsonNode.Parse(one)).Equals(JsonShape.Of(JsonNode.Parse(other)), StringComparison.Ordinal));

    /// <summary>Runs examples one after another, and keeps the tokens and values that later ones need.</summary>
    private sealed class ExampleRunner(LocalCluster cluster, ApiServer api, bool usesTwinsAndAliases)
    {
        private const string UnknownSecret = "00000000-0000-4000-8000-000000000000";

        // The values of the examples that differ in this cluster.
        private readonly Dictionary<string, string> _values = new(StringComparer.Ordinal)
        {
            ["127.0.0.1:4657"] = cluster.Servers[1].Address.Value,
        };

        // By permission: the secret of a token with only that permission, and of one with all others that policies can grant.
        private readonly Dictionary<string, (string Allowed, string? Refused)> _secrets = new(StringComparer.Ordinal)
        {
            ["none"] = ("", null),
        };

        private byte[] _archive = [];

        /// <summary>The responses that differ from their examples.</summary>
        public List<string> Differences { get; } = [];

        public async Task RunAsync(ApiOperation operation)
        {
            await PrepareAsync(operation.Id);
            (string allowed, string? refused) = _secrets[operation.Permission];
            if (refused is not null)
            {
                RequireStatus("403", await SendAsync(operation, refused), $"{operation.Id} without {operation.Permission}");
            }

            if (operation.Permission is "valid")
            {
                RequireStatus("200", await SendAsync(operation, ""), $"{operation.Id} without a token");
            }

            Reply response = await SendAsync(operation, allowed);
            RequireStatus(operation.Responses[0].Status, response, operation.Id);
            CompareBody(operation, response);
            await RememberAsync(operation, response);
        }

        private static void RequireStatus(string status, Reply response, string what) => Assert.True(
            response.Status == int.Parse(status, CultureInfo.InvariantCulture),
            $"{what}: expected {status}, but got {response.StatusCode}: {response.Text}");

        private static string TextOf(Reply response, string name) => $"{JsonNode.Parse(response.Bytes)![name]}";

        private static string PolicyOf(string permission) => permission.Replace(':', '-');

        private async Task PrepareAsync(string id)
        {
            LocalServer first = cluster.Servers[0];
            switch (id)
            {
                case "restoreSnapshot":
                    object token = new { Type = "client", Policies = (string[])["dropped"] };
                    await PutAsync("token", token, _secrets["management"].Allowed);
                    break;
                case "removeRaftPeer":
                    await cluster.Servers[3].KillAsync().DefaultTimeout();
                    await cluster.Servers[4].KillAsync().DefaultTimeout();
                    await TestBed.HealthAsync(first, static state =>
                        state.Servers.Count(static one => one.Server.NodeStatus == NodeStatus.Failed) == 2);
                    break;
                case "leave":
                    await TestBed.HealthAsync(
                        first, state => state.Healthy && state.Leader == cluster.Servers[1].Status.Id);
                    break;
            }
        }

        private async Task RememberAsync(ApiOperation operation, Reply response)
        {
            JsonNode? example = operation.Responses[0].Node["content"]?[ApiOperation.Json]?["example"];
            switch (operation.Id)
            {
                case "bootstrapAcl":
                    await CreateTokensAsync(TextOf(response, "SecretID"));
                    break;
                case "createAclToken":
                    _values[$"{example!["AccessorID"]}"] = TextOf(response, "AccessorID");
                    _secrets["valid"] = (TextOf(response, "SecretID"), UnknownSecret);
                    _secrets["owner"] = (TextOf(response, "SecretID"), _secrets["management"].Refused);
                    break;
                case "getAutopilotConfiguration":
                    _values[$"cas={example!["ModifyIndex"]}"] = $"cas={TextOf(response, "ModifyIndex")}";
                    break;
                case "saveSnapshot":
                    _archive = response.Bytes;
                    break;
            }
        }

        private async Task CreateTokensAsync(string management)
        {
            JsonObject permissions = ApiOperation.Permissions();
            string[] grantable =
                [.. permissions.Where(static one => one.Value!["rules"] is not null).Select(static one => one.Key)];
            foreach (string name in grantable)
            {
                string policy = PolicyOf(name);
                await PutAsync($"policy/{policy}", new { Name = policy, Rules = $"{permissions[name]!["rules"]}" }, management);
            }

            foreach (string name in grantable)
            {
                string[] granting = [name, $"{permissions[name]!["includedIn"]}"];
                _secrets[name] = (await TokenAsync([name]), await TokenAsync(grantable.Except(granting, StringComparer.Ordinal)));
            }

            _secrets["management"] = (management, await TokenAsync(grantable));

            async Task<string> TokenAsync(IEnumerable<string> names) => TextOf(
                await PutAsync("token", new { Type = "client", Policies = names.Select(PolicyOf) }, management), "SecretID");
        }

        private async Task<Reply> PutAsync(string path, object body, string management)
        {
            Reply response = await api
                .SendAsync("PUT", "/v1/acl/" + path, JsonSerializer.Serialize(body), ("X-Nomad-Token", management))
                .DefaultTimeout();
            RequireStatus("200", response, path);
            return response;
        }

        private async Task<Reply> SendAsync(ApiOperation operation, string secret)
        {
            (string method, string path) = operation.Routes[usesTwinsAndAliases ? ^1 : 0];
            string url = operation.Url.Replace(operation.Routes[0].Path, path, StringComparison.Ordinal);
            using HttpRequestMessage request = new(new HttpMethod(method), WithActualValues(url));
            if (secret.Length > 0)
            {
                request.Headers.Add("X-Nomad-Token", secret);
            }

            if (operation.Body is { } body)
            {
                request.Content = new ByteArrayContent(body[ApiOperation.Json] is { } form
                    ? Encoding.UTF8.GetBytes(WithActualValues(operation.ExampleOf(form).ToJsonString()))
                    : _archive);
            }

            return await api.SendAsync(request).DefaultTimeout();
        }

        private string WithActualValues(string text) =>
            _values.Aggregate(text, static (result, value) => result.Replace(value.Key, value.Value, StringComparison.Ordinal));

        private void CompareBody(ApiOperation operation, Reply response)
        {
            JsonNode? content = operation.Responses[0].Node["content"];
            Compare(content?.AsObject().First().Key ?? "no body", response.Bytes.Length == 0 ? "no body" : response.ContentType);
            if (content?[ApiOperation.Json] is not { } form)
            {
                return;
            }

            JsonNode example = operation.ExampleOf(form).DeepClone();
            JsonNode actual = JsonNode.Parse(response.Bytes)!;
            foreach (string name in operation.Varying)
            {
                if (example[name] is JsonObject { Count: 0 } && actual[name] is JsonObject omitted)
                {
                    omitted.Clear();
                }
                else if (actual[name] is JsonArray { Count: 0 } && example[name] is JsonArray absent)
                {
                    absent.Clear();
                }
            }

            Compare(JsonShape.Of(example), JsonShape.Of(actual));

            // A response that is only a boolean says whether the request had an effect.
            if (example.GetValueKind() is JsonValueKind.True or JsonValueKind.False)
            {
                Compare(example.ToJsonString(), actual.ToJsonString());
            }

            void Compare(string shown, string? received)
            {
                if (!string.Equals(shown, received, StringComparison.Ordinal))
                {
                    Differences.Add($"{operation.Id}\n  example:  {shown}\n  response: {received}\n  {response.Text}");
                }
            }
        }
    }
}
