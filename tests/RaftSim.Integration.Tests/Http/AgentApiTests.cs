using System.Text.Json;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http.Ui;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests the first requests of clients. Source: the formats that Nomad's clients parse.</summary>
public sealed class AgentApiTests
{
    // Each response has exactly the body that clients parse.
    [Theory]
    [InlineData("/v1/status/leader", "\"127.0.0.1:4647\"")]
    [InlineData("/v1/status/peers", "[\"127.0.0.1:4647\",\"127.0.0.1:4657\"]")]
    [InlineData("/v1/regions", "[\"global\"]")]
    [InlineData("/v1/regions?region=mars", "[\"global\"]")]
    [InlineData("/v1/nodes", "[]")]
    [InlineData("/v1/agent/servers", "[\"127.0.0.1:4647\",\"127.0.0.1:4657\"]")]
    [InlineData("/v1/agent/health", "{\"server\":{\"message\":\"ok\",\"ok\":true}}")]
    [InlineData("/v1/agent/health?type=other", "{}")]
    public async Task Each_endpoint_returns_its_answer(string path, string body)
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator { Servers = 2 });
        Reply reply = await api.SendAsync("GET", path);
        Assert.Equal((200, body, "application/json"), (reply.Status, reply.Text, reply.ContentType));
    }

    [Fact]
    public async Task Without_a_leader_there_is_no_address()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator { HasLeader = false });
        Reply reply = await api.SendAsync("GET", "/v1/status/leader");
        Assert.Equal((500, "No cluster leader"), (reply.Status, reply.Text));
        Assert.Equal("\"\"", (await api.SendAsync("GET", "/v1/status/leader?stale")).Text);
        reply = await api.SendAsync("GET", "/v1/agent/health?type=client");
        Assert.Equal(
            (500, "{\"client\":{\"ok\":false,\"message\":\"client not enabled\"}}"), (reply.Status, reply.Text));
    }

    // A client that watches the list of nodes gets its next answer only after the time that it wants to wait.
    [Fact]
    public async Task A_watch_of_nodes_waits()
    {
        PageClock time = new();
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator(), _ => { }, time);
        string? index = (await api.SendAsync("GET", "/v1/nodes")).Header("X-Nomad-Index");

        Task<Reply> watch = api.SendAsync("GET", $"/v1/nodes?index={index}&wait=4m");
        TimeSpan wait = await time.NextTimerAsync(static due => due > TimeSpan.FromMinutes(1));
        Assert.Equal((TimeSpan.FromMinutes(4), false), (wait, watch.IsCompleted));
        time.Advance(wait);

        Assert.Equal(("[]", "1"), ((await watch).Text, (await watch).Header("X-Nomad-Index")));
    }

    // The server names itself and its region where Nomad's clients look for them.
    [Fact]
    public async Task A_server_describes_itself()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator());
        Assert.StartsWith(
            """{"config":{"Datacenter":"dc1","NodeName":"s1","Region":"global","UI":{"ShowCLIHints":false},"Version":{""",
            (await api.SendAsync("GET", "/v1/agent/self?stale=maybe&region=mars")).Text,
            StringComparison.Ordinal);
    }

    // A member has the format that clients parse: numbers are numbers, and tags are texts. Clients recognize the
    // leader by its address and port tag.
    [Fact]
    public async Task A_member_has_the_shape_that_clients_parse()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator());
        Reply reply = await api.SendAsync("GET", "/v1/agent/members");
        Assert.Equal(
            "{\"Members\":[{\"Addr\":\"127.0.0.1\",\"DelegateCur\":4,\"DelegateMax\":5,\"DelegateMin\":2,"
            + "\"Name\":\"s1.global\","
            + "\"Port\":4647,\"ProtocolCur\":2,\"ProtocolMax\":5,\"ProtocolMin\":1,\"Status\":\"alive\","
            + "\"Tags\":{\"build\":\"0.1.0\","
            + "\"dc\":\"dc1\",\"id\":\"e349749b-3303-3ddf-959c-000000000001\",\"port\":\"4647\",\"raft_vsn\":\"3\","
            + "\"region\":\"global\","
            + "\"role\":\"nomad\",\"rpc_addr\":\"127.0.0.1\",\"vsn\":\"1\"}}],\"ServerDC\":\"dc1\",\"ServerName\":\"s1\","
            + "\"ServerRegion\":\"global\"}",
            reply.Text);
    }

    [Fact]
    public async Task Statistics_follow_the_cluster()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new LoopbackHub(), stateMachine: _ => new SumMachine());
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        await using ApiServer atLeader = await ApiServer.StartAsync(leader);
        await using ApiServer atOther = await ApiServer.StartAsync(others[0]);
        Assert.Equal($"\"{leader.Address}\"", (await atOther.SendAsync("GET", "/v1/status/leader")).Text);

        JsonElement before = await StatsAsync(atLeader);
        Assert.Equal(("Leader", "0", "2"), (Text(before, "state"), Text(before, "last_contact"), Text(before, "num_peers")));
        JsonElement follower = await StatsAsync(atOther);
        Assert.Equal(("Follower", Text(before, "term")), (Text(follower, "state"), Text(follower, "term")));
        Assert.NotEqual("never", Text(follower, "last_contact"));

        await leader.RequestAsync(SumMachine.Add(1)).DefaultTimeout();
        JsonElement after = await StatsAsync(atLeader);
        foreach (string value in new[] { "last_log_index", "commit_index", "applied_index" })
        {
            Assert.True(Number(after, value) > Number(before, value), $"{value}: {before} {after}");
        }

        await others[1].KillAsync().DefaultTimeout();
        await TestBed.HealthAsync(leader, state => state.Servers.Count == 2);
        await Wait.UntilAsync(
            () => atOther.SendAsync("GET", "/v1/agent/members"),
            static members => members.Text.Contains("\"Status\":\"left\"", StringComparison.Ordinal));
        Assert.Equal("1", Text(await StatsAsync(atLeader), "num_peers"));

        await leader.KillAsync().DefaultTimeout();
        Reply health = await Wait.UntilAsync(
            () => atOther.SendAsync("GET", "/v1/agent/health?stale"), static reply => reply.Status == 500);
        Assert.Equal("{\"server\":{\"ok\":false,\"message\":\"no leader\"}}", health.Text);
    }

    // The metrics are up to date, as JSON and in the Prometheus format, and have the names that dashboards expect.
    // A former leader reports no autopilot metrics.
    [Fact]
    public async Task Metrics_follow_the_cluster()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new LoopbackHub(), stateMachine: _ => new SumMachine());
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        await using ApiServer api = await ApiServer.StartAsync(leader);
        JsonElement metrics = JsonSerializer.Deserialize<JsonElement>((await api.SendAsync("GET", "/v1/metrics")).Bytes);
        JsonElement healthy = metrics.GetProperty("Gauges").EnumerateArray()
            .Single(gauge => gauge.GetProperty("Name").GetString() == "nomad.nomad.autopilot.healthy");
        Assert.Equal(1, healthy.GetProperty("Value").GetDouble());
        JsonElement contacts = Assert.Single(metrics.GetProperty("Samples").EnumerateArray());
        Assert.Equal(("nomad.raft.leader.lastContact", 0), (
            contacts.GetProperty("Name").GetString(), contacts.GetProperty("Count").GetInt32() % 2));

        Reply first = await api.SendAsync("GET", "/v1/metrics?format=prometheus");
        Assert.Equal("text/plain; version=0.0.4; charset=utf-8; escaping=underscores", first.ContentType);
        await leader.RequestAsync(SumMachine.Add(1)).DefaultTimeout();
        string text = (await api.SendAsync("GET", "/v1/metrics?format=prometheus")).Text;
        foreach (string name in new[] { "nomad_raft_appliedIndex", "nomad_raft_lastIndex", "nomad_raft_apply" })
        {
            Assert.True(MetricOf(text, name) > MetricOf(first.Text, name), text);
        }

        Assert.Equal(1, MetricOf(text, "nomad_nomad_autopilot_failure_tolerance"));
        Assert.True(MetricOf(text, "nomad_raft_leader_lastContact{quantile=\"0.99\"}") >= 0);
        Assert.Contains("\nprocess_", text, StringComparison.Ordinal);
        Assert.Contains("raftsim_log_last_index", text, StringComparison.Ordinal);
        Assert.Matches("raftsim_commit_duration_bucket{[^}]*le=\"0.0005\"}", text);

        Assert.IsType<TransferLeadershipReply>(
            await leader.RequestAsync(new TransferLeadershipRequest(others[0].Status.Id.Value, null)).DefaultTimeout());
        text = (await api.SendAsync("GET", "/v1/metrics?format=prometheus")).Text;
        Assert.DoesNotContain("\nnomad_nomad_autopilot_", text, StringComparison.Ordinal);
        Assert.Equal(3, MetricOf(text, "nomad_raft_peers"));
    }

    private static double MetricOf(string text, string name) => double.Parse(
        text.Split('\n').Single(line => line.StartsWith(name + " ", StringComparison.Ordinal)).Split(' ')[1],
        System.Globalization.CultureInfo.InvariantCulture);

    private static async Task<JsonElement> StatsAsync(ApiServer api) => JsonSerializer
        .Deserialize<JsonElement>((await api.SendAsync("GET", "/v1/agent/self")).Bytes).GetProperty("stats").GetProperty("raft");

    private static string Text(JsonElement stats, string name) => stats.GetProperty(name).GetString()!;

    private static long Number(JsonElement stats, string name) =>
        long.Parse(Text(stats, name), System.Globalization.CultureInfo.InvariantCulture);
}
