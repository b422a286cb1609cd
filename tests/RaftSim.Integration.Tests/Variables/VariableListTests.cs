using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Http;
using RaftSim.Http.Access.Policies;
using RaftSim.Integration.Tests.Http;
using RaftSim.Integration.Tests.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>Tests that the cost of a request depends on the size of its response, not of the store or the body.</summary>
public sealed class VariableListTests
{
    private static readonly Dictionary<string, string> _items = new(StringComparer.Ordinal) { ["k"] = "v" };

    [Fact]
    public void A_list_follows_the_rules()
    {
        Prng random = new(1);
        string[] paths = [.. Enumerable.Range(0, 200).Select(_ => Draw("ab/")).Distinct().Order(StringComparer.Ordinal)];
        VariableTable table = paths.Aggregate(VariableTable.Empty, static (all, path) => all.With(path, Variable.ForPath(path)));
        for (int run = 0; run < 2_000; run++)
        {
            PathRule[] rules = [.. Enumerable.Range(0, run % 6).Select(_ => new PathRule(
                Pick("default", "*", "d*t", "other"), Draw("ab/**?"), [Pick("list", "read", "write", "deny")]))];
            ListRule[] ordered = [.. PathRule.BySpecificity(rules, "default", PathCapabilities.List)
                .Select(static rule => new ListRule(rule.Pattern, rule.IsAllowed))];
            string prefix = Pick("", "a", "b/");

            Assert.Equal(
                paths.Where(path => path.StartsWith(prefix, StringComparison.Ordinal)
                    && PathRule.CapabilitiesOf(rules, "default", path).HasFlag(PathCapabilities.List)),
                table.List(prefix, "", ordered).Select(static variable => variable.Path));
        }

        string Pick(params string[] choices) => choices[random.Below((ulong)choices.Length)];

        string Draw(string letters) => string.Concat(
            Enumerable.Range(0, 1 + (int)random.Below(4)).Select(_ => letters[(int)random.Below((ulong)letters.Length)]));
    }

    [Fact]
    public async Task A_long_list_is_read_in_parts()
    {
        await using ServerHost host = await VariableApiTests.SingleAsync();
        int most = 0;
        WatchedServer measured = new(host, (_, reply) =>
        {
            most = Math.Max(most, reply is QueryReply found ? found.Result.Span.Count("\"Path\":"u8) : 0);
            return reply;
        });
        await using GuardedApi api = await GuardedApi.OfAsync(measured);
        await api.BootstrapAsync();
        string[] paths = [.. Enumerable.Range(1_000, 2_500).Select(static number => $"v{number}")];
        foreach (string[] batch in paths.Chunk(100))
        {
            await Task.WhenAll(batch.Select(path => new RaftClient(host)
                .ApplyAsync<VariableCommand, VariableResult>(new SetVariable(path, _items), VariableJson.Serializer)));
        }

        Assert.Equal("[]", (await api.GetAsync("/v1/vars?per_page=1", secret: "")).Text);
        Assert.Equal(0, most);
        foreach (int size in (int[])[0, 101, 1_000, 1_001, 2_500, 9_999])
        {
            List<string[]> pages = [];
            for (string? next = ""; next is not null;)
            {
                Reply page = await api.GetAsync($"/v1/vars?pretty&per_page={size}&next_token={next}");
                pages.Add([.. JsonNode.Parse(page.Bytes)!.AsArray().Select(static one => (string)one!["Path"]!)]);
                next = page.Header("X-Nomad-NextToken");
            }

            Assert.Equal(paths.Chunk(size == 0 ? paths.Length : size), pages);
        }

        Assert.Equal(1_001, most);
    }

    [Fact]
    public void Unknown_members_of_a_body_cost_no_memory()
    {
        byte[] body = Encoding.UTF8.GetBytes(ObjectWithManyMembers());
        long before = GC.GetAllocatedBytesForCurrentThread();

        IReadOnlyDictionary<string, string>? items = ReadItems(body);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000);
        Assert.Null(items);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    [InlineData(31)]
    [InlineData(100)]
    public void The_last_of_two_members_wins_however_many_are_between_them(int count)
    {
        string between = string.Concat(Enumerable.Repeat("\"other\":[{}],", count));
        byte[] body = Encoding.UTF8.GetBytes($$$"""{"Items":{"k":"first"},{{{between}}}"ITEMS":{"k":"last"}}""");

        Assert.Equal("last", ReadItems(body)!["k"]);
    }

    [Fact]
    public void Invalid_UTF8_in_items_is_replaced_as_in_Nomad()
    {
        byte[] body = Encoding.Latin1.GetBytes("""{"Items":{"é":"café\n"}}""");

        Assert.Equal("caf\uFFFD\n", ReadItems(body)!["\uFFFD"]);
    }

    [Fact]
    public void Items_are_read_only_up_to_the_first_key_that_exceeds_the_limit()
    {
        byte[] body = Encoding.UTF8.GetBytes($"{{\"Items\":{ObjectWithManyMembers()}}}");

        IReadOnlyDictionary<string, string> items = ReadItems(body)!;

        Assert.Equal((VariableRules.ItemBytesMax / "100000".Length) + 1, items.Count);
        Assert.Contains("64KiB", VariableRules.Validate(new SetVariable("a", items)));
    }

    private static string ObjectWithManyMembers() =>
        $"{{{string.Join(',', Enumerable.Range(100_000, 80_000).Select(static key => $"\"{key}\":\"\""))}}}";

    private static IReadOnlyDictionary<string, string>? ReadItems(byte[] body) =>
        new RequestFields(new(JsonTokenType.StartObject, body), "Variable").Map("items", VariableRules.ItemBytesMax);
}
