using System.Text.Json.Nodes;
using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests the defaults and meanings of Nomad's manual through every server of a real cluster.</summary>
public sealed class AutopilotApiClusterTests
{
    private const string Prefix = "/v1/operator/autopilot/";

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Omitted_fields_take_their_defaults_through_every_server(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 2, engine: engine);
        await cluster.StabilizeAsync();
        ulong logs = 0;
        foreach (LocalServer server in cluster.Servers)
        {
            await using ApiServer api = await ApiServer.StartAsync(server);

            Reply reply = await ApiServer.UntilServedAsync(
                () => api.SendAsync("PUT", Prefix + "configuration", $$"""{"MaxTrailingLogs":{{logs}}}"""));

            Assert.Equal((200, "true"), (reply.Status, reply.Text));
            AutopilotConfigReply stored =
                await TestBed.ReplyAsync<AutopilotConfigReply>(server, new GetAutopilotConfigRequest(Stale: false));
            Assert.Equal(AutopilotConfig.Default with { MaxTrailingLogs = logs }, stored.Config);
            logs += 500;
        }
    }

    [Theory]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, false)]
    [InlineData(Engines.DotNext, true)]
    public async Task The_last_contact_of_a_dead_server_grows(string engine, bool wasLeader)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: TestBed.KeepDeadServers, engine: engine);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        LocalServer dead = wasLeader ? leader : others[0];
        string id = dead.Status.Id.Value;

        await dead.KillAsync();

        foreach (LocalServer server in cluster.Servers.Where(one => one != dead))
        {
            await using ApiServer api = await ApiServer.StartAsync(server);
            await UntilGrownAsync(api, "health", servers => servers.AsArray().Single(one => (string?)one!["ID"] == id));
            await UntilGrownAsync(api, "state", servers => servers[id]);
        }

        static Task UntilGrownAsync(ApiServer api, string path, Func<JsonNode, JsonNode?> find) => Wait.UntilAsync(
            () => api.SendAsync("GET", Prefix + path),
            reply => reply.Status != 500
                && JsonNode.Parse(reply.Text)!["Servers"] is { } servers
                && Duration.TryParse($"{find(servers)?["LastContact"]}", out Duration age, out _)
                && age > Duration.Seconds(1));
    }
}
