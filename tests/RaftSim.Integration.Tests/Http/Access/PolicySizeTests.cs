using System.Text;
using RaftSim.Http;
using RaftSim.Http.Access;
using RaftSim.Http.Access.Policies;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests the limits that bound the memory for reading a policy or a token.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class PolicySizeTests
{
    private const string TooMany = "the text must have at most 150000 attributes, blocks and list elements";

    [Theory]
    [InlineData("", "a=1 ", "")]
    [InlineData("operator{", "a=1 ", "}")]
    [InlineData("operator{a{", "a{}", "}}")]
    [InlineData("operator{a=[", "1,", "]}")]
    [InlineData("operator{a=[", "[],", "]}")]
    [InlineData("{\"operator\":{\"a\":[", "1,", "1]}}")]
    [InlineData("{\"operator\":{\"a\":[", "{},", "{}]}}")]
    public void A_policy_with_too_many_values_is_refused(string start, string repeated, string end)
    {
        string text = start + Repeat(repeated, 260_000) + end;

        Assert.Equal(TooMany, Assert.Throws<FormatException>(() => StoredPolicy.Of("", text, null)).Message);
        Assert.Equal([$"policy \"p\": {TooMany}"], new AccessOptions { Policies = { ["p"] = text } }.Problems());
    }

    [Theory]
    [InlineData("operator{", "a ", "{}}", "\"a\" must have at most 8 labels")]
    [InlineData("{\"a\":{\"b\":{\"c\":{\"d\":{\"e\":{\"f\":{\"g\":{\"h\":{\"i\":{", "\"j\":{},", "}}}}}}}}}}",
        "\"a\" must have at most 8 labels")]
    [InlineData("namespace a{variables{", "path a{}", "}}", "the text must have at most 40000 paths")]
    public void A_policy_with_too_many_labels_or_paths_is_refused(string start, string repeated, string end, string rule) =>
        Assert.Equal(
            rule, Assert.Throws<FormatException>(() => PolicyParser.Read(start + Repeat(repeated, 40_001) + end)).Message);

    // No value that has a meaning is shorter than an element of these lists.
    [Theory]
    [InlineData("namespace a{variables{path a{capabilities=[", "\"read\",", "]}}}")]
    [InlineData("{\"namespace\":{\"a\":{\"policy\":\"read\",\"variables\":{\"path\":{\"a\":{\"capabilities\":[",
        "\"read\",", "]}}}}}}")]
    [InlineData("namespace a{variables{", "path a{capabilities=[\"read\"]}", "}}")]
    public void The_densest_policies_of_one_mebibyte_are_accepted(string start, string repeated, string end)
    {
        string text = start + Repeat(repeated, ((1 << 20) - start.Length - end.Length) / repeated.Length) + end;

        AccessSettings settings = new(new() { Policies = { ["p"] = text } });

        Assert.Empty(settings.Problems);
        Assert.Equal(
            PathCapabilities.Read | PathCapabilities.List, new PathPermissions([settings.Paths["p"]]).CapabilitiesOf("a", "a"));
    }

    [Fact]
    public void A_policy_in_the_settings_has_at_most_one_mebibyte() => Assert.Equal(
        ["policy \"p\": the text must be at most 1 MiB"],
        new AccessOptions { Policies = { ["p"] = $"operator {{ a = \"{new string('a', 1 << 20)}\" }}" } }.Problems());

    // Release 0.13.0 stored such policies.
    [Theory]
    [InlineData("namespace a{variables{path a{capabilities=[\"deny\"]}}} operator{policy=\"deny\" a=[", "]}")]
    [InlineData("""
        {"namespace":{"a":{"policy":"read","variables":{"path":{"a":{"capabilities":["deny"]}}}}},
        "operator":{"policy":"deny","a":[
        """, "]}}")]
    public void A_stored_policy_with_too_many_values_keeps_its_meaning(string start, string end)
    {
        string text = start + Repeat("1,", 260_000) + end;

        Assert.True(new StoredPolicy("", "", text).ReadRules().Denies.HasFlag(AclPermissions.OperatorRead));
        Assert.Equal([("a", false)], PathRule.BySpecificity(PolicyParser.ReadPaths(text), "a", PathCapabilities.Read));
    }

    [Fact]
    public void A_stored_policy_with_too_many_labels_and_paths_keeps_its_meaning()
    {
        string text = "operator{policy=\"read\" a b c d e f g h i j{}} "
            + $"namespace a{{variables{{{Repeat("path a{}", 40_001)}}}}}";

        Assert.Equal(AclPermissions.OperatorRead, new StoredPolicy("", "", text).ReadRules().Effective);
        Assert.Equal(40_001, PolicyParser.ReadPaths(text).Length);
    }

    // Each rule for a path has a copy of its namespace's name.
    [Fact]
    public void The_paths_of_an_invalid_policy_are_not_read()
    {
        string text = $"namespace {new string('a', 100_000)} {{ variables {{ {Repeat("path a {}", 1_000)} }} }}";
        Assert.InRange(
            AllocatedBy(() => Assert.Single(new AccessOptions { Policies = { ["p"] = text } }.Problems())), 0, 20L * text.Length);
    }

    [Fact]
    public void A_rule_needs_no_memory_for_each_wildcard()
    {
        string path = Repeat("a*", 100_000);
        Assert.InRange(AllocatedBy(() => _ = new PathRule("default", path, ["read"])), 0, 3L * path.Length);
    }

    [Fact]
    public void A_token_has_a_limited_number_of_policies()
    {
        Assert.Equal(10_000, Read(10_000).Policies.Length);
        Assert.Equal(
            "token 0 invalid: must have at most 10000 policies", Assert.Throws<FormatException>(() => Read(10_001)).Message);

        static TokenRequest Read(int count)
        {
            byte[] body = Encoding.UTF8.GetBytes($$"""{"Policies":[{{Repeat("\"a\",", count - 1)}}"a"]}""");
            Assert.True(RawJson.TryFind(body, out RawJson json, out string error), error);
            return TokenRequest.Read(json);
        }
    }

    private static string Repeat(string text, int count) => string.Concat(Enumerable.Repeat(text, count));

    private static long AllocatedBy(Action action)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }
}
