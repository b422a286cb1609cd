using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.RegularExpressions;
using RaftSim.Http;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Runs the table of requests and replies that follow from the rules of Nomad's API.</summary>
public sealed partial class OperatorVectorTests
{
    public static TheoryData<string> Names => [.. Cases().Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Request_is_answered_as_the_table_says(string name)
    {
        JsonElement input = Cases()[name].GetProperty("input");
        JsonElement expected = Cases()[name].GetProperty("expected");
        JsonElement setup = input.GetProperty("setup");
        FakeOperator cluster = new()
        {
            Servers = setup.TryGetProperty("servers", out JsonElement servers) ? servers.GetInt32() : 1,
            HasLeader = !setup.TryGetProperty("no_leader", out _),
            AskFollower = setup.TryGetProperty("ask", out _),
        };
        await using ApiServer api = await ApiServer.StartAsync(
            cluster, options =>
            {
                options.ServesPrometheus = !setup.TryGetProperty("prometheus", out _);
                options.Access.Enabled = setup.TryGetProperty("acl", out _);
                AddToken(options.Access, input.GetProperty("request"));
            });
        if (setup.TryGetProperty("before", out JsonElement before))
        {
            foreach (JsonElement earlier in before.EnumerateArray())
            {
                Assert.Equal(200, (await SendAsync(api, earlier)).Status);
            }
        }

        Check(await SendAsync(api, input.GetProperty("request")), expected);
        if (expected.TryGetProperty("then", out JsonElement then))
        {
            Check(await SendAsync(api, then), then);
        }
    }

    private static async Task<Reply> SendAsync(ApiServer api, JsonElement request)
    {
        string path = request.GetProperty("path").GetString()!;
        if (path.Contains("<ModifyIndex>", StringComparison.Ordinal))
        {
            Reply current = await api.SendAsync("GET", "/v1/operator/autopilot/configuration");
            using JsonDocument config = JsonDocument.Parse(current.Bytes);
            string index = config.RootElement.GetProperty("ModifyIndex").GetRawText();
            path = path.Replace("<ModifyIndex>", index, StringComparison.Ordinal);
        }

        path = path.Replace("<leader id>", FakeOperator.IdOf(0), StringComparison.Ordinal)
            .Replace("<follower id>", FakeOperator.IdOf(1), StringComparison.Ordinal);
        if (request.TryGetProperty("body", out JsonElement given) && given.ValueEquals("<saved archive>"))
        {
            Reply saved = await api.SendAsync("GET", path);
            using HttpRequestMessage restore = new(new HttpMethod(request.GetProperty("method").GetString()!), path);
            restore.Content = new ByteArrayContent(saved.Bytes);
            return await api.SendAsync(restore);
        }

        return await api.SendAsync(
            request.GetProperty("method").GetString()!,
            path,
            request.TryGetProperty("body", out JsonElement body) ? body.GetString() : null,
            [.. HeadersOf(request)]);
    }

    private static IEnumerable<(string Name, string Value)> HeadersOf(JsonElement request) =>
        request.TryGetProperty("headers", out JsonElement headers)
            ? headers.EnumerateObject().Select(static header => (header.Name, TokenName().Replace(
                header.Value.GetString()!, static name => name.Value.Replace(' ', '-'))))
            : [];

    // A case describes its token by its rights, such as <token with agent:read>. The same text without spaces is
    // also the secret.
    private static void AddToken(AccessOptions access, JsonElement request)
    {
        foreach ((_, string value) in HeadersOf(request))
        {
            Match named = TokenName().Match(value);
            if (!named.Success)
            {
                continue;
            }

            AccessToken token = new() { Secret = named.Value, IsManagement = named.Groups["all"].Success };
            if (!token.IsManagement)
            {
                token.Policies.Add("one");
                access.Policies["one"] = named.Groups["capability"].Success
                    ? $$"""{{named.Groups["kind"]}} { capabilities = ["{{named.Groups["capability"]}}"] }"""
                    : $$"""{{named.Groups["kind"]}} { policy = "{{named.Groups["policy"]}}" }""";
            }

            access.Tokens.Add(token);
        }
    }

    [GeneratedRegex(
        "<((?<all>management.token)|token.with.(?<kind>[a-z]+)(:(?<policy>[a-z]+)|.capability.(?<capability>[a-z-]+)))>",
        RegexOptions.ExplicitCapture | RegexOptions.NonBacktracking)]
    private static partial Regex TokenName();

    private static void Check(Reply reply, JsonElement expected)
    {
        foreach (JsonProperty property in NonEmpty(expected.EnumerateObject()))
        {
            switch (property.Name)
            {
                case "status":
                    Assert.Equal(property.Value.GetInt32(), reply.Status);
                    break;
                case "body_exact":
                    Assert.Equal(property.Value.GetString(), reply.Text);
                    break;
                case "body_contains":
                    Assert.Contains(property.Value.GetString()!, reply.Text, StringComparison.Ordinal);
                    break;
                case "body_shape":
                    Assert.Equal("compact, no trailing newline", property.Value.GetString());
                    Assert.DoesNotContain('\n', reply.Text);
                    break;
                case "body_matches_in_order":
                    string pattern = Regex.Escape(property.Value.GetString()!);
                    Assert.Matches($"^{pattern.Replace("<n>", "[0-9]+", StringComparison.Ordinal)}$", reply.Text);
                    break;
                case "headers_expected":
                    foreach (JsonProperty header in NonEmpty(property.Value.EnumerateObject()))
                    {
                        Assert.Equal(header.Value.GetString(), reply.Header(header.Name));
                    }

                    break;
                case "header_checks":
                    JsonElement digest = Assert.Single(property.Value.EnumerateArray());
                    Assert.Equal("Digest==\"sha-256=\"+base64(sha256(body))", digest.GetString());
                    Assert.Equal("sha-256=" + Convert.ToBase64String(SHA256.HashData(reply.Bytes)), reply.Header("Digest"));
                    break;
                case "json_subset":
                    CheckSubset(reply, property.Value);
                    break;
                case "json_checks":
                    foreach (JsonElement check in NonEmpty(property.Value.EnumerateArray()))
                    {
                        CheckExpression(reply, check.GetString()!);
                    }

                    break;
                case "then" or "method" or "path":
                    break;
                default:
                    Assert.Fail($"The table has a kind of check that is unknown here: {property.Name}");
                    break;
            }
        }
    }

    private static void CheckSubset(Reply reply, JsonElement subset)
    {
        using JsonDocument body = JsonDocument.Parse(reply.Bytes);
        foreach (JsonProperty property in NonEmpty(subset.EnumerateObject()))
        {
            JsonElement actual = body.RootElement.GetProperty(property.Name);
            Assert.True(JsonElement.DeepEquals(property.Value, actual), $"{property.Value} and {actual} differ");
        }
    }

    // Checks an expression such as len(Servers)==1, Servers[0].Leader==true or ModifyIndex!=99999.
    private static void CheckExpression(Reply reply, string text)
    {
        if (text.EndsWith(" present", StringComparison.Ordinal))
        {
            using JsonDocument whole = JsonDocument.Parse(reply.Bytes);
            Assert.True(whole.RootElement.TryGetProperty(text[..^" present".Length], out _), text);
            return;
        }

        Match match = Expression().Match(text);
        Assert.True(match.Success, $"Not understood: {text}");
        using JsonDocument body = JsonDocument.Parse(reply.Bytes);
        JsonElement value = body.RootElement.GetProperty(match.Groups["name"].Value);
        if (match.Groups["at"].Success)
        {
            value = value[int.Parse(match.Groups["at"].ValueSpan, CultureInfo.InvariantCulture)];
            value = value.GetProperty(match.Groups["field"].Value);
        }

        string actual = match.Groups["len"].Success
            ? value.GetArrayLength().ToString(CultureInfo.InvariantCulture)
            : value.GetRawText();
        string wanted = match.Groups["wanted"].Value
            .Replace("<raft leader id>", $"\"{FakeOperator.IdOf(0)}\"", StringComparison.Ordinal);
        bool isEqual = string.Equals(wanted, actual, StringComparison.Ordinal);
        Assert.True(isEqual != match.Groups["not"].Success, $"{text} does not hold: {actual}");
    }

    [GeneratedRegex(
        @"^(?<len>len\()?(?<name>\w+)\)?(\[(?<at>\d+)\]\.(?<field>\w+))?(==|(?<not>!=))(?<wanted>.+)$",
        RegexOptions.ExplicitCapture | RegexOptions.NonBacktracking)]
    private static partial Regex Expression();

    private static SortedDictionary<string, JsonElement> Cases()
    {
        string path = Path.Combine(AppContext.BaseDirectory, "Vectors", "operator-http.json");
        JsonElement table = JsonSerializer.Deserialize<JsonElement>(File.ReadAllBytes(path));
        SortedDictionary<string, JsonElement> cases = new(StringComparer.Ordinal);
        foreach (JsonElement one in table.GetProperty("cases").EnumerateArray())
        {
            cases.Add(one.GetProperty("name").GetString()!, one);
        }

        return cases;
    }
}
