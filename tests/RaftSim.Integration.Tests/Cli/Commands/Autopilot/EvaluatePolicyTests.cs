using System.Text.Json.Nodes;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// Tests the table <c>policy</c>, which takes the state that a cluster reports and returns the decisions of the whole
/// policy.
/// </summary>
[Deterministic]
public sealed class EvaluatePolicyTests
{
    [Fact]
    public async Task The_state_of_a_real_cluster_is_valid_input()
    {
        JsonNode response = await AskAsync(Golden.Read("tests/RaftSim.Integration.Tests/Http/Golden/autopilot-state.json"));

        Assert.Equal(
            """
            {"failure_tolerance":1,"optimistic_failure_tolerance":1,"node_types":{"e349749b-3303-3ddf-959c-000000000001":"voter",
            "e349749b-3303-3ddf-959c-000000000002":"voter","e349749b-3303-3ddf-959c-000000000003":"voter"},"zones":{},
            "upgrade_status":"idle","target_version":"0.1.0","promotions":[],"demotions":[],"leader":"","reasons":[],
            "refusals":[],"calls":[],"removals":[]}
            """.ReplaceLineEndings(""),
            response.ToJsonString());
    }

    [Fact]
    public async Task A_lost_zone_gets_a_substitute_voter()
    {
        JsonNode response = await AskAsync(State(
            Server("a1", "leader", "a"),
            Server("a2", "non-voter", "a"),
            Server("b1", "voter", "b"),
            Server("c1", "voter", "c", isDead: true)));

        Assert.Equal("a1=zone-voter a2=zone-standby b1=zone-voter c1=zone-voter", Pairs(response["node_types"]!));
        Assert.Equal((0, 1), (Number(response, "failure_tolerance"), Number(response, "optimistic_failure_tolerance")));
        Assert.Equal(
            """{"servers":["a1","a2"],"voters":["a1"],"failure_tolerance":1}""", response["zones"]!["a"]!.ToJsonString());
        Assert.Equal("""["a2"]""", response["promotions"]!.ToJsonString());
        Assert.Equal("""["c1"]""", response["demotions"]!.ToJsonString());
        Assert.Equal(
            """[{"op":"DemoteVoter","id":"c1"},{"op":"AddVoter","id":"a2","address":"a2:1"}]""",
            response["calls"]!.ToJsonString());
        Assert.Equal("[]", response["removals"]!.ToJsonString());
        Assert.Equal(
            """[{"id":"c1","text":"kept c1: it is the last server of zone c, and removing it would drop the zone"}]""",
            response["refusals"]!.ToJsonString());
    }

    // Zones, versions and read replicas can also be given in Consul's fields, because Consul's tags have other names.
    [Fact]
    public async Task Fields_replace_missing_tags()
    {
        JsonObject replica = Server("r1", "voter", "");
        replica["ReadReplica"] = true;
        JsonObject newer = Server("n1", "non-voter", "");
        newer["UpgradeVersion"] = "2.0.0";
        JsonObject state = State(Server("s1", "leader", ""), replica, newer);
        state["config"]!["EnableCustomUpgrades"] = true;

        JsonNode response = await AskAsync(state);

        Assert.Equal(("promoting", "2.0.0"), ($"{response["upgrade_status"]}", $"{response["target_version"]}"));
        Assert.Equal("n1=voter r1=read-replica s1=voter", Pairs(response["node_types"]!));
        Assert.Equal("""["n1"]""", response["promotions"]!.ToJsonString());
        Assert.Contains(
            """{"id":"n1","text":"healthy for 0s"}""", response["reasons"]!.ToJsonString(), StringComparison.Ordinal);
        Assert.Contains(
            "using the build version 1.0.0 of s1: it has no ap_version",
            response["refusals"]!.ToJsonString(),
            StringComparison.Ordinal);
    }

    // If the input contains a time, servers have to be stable at that time, as in a cluster. Without one, they
    // count as stable. The settings can be those that the API returns.
    [Theory]
    [InlineData(null, "[\"n1\"]")]
    [InlineData("2026-01-01T00:00:09Z", "[]")]
    [InlineData("2026-01-01T00:00:10Z", "[\"n1\"]")]
    public async Task Servers_must_be_stable_at_the_given_time(string? now, string promotions)
    {
        JsonObject state = State(Server("s1", "leader", ""), Server("n1", "non-voter", ""));
        state["config"] = JsonNode.Parse("""{"ServerStabilizationTime":"10s","CreateIndex":4,"ModifyIndex":9}""");
        state["Now"] = now;

        Assert.Equal(promotions, (await AskAsync(state))["promotions"]!.ToJsonString());
    }

    [Theory]
    [InlineData("""{"Servers":{"a":{"ID":"b"}}}""", "Servers.a.ID \"b\": must be the id that it is listed under")]
    [InlineData(
        """{"Servers":{"a":{"Status":"boss"}}}""",
        "Servers.a.Status \"boss\": must be none, leader, voter, non-voter or staging")]
    public async Task Invalid_input_is_reported_in_one_line(string line, string problem)
    {
        (int exit, string output, string error) = await EvaluateCases.AskAsync("policy", line);

        Assert.Equal((1, $"line 1: {problem}"), (exit, EvaluateCases.ErrorOf(output)));
        Assert.Equal($"error: line 1: {problem}\n", error);
    }

    [Fact]
    public async Task Without_a_leader_there_is_no_round()
    {
        (int exit, string output, string error) = await EvaluateCases.AskAsync(
            "policy", State(Server("s1", "voter", ""), Server("n1", "non-voter", "")).ToJsonString());

        Assert.Equal(0, exit);
        Assert.Contains("\"promotions\":[\"n1\"]", output, StringComparison.Ordinal);
        Assert.Contains("\"calls\":[]", output, StringComparison.Ordinal);
        Assert.Equal("note: line 1: cannot reconcile: the autopilot state has no leader yet\n", error);
    }

    private static int Number(JsonNode response, string name) => response[name]!.GetValue<int>();

    private static string Pairs(JsonNode node) => string.Join(' ', node.AsObject().Select(pair => $"{pair.Key}={pair.Value}"));

    private static JsonObject State(params JsonObject[] servers) => new()
    {
        ["Servers"] = new JsonObject(servers.Select(server => KeyValuePair.Create<string, JsonNode?>($"{server["ID"]}", server))),
        ["config"] = new JsonObject { ["EnableRedundancyZones"] = servers.Any(server => server["RedundancyZone"] is not null) },
    };

    private static JsonObject Server(string id, string status, string zone, bool isDead = false)
    {
        JsonObject server = new()
        {
            ["ID"] = id,
            ["Address"] = $"{id}:1",
            ["Status"] = status,
            ["NodeStatus"] = isDead ? "failed" : "alive",
            ["Healthy"] = !isDead,
            ["StableSince"] = "2026-01-01T00:00:00Z",
            ["Version"] = "1.0.0",
            ["LastContact"] = "12ms",
            ["Meta"] = new JsonObject(),
        };
        if (zone.Length > 0)
        {
            server["RedundancyZone"] = zone;
        }

        return server;
    }

    private static Task<JsonNode> AskAsync(JsonObject state) => AskAsync(state.ToJsonString());

    private static async Task<JsonNode> AskAsync(string line)
    {
        (int exit, string output, string error) = await EvaluateCases.AskAsync("policy", line);
        Assert.Equal((0, ""), (exit, error));
        return JsonNode.Parse(output)!;
    }
}
