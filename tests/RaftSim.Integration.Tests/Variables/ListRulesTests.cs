using System.Buffers;
using RaftSim.Http;
using RaftSim.Http.Access.Policies;
using RaftSim.Integration.Tests.Http;
using RaftSim.Integration.Tests.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>Tests that a list shows exactly what many rules allow, and does little work for what they hide.</summary>
public sealed class ListRulesTests
{
    private static readonly Dictionary<string, string> _items = new(StringComparer.Ordinal) { ["k"] = "v" };

    [Fact]
    public void A_list_shows_the_paths_that_the_token_may_list_one_by_one()
    {
        Prng random = new(2);
        string[] paths = [.. Enumerable.Range(0, 300).Select(_ => Draw("ab/~", 9)).Distinct().Order(StringComparer.Ordinal)];
        VariableTable table = TableOf(paths);
        for (int run = 0; run < 600; run++)
        {
            PathRule[] rules = [.. Enumerable.Range(0, run % 60).Select(_ => new PathRule(
                Pick("default", "*"), Draw(Pick("ab/~*", "ab**", "ab/~*é\\"), 7), [Pick("list", "read", "write", "deny")]))];
            PathPermissions token = new([new(rules[..(rules.Length / 2)]), new(rules[(rules.Length / 2)..])]);
            (string prefix, string from) = (Pick("", "a", "b/", Draw("ab/~", 3)), Pick("", Draw("ab/~", 3)));
            ListRule[]? ordered = ListFilter.Below(prefix, token.BySpecificity("default", PathCapabilities.List));

            Assert.Equal(
                paths.Select(path => PathRule.CapabilitiesOf(rules, "default", path)),
                paths.Select(path => token.CapabilitiesOf("default", path)));
            Assert.Equal(
                paths.Where(path => path.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(path, from) >= 0
                    && PathRule.CapabilitiesOf(rules, "default", path).HasFlag(PathCapabilities.List)),
                table.List(prefix, from, ordered).Select(static variable => variable.Path));
        }

        string Pick(params string[] choices) => choices[random.Below((ulong)choices.Length)];

        string Draw(string letters, ulong lengthMax) => string.Concat(
            Enumerable.Range(0, 1 + (int)random.Below(lengthMax)).Select(_ => letters[(int)random.Below((ulong)letters.Length)]));
    }

    [Theory]
    [InlineData("app/", "app/*", true)]
    [InlineData("app/db", "app/*", true)]
    [InlineData("", "*", true)]
    [InlineData("app", "app/*", false)]
    [InlineData("app/", "app/", false)]
    public void A_list_needs_no_rules_if_its_first_relevant_one_shows_every_path(string prefix, string pattern, bool showsAll) =>
        Assert.Equal(showsAll, ListFilter.Below(prefix, [(pattern, true), ("*", false)]) is null);

    [Fact]
    public void The_order_of_the_rules_is_kept_only_for_the_same_policies_namespace_and_capabilities()
    {
        PathRuleIndex shared = new([new("default", "a", ["list"])]);
        PathPermissions token = new([shared]);
        PathPermissions denied = new([shared, new([new("default", "a", ["deny"])])]);

        Assert.Equal([("a", false)], denied.BySpecificity("default", PathCapabilities.List));
        Assert.Equal([("a", true)], token.BySpecificity("default", PathCapabilities.List));
        Assert.Equal([("a", false)], token.BySpecificity("default", PathCapabilities.Read));
        Assert.Empty(token.BySpecificity("other", PathCapabilities.Read));
    }

    [Theory]
    [InlineData("+web/*")]
    [InlineData("+app +web/*")]
    [InlineData("-app/* +*")]
    [InlineData("-*/secret/* +*")]
    public void A_page_skips_a_hidden_range(string rules)
    {
        VariableTable table = TableOf([.. Enumerable.Range(0, 1_000).Select(static number => $"app/secret/{number}"), "web/a"]);
        ListRule[] parsed = [.. rules.Split(' ').Select(static rule => new ListRule(rule[1..], rule[0] is '+'))];
        int hidden = 0;

        Assert.Equal("web/a", Assert.Single(table.List("", "", parsed, () => hidden++)).Path);
        Assert.Equal(1, hidden);
    }

    [Fact]
    public void A_scan_stops_when_its_client_has_left()
    {
        VariableTable table = TableOf([.. Enumerable.Range(0, 1_000).Select(static number => $"app/{number}")]);
        int checks = 0;
        AbandonableResult result = new(new ArrayBufferWriter<byte>(), () => ++checks >= 10);
        byte[] query = RenderedQuery.Page(new("", Limit: 20, Rules: [new("*/x/*", IsShown: true)]), withLocks: false);

        Assert.Throws<OperationCanceledException>(() => RenderedQuery.Execute(table, query, result));
        Assert.Equal(10, checks);
    }

    [Fact]
    public async Task A_token_can_list_although_its_rules_exceed_the_size_of_a_query()
    {
        await using ServerHost host = await VariableApiTests.SingleAsync();
        await using GuardedApi api = await GuardedApi.OfAsync(host);
        await api.BootstrapAsync();
        string[] policies = ["p0", "p1", "p2", "p3"];
        foreach (string name in policies)
        {
            string rules = string.Concat(
                Enumerable.Range(0, 2_000).Select(number => Rule($"*/{name}/{number}/{new string('x', 110)}", "read")));
            rules += Rule("v*", "list") + Rule("v*7", "deny") + Rule("v19*", "deny");
            Assert.Equal(200, (await api.PutPolicyAsync(name, $"namespace \"default\" {{ variables {{ {rules} }} }}")).Status);
        }

        string secret = GuardedApi.TextOf(await api.PutAsync("token", new { Type = "client", Policies = policies }), "SecretID");
        Assert.Equal("1", (await api.GetAsync("/v1/vars", secret)).Header("X-Nomad-Index"));
        string[] paths = [.. Enumerable.Range(1_000, 3_500).Select(static number => $"v{number}")];
        foreach (string[] batch in paths.Chunk(100))
        {
            await Task.WhenAll(batch.Select(path => new RaftClient(host)
                .ApplyAsync<VariableCommand, VariableResult>(new SetVariable(path, _items), VariableJson.Serializer)));
        }

        string[] visible = [.. paths.Where(static path => path is not ([.., '7'] or [_, '1', '9', ..]))];
        Assert.Equal("v1000 v1001", GuardedApi.AllOf(await api.GetAsync("/v1/vars?per_page=2", secret), "Path"));
        foreach (int size in (int[])[0, 900, 1_500])
        {
            List<string[]> pages = [];
            for (string? next = ""; next is not null;)
            {
                Reply page = await api.GetAsync($"/v1/vars?per_page={size}&next_token={next}", secret);
                pages.Add(GuardedApi.AllOf(page, "Path").Split(' '));
                next = page.Header("X-Nomad-NextToken");
            }

            Assert.Equal(visible.Chunk(size == 0 ? visible.Length : size), pages);
        }

        static string Rule(string path, string capability) => $"path \"{path}\" {{ capabilities = [\"{capability}\"] }} ";
    }

    private static VariableTable TableOf(string[] paths) =>
        paths.Aggregate(VariableTable.Empty, static (all, path) => all.With(path, Variable.ForPath(path)));
}
