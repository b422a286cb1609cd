using System.Text.Encodings.Web;
using System.Text.Json.Nodes;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Runs every test vector for the engine through the command line and its JSON output.</summary>
[Deterministic]
public sealed class EvaluateVectorTests
{
    // The answer contains exactly what the table expects.
    [Theory]
    [InlineData("next-state", 5)]
    [InlineData("stable-promoter", 5)]
    [InlineData("reconcile", 9)]
    [InlineData("prune-dead-servers", 10)]
    [InlineData("failure-tolerance", 13)]
    [InlineData("voter-order", 3)]
    [InlineData("is-healthy", 13)]
    public async Task Every_case_is_answered_as_expected(string table, int count)
    {
        IReadOnlyList<(string Name, JsonObject Input, JsonNode Expected)> cases = EvaluateCases.Of(table);
        Assert.Equal(count, cases.Count);

        (int exit, string output, _) = await EvaluateCases.AskAsync(
            table, string.Join('\n', cases.Select(one => one.Input.ToJsonString())));

        Assert.Equal(0, exit);
        string[] responses = output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(cases.Count, responses.Length);
        foreach (((string name, _, JsonNode expected), string response) in NonEmpty(cases.Zip(responses)))
        {
            JsonNode given = JsonNode.Parse(response)!;
            Sort(given["promotions"]);
            Sort(expected["promotions"]);
            Assert.True(JsonNode.DeepEquals(expected, given), $"{name}: {response}");
        }
    }

    // Any input line is either answered, or refused in one line that names the place and the rule. For one case
    // of every table, each member is replaced by unexpected values. If several members have the same name, only the
    // first one is replaced.
    [Theory]
    [InlineData("next-state", "history-fills-gaps-and-a-change-of-health-resets-stable-since")]
    [InlineData("stable-promoter", "young-autopilot-requires-only-health")]
    [InlineData("reconcile", "skipped-changes-do-not-postpone-the-transfer")]
    [InlineData("prune-dead-servers", "3-voters-1-failed-min3")]
    [InlineData("failure-tolerance", "5-voters-4-healthy")]
    [InlineData("voter-order", "newer-unhealthy-first")]
    [InlineData("is-healthy", "negative-threshold-makes-leader-unhealthy")]
    public async Task Any_line_is_answered_or_refused_in_one_line(string table, string name)
    {
        string[] values =
        [
            "null", "true", "7", "-1", "1e400", "18446744073709551615", "-9223372036854775808", "\"\"", "\"\\ud800\"", "[null]",
            "{\"x\":{}}", "\"9999-12-31T23:59:59Z\"",
        ];
        JsonObject input = EvaluateCases.Of(table).Single(one => one.Name == name).Input;
        int answered = 0;
        int refused = 0;

        // The stride has no factor in common with the number of values, so every field and every value still occurs.
        string[] lines = [.. Changed(input, values)];
        int stride = lines.Length > 200 ? Repeats.Of(quick: 5, full: 1) : 1;
        foreach (string line in NonEmpty(lines.Where((_, i) => i % stride == 0)))
        {
            (int exit, string output, string error) = await EvaluateCases.AskAsync(table, line);
            if (exit == 0)
            {
                answered++;
                Assert.NotNull(JsonNode.Parse(output));
            }
            else
            {
                refused++;
                Assert.Matches(@"\Aerror: line 1: [^\n]+: must [^\n]+\n\z", error);
                Assert.Equal(error, $"error: {EvaluateCases.ErrorOf(output)}\n");
            }
        }

        Assert.True(answered > 0 && refused > 0, $"{answered} answered, {refused} refused");
    }

    // The values are inserted as text, because no JSON library would write some of them.
    private static IEnumerable<string> Changed(JsonObject input, string[] values)
    {
        const string Mark = "<here>";
        foreach ((int i, _) in Parts(input).Index().Skip(1).DistinctBy(part => NameOf(part.Item)))
        {
            JsonNode changed = input.DeepClone();
            Parts(changed).ElementAt(i).ReplaceWith(Mark);
            string line = changed.ToJsonString(new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
            foreach (string value in values)
            {
                yield return line.Replace($"\"{Mark}\"", value, StringComparison.Ordinal);
            }
        }
    }

    private static IEnumerable<JsonNode> Parts(JsonNode node)
    {
        IEnumerable<JsonNode?> inner = node switch
        {
            JsonObject members => members.Select(member => member.Value),
            JsonArray items => items,
            _ => [],
        };
        return inner.OfType<JsonNode>().SelectMany(Parts).Prepend(node);
    }

    private static string NameOf(JsonNode node) => node.Parent is JsonObject ? node.GetPropertyName() : "";

    private static void Sort(JsonNode? list)
    {
        if (list is JsonArray array)
        {
            string[] ids = [.. array.Select(id => id!.GetValue<string>()).Order(StringComparer.Ordinal)];
            array.ReplaceWith(new JsonArray([.. ids.Select(id => JsonValue.Create(id))]));
        }
    }
}
