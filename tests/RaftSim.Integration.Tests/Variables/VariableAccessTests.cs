using System.Text.Json.Nodes;
using RaftSim.Http;
using RaftSim.Http.Access.Policies;
using RaftSim.Integration.Tests.Http;
using RaftSim.Integration.Tests.Http.Access;
using RaftSim.Runtime;
using static RaftSim.Http.PathCapabilities;
using static RaftSim.Integration.Tests.Http.Access.GuardedApi;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>The rules of policies for the paths of variables.</summary>
public sealed class VariableAccessTests
{
    private const string Secret = """{"Items":{"password":"hunter2"}}""";

    // The closest rule alone decides for "app/db". Each rule is "namespace path capability".
    [Theory]
    [InlineData("default app/db read", Read | List)]
    [InlineData("default app list; other * write; default App/* write; default *b*b write", None)]
    [InlineData("def* a*/*b write; * * destroy", Write)]
    [InlineData("default * write; default app/* list", List)]
    [InlineData("default app/* write; default app/d* deny", None)]
    [InlineData("default app/db list; default app/db* write", List)]
    [InlineData("default app/* list; default app/* destroy", List | Destroy)]
    [InlineData("default app/* list; default app/* deny", None)]
    [InlineData("default app/db read; default app/db deny; default app/db write", None)]
    [InlineData("default a* write; default *b deny", None)]
    [InlineData("default app/* deny; default app/d* write", Write)]
    [InlineData("default a* write; default *b list", Write)]
    [InlineData("default * write; * app/db list", Write)]
    public void The_closest_rule_decides(string rules, PathCapabilities expected)
    {
        PathRule[] read = [.. rules.Split("; ").Select(rule => rule.Split(' '))
            .SelectMany(words => PolicyParser.ReadPaths(Policy(words[1], words[2], words[0])))];

        Assert.Equal(expected, PathRule.CapabilitiesOf(read, "default", "app/db"));
        Assert.Equal(expected, PathRule.CapabilitiesOf(read.Reverse(), "default", "app/db"));
    }

    // JSON works, a namespace's own policy says nothing of variables, and a text of version 0.1 has what can be read.
    [Theory]
    [InlineData("""{"namespace":{"*":{"policy":"read","variables":{"path":{"*":{"capabilities":["write"]}}}}}}""", Write)]
    [InlineData("""namespace "default" { policy = "write" }""", None)]
    [InlineData("""namespace "default" { variables { path "*" { capabilities = ["write", "deny"] } } }""", None)]
    [InlineData("""namespace "default" { variables { path "*" { capabilities = ["write", "wrong"] } } }""", None)]
    [InlineData("""dynamic_host_volume "x" { } namespace "*" { variables { path "*" { capabilities = ["list"] } } }""", List)]
    public void Stored_policies_have_their_rules(string text, PathCapabilities expected) =>
        Assert.Equal(expected, PathRule.CapabilitiesOf(PolicyParser.ReadPaths(text), "default", "a"));

    [Fact]
    [Vetted]
    public async Task A_deny_in_one_policy_overrides_the_grants_of_another_on_every_route()
    {
        await using ServerHost host = await VariableApiTests.SingleAsync();
        await using GuardedApi api = await OfAsync(host);
        await api.BootstrapAsync();
        await api.PutAsync("/v1/var/a", Secret);
        await api.PutPolicyAsync("ops", Policy("a", "read") + Policy("a", "write"));
        await api.PutPolicyAsync("none", Policy("a", "deny") + "operator { policy = \"read\" }");
        Reply created = await api.PutAsync("/v1/acl/token", """{"Type":"client","Policies":["ops","none"]}""");
        string token = (string)JsonNode.Parse(created.Bytes)!["SecretID"]!;

        Assert.Equal(403, (await api.GetAsync("/v1/var/a", token)).Status);
        Assert.Equal(403, (await api.SendAsync("PUT", "/v1/var/a", token, Secret)).Status);
        Assert.Equal("", AllOf(await api.GetAsync("/v1/vars", token), "Path"));
        Assert.Equal(
            """{"MayCreate":false,"MayRead":false,"MayWrite":false,"MayDestroy":false}""",
            (await api.GetAsync("/ui/rights?path=a", token)).Text);
    }

