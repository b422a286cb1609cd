using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http;
using RaftSim.Http.Control;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests <c>/ui/lab</c>, through which the live page injects faults into a local cluster.</summary>
public sealed class FaultInjectionEndpointTests
{
    private const string Path = "/ui/lab";
    private const string Secret = "2b778dd9-f5f1-6f29-b4b4-9a5fa948757a";

    [Fact]
    [Vetted]
    public async Task Every_action_is_carried_out()
    {
        await using LocalCluster cluster = await TestBed.StartAsync();
        LocalServer other = (await cluster.StabilizeAsync()).Others[0];
        await using ApiServer api = await StartAsync(cluster, other);

        Assert.Equal(
            """{"Servers":[{"Name":"s1","Http":"s1:80","State":"running"},{"Name":"s2","Http":"s2:80","State":"running"},"""
            + """{"Name":"s3","Http":"s3:80","State":"running"}],"CanAdd":true}""",
            (await api.SendAsync("GET", Path)).Text);
        (string Action, string State)[] steps =
        [
            ("kill", "stopped"), ("start", "running"), ("pause", "paused"), ("resume", "running"), ("cut-off", "cut-off"),
            ("reconnect", "running"),
        ];
        foreach ((string action, string state) in steps)
        {
            Reply reply = await ActAsync(api, action, other.Name);
            Assert.Equal((200, "application/json"), (reply.Status, reply.ContentType));
            Assert.Contains(
                $"\"Name\":\"{other.Name}\",\"Http\":\"{other.Name}:80\",\"State\":\"{state}\"",
                reply.Text,
                StringComparison.Ordinal);
        }

        await cluster.StabilizeAsync();
        Reply transferred = await ActAsync(api, "lead", other.Name);
        Assert.True(transferred.Status == 200, transferred.Text);
        Assert.Same(other, cluster.Leader);
        Assert.Contains("\"Name\":\"s4\"", (await ActAsync(api, "add", null)).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"Action":"nuke","Server":"s1"}""", 400,
        "Action \"nuke\": must be add, cut-off, kill, lead, pause, reconnect, resume, start")]
    [InlineData("""{"Action":"kill","Server":"s9"}""", 400, "Server \"s9\": must be s1")]
    [InlineData("""{"Action":"kill"}""", 400, "Server \"\": must be s1")]
    [InlineData("""{"Action":"resume","Server":"s1"}""", 409, "s1 is running: it must be paused")]
    [InlineData("""{"Action":"resume","Server":"s1.global"}""", 409, "s1 is running: it must be paused")]
    [InlineData("""{"Action":"resume","Server":"s1:1"}""", 409, "s1 is running: it must be paused")]
    [InlineData("""{"Action":7}""", 400, "Request body: must be an object such as {\"Action\":\"kill\",\"Server\":\"s2\"}")]
    [InlineData("null", 400, "Request body: must be an object such as {\"Action\":\"kill\",\"Server\":\"s2\"}")]
    [InlineData("", 400, "Request body: must be an object such as {\"Action\":\"kill\",\"Server\":\"s2\"}")]
    public async Task A_wrong_request_is_answered_in_one_line(string body, int status, string rule)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1, hub: new LoopbackHub());
        await using ApiServer api = await StartAsync(cluster, cluster.Servers[0]);

        Reply reply = await api.SendAsync("POST", Path, body);

        Assert.Equal((status, rule), (reply.Status, reply.Text));
        Assert.Equal(LocalServerState.Running, cluster.Servers[0].State);
        Assert.Equal(405, (await api.SendAsync("PUT", Path, body)).Status);
    }

    [Fact]
    public async Task Other_pages_and_senders_without_a_token_are_rejected()
    {
        await using LocalCluster cluster = await TestBed.StartAsync();
        (LocalServer server, _) = await cluster.StabilizeAsync();
        await using ApiServer api = await StartAsync(cluster, server, options =>
        {
            options.Access.Enabled = true;
            options.Access.Policies["anonymous"] = "operator { policy = \"read\" }";
        });
        (string, string) token = ("X-Nomad-Token", Secret);
        string kill = $$"""{"Action":"kill","Server":"{{server.Name}}"}""";
        string start = kill.Replace("kill", "start", StringComparison.Ordinal);
        string bootstrap = $$"""{"BootstrapSecret":"{{Secret}}"}""";

        Assert.Equal(403, (await api.SendAsync("POST", Path, kill, ("Origin", "http://other.example"))).Status);
        Assert.Equal(200, (await api.SendAsync("GET", Path)).Status);
        Reply denied = await api.SendAsync("POST", Path, kill);
        Assert.Equal((403, "Permission denied"), (denied.Status, denied.Text));
        Assert.Equal(LocalServerState.Running, server.State);
        Reply made = await api.SendAsync("POST", "/v1/acl/bootstrap", bootstrap);
        Assert.True(made.Status == 200, made.Text);
        Assert.Equal(200, (await api.SendAsync("POST", Path, kill, token)).Status);
        Assert.Equal(403, (await api.SendAsync("POST", Path, start)).Status);
        Assert.Equal(200, (await api.SendAsync("POST", Path, start, token)).Status);
        Assert.Equal(LocalServerState.Running, server.State);
    }

    // Ordinary servers offer no fault injection, which the page detects by the 404.
    [Fact]
    public async Task An_ordinary_server_offers_no_fault_injection()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator());
        Assert.Equal(404, (await api.SendAsync("GET", Path)).Status);
        Assert.True((await api.SendAsync("POST", Path, "{}")).Status is 404 or 405);
    }

    private static Task<Reply> ActAsync(ApiServer api, string action, string? server) => api.SendAsync(
        "POST", Path, server is null ? $$"""{"Action":"{{action}}"}""" : $$"""{"Action":"{{action}}","Server":"{{server}}"}""");

    private static Task<ApiServer> StartAsync(
        LocalCluster cluster, LocalServer server, Action<OperatorApiOptions>? configure = null)
    {
        ClusterControl lab = new(cluster, known => $"{known.Name}:80", token => cluster.AddServerAsync(token), (_, _) => { });
        return ApiServer.StartAsync(server, configure ?? (_ => { }), add: services => services.AddSingleton(lab));
    }
}