    [Theory]
    [InlineData("deny", "403 403 403 403", "")]
    [InlineData("list", "403 403 403 403", "a")]
    [InlineData("read", "200 403 403 403", "a")]
    [InlineData("write", "403 409 409 403", "")]
    [InlineData("destroy", "403 403 403 409", "")]
    [InlineData("list", "403 403 403 403", "a", "*")]
    [Vetted]
    public async Task A_capability_allows_its_requests_and_reveals_nothing_else(
        string capability, string statuses, string listed, string pattern = "a")
    {
        await using ServerHost host = await VariableApiTests.SingleAsync();
        await using GuardedApi api = await OfAsync(host);
        await api.BootstrapAsync();
        Reply locked = await api.PutAsync("/v1/var/a?lock-acquire", Secret);
        string id = (string)JsonNode.Parse(locked.Bytes)!["Lock"]!["ID"]!;
        await api.PutPolicyAsync("ops", Policy(pattern, capability));
        (_, string token) = await api.NewTokenAsync();

        Reply[] replies =
        [
            await api.GetAsync("/v1/var/a", token), await api.SendAsync("PUT", "/v1/var/a?cas=0", token, Secret),
            await api.SendAsync("PUT", "/v1/var/a?lock-acquire", token, "{}"),
            await api.SendAsync("DELETE", "/v1/var/a?cas=0", token), await api.GetAsync("/v1/vars", token),
        ];

        Assert.Equal((statuses, listed), (string.Join(' ', replies[..4].Select(one => one.Status)), AllOf(replies[4], "Path")));
        Assert.DoesNotContain(replies, reply => reply.Text.Contains(id, StringComparison.Ordinal));
        Assert.Equal(capability is "read", replies.Any(reply => reply.Text.Contains("hunter2", StringComparison.Ordinal)));
        Assert.Contains(id, (await api.GetAsync("/v1/vars")).Text, StringComparison.Ordinal);
        Assert.Equal(403, (await api.GetAsync("/v1/vars", secret: "unknown")).Status);
    }

    [Theory]
    [InlineData("other", "?namespace=other", 403)]
    [InlineData("default", "", 200)]
    public async Task A_write_needs_its_right_in_the_default_namespace(string space, string query, int status)
    {
        await using ServerHost host = await VariableApiTests.SingleAsync();
        await using ApiServer api = await ApiServer.StartAsync(host, options =>
        {
            options.Access.Enabled = true;
            options.Access.Policies["anonymous"] = Policy("*", "write", space);
        });

        Reply reply = await api.SendAsync("PUT", "/v1/var/a" + query, """{"Namespace":"default","Items":{"k":"v"}}""");

        Assert.Equal(status, reply.Status);
    }

    // Pages are full although most variables are hidden, and no next_token names a hidden one.
    [Fact]
    public async Task Pages_have_only_what_the_caller_may_list()
    {
        await using ServerHost host = await VariableApiTests.SingleAsync();
        await using GuardedApi api = await OfAsync(host);
        await api.BootstrapAsync();
        await Task.WhenAll(Enumerable.Range(10, 50).Select(number => api.PutAsync($"/v1/var/v{number}", Secret)));
        await api.PutPolicyAsync("ops", Policy("*7", "list"));
        (_, string token) = await api.NewTokenAsync();

        List<string> pages = [];
        for (string? next = ""; next is not null;)
        {
            Reply page = await api.GetAsync($"/v1/vars?per_page=2&next_token={next}", token);
            next = page.Header("X-Nomad-NextToken");
            pages.Add($"{AllOf(page, "Path")} > {next}");
        }

        Assert.Equal(["v17 v27 > default.v37", "v37 v47 > default.v57", "v57 > "], pages);
    }

    [Fact]
    public async Task A_waiting_read_loses_its_right_with_its_token()
    {
        await using ServerHost host = await VariableApiTests.SingleAsync();
        WaitingServer waiting = new(host);
        await using GuardedApi api = await OfAsync(waiting);
        await api.BootstrapAsync();
        await api.PutPolicyAsync("ops", Policy("*", "read"));
        (string accessor, string token) = await api.NewTokenAsync();

        Task<Reply> watch = api.GetAsync("/v1/var/a?index=1", token);
        await waiting.NextWaitAsync();
        await api.SendAsync("DELETE", "token/" + accessor);
        await api.PutAsync("/v1/var/a", Secret);

        Assert.Equal(403, (await watch).Status);
    }

    // A waiting list is not woken by a hidden variable, because its prefix would then reveal that path.
    [Fact]
    [Vetted]
    public async Task A_waiting_list_ignores_hidden_variables()
    {
        await using ServerHost host = await VariableApiTests.SingleAsync();
        WaitingServer waiting = new(host);
        await using GuardedApi api = await OfAsync(waiting);
        await api.BootstrapAsync();
        await api.PutPolicyAsync("ops", Policy("shown", "list"));
        (_, string token) = await api.NewTokenAsync();

        Task<Reply> watch = api.GetAsync("/v1/vars?index=1", token);
        await waiting.NextWaitAsync();
        await api.PutAsync("/v1/var/hidden", Secret);
        await await Task.WhenAny(watch, waiting.NextWaitAsync());
        await api.PutAsync("/v1/var/shown", Secret);

        Assert.Equal("shown", AllOf(await watch, "Path"));
    }

    private static string Policy(string path, string capability, string space = "default") =>
        $$"""namespace "{{space}}" { variables { path "{{path}}" { capabilities = ["{{capability}}"] } } }""";
}
