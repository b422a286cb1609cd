using Microsoft.AspNetCore.Builder;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim what-if --from</c>, which imports a running cluster without changing it.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class WhatIfClusterTests : IDisposable
{
    // Nomad's responses: suffrage is in the Raft configuration, in its order, and everything else in the members' tags.
    private static readonly string _raft =
        $"{{\"Index\":7,\"Servers\":[{Server('c')},{Server('a')},{Server('b')},{Server('d')}]}}";

    private const string Settings =
        "{\"LastContactThreshold\":\"200ms\",\"ServerStabilizationTime\":\"10s\",\"CleanupDeadServers\":true,"
        + "\"MaxTrailingLogs\":250,\"MinQuorum\":3,\"EnableRedundancyZones\":false,\"DisableUpgradeMigration\":false,"
        + "\"EnableCustomUpgrades\":false,\"CreateIndex\":4,\"ModifyIndex\":4}";

    private readonly WhatIfShell _shell = new();

    public void Dispose() => _shell.Dispose();

    [Fact]
    public async Task A_cluster_of_Nomad_is_read_and_not_changed()
    {
        await using ScriptedServer nomad = await ServeAsync(Members("alive"));
        string text = await _shell.RunAsync($"what-if --from {nomad.Url} --stop nomad-b --seeds 1..2 --save q.txt");
        Assert.Contains("nomad-b stops.", text, StringComparison.Ordinal);
        Assert.Contains(
            "Autopilot keeps nomad-b: removing it would leave 2 voters, fewer than MinQuorum 3.", text, StringComparison.Ordinal);
        Assert.Equal(5, nomad.Requests.Select(PathOf).Distinct(StringComparer.Ordinal).Count());
        AssertEach(nomad.Requests, static request => Assert.StartsWith("GET /v1/", request, StringComparison.Ordinal));
        string saved = await _shell.ReadAsync("q.txt");
        Assert.Contains("\nversion 1.9.3+ent nomad-d\n", saved, StringComparison.Ordinal);
        Assert.Contains("\nreplica nomad-d\n", saved, StringComparison.Ordinal);
    }

    // A server that has failed already is down in the scenario, too, so that one more failure stops the cluster.
    [Fact]
    public async Task A_server_that_has_failed_is_down_in_the_report()
    {
        await using ScriptedServer nomad = await ServeAsync(Members("failed"));
        string text = await _shell.RunAsync($"what-if --from {nomad.Url} --stop nomad-b --seed 1");
        Assert.Contains("There is no leader.", text, StringComparison.Ordinal);
    }

    // A RaftSim cluster is imported, too, with its settings and names.
    [Fact]
    public async Task A_RaftSim_cluster_is_read()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            hub: new LoopbackHub { EncodesMessages = true },
            configure: options => options.InitialAutopilot = options.InitialAutopilot with { MinQuorum = 3 });
        await using WebApplication api = await TestWeb.ServeAsync((await cluster.StabilizeAsync()).Leader);
        string text = await _shell.RunAsync($"what-if --from {api.Urls.Single()} --stop s3 --seed 1");
        Assert.Contains("s3 stops.", text, StringComparison.Ordinal);
        Assert.Contains(
            "Autopilot keeps s3: removing it would leave 2 voters, fewer than MinQuorum 3.", text, StringComparison.Ordinal);
        Assert.Contains(" 3 voters: s1, s2 and s3, of which s3 is down.\n", text, StringComparison.Ordinal);
        Assert.Contains("starting one server (s3) restores the voters", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(403, "Permission denied", "Unexpected response code: 403 (Permission denied); --token must give a token that")]
    [InlineData(200, "{}", "did not respond like a RaftSim server: it sent JSON of another form")]
    [InlineData(200, "<html>", "did not respond like a RaftSim server: it sent a response that is not JSON")]
    [InlineData(200, "[1]", "did not respond like a RaftSim server: it sent JSON of another form")]
    public async Task An_address_that_is_not_a_cluster_is_reported_in_one_line(int status, string body, string told)
    {
        await using ScriptedServer other = await ScriptedServer.StartAsync(_ => $"{status} {body}");
        string line = await InProcess.FailAsync(_shell.Folder, null, "what-if", "--from", other.Url);
        Assert.Contains(told, line, StringComparison.Ordinal);
    }

    private static string Members(string status) =>
        $"{{\"Members\":[{Member('a', "alive")},{Member('b', "alive")},{Member('c', status)},{Member('d', "alive")}],"
        + "\"ServerDC\":\"dc1\",\"ServerName\":\"nomad-a\",\"ServerRegion\":\"eu\"}";

    // The last one is a read replica, and no member has its address.
    private static string Server(char letter) =>
        $"{{\"Address\":\"10.1.0.1{letter - 'a'}:4647\",\"ID\":\"{IdOf(letter)}\","
        + $"\"Leader\":{(letter == 'a' ? "true" : "false")},"
        + $"\"Node\":\"{(letter == 'd' ? "(unknown)" : $"nomad-{letter}.eu")}\",\"RaftProtocol\":\"3\","
        + $"\"Voter\":{(letter == 'd' ? "false" : "true")}}}";

    private static string Member(char letter, string status) =>
        $"{{\"Addr\":\"10.1.0.1{letter - 'a'}\",\"DelegateCur\":4,\"DelegateMax\":5,\"DelegateMin\":2,"
        + $"\"Name\":\"nomad-{letter}.eu\","
        + $"\"Port\":4648,\"ProtocolCur\":2,\"ProtocolMax\":5,\"ProtocolMin\":1,\"Status\":\"{status}\",\"Tags\":{{"
        + $"\"build\":\"1.9.3+ent\",\"dc\":\"dc1\",\"id\":\"{IdOf(letter)}\",{(letter == 'd' ? "\"nonvoter\":\"1\"," : "")}"
        + "\"port\":\"4647\",\"raft_vsn\":\"3\",\"region\":\"eu\",\"role\":\"nomad\",\"vsn\":\"1\"}}";

    private static string IdOf(char letter) => $"c3f1a1de-0b0c-4a53-8b3b-6f6f6d4b8a0{letter - 'a'}";

    private static string PathOf(string request) => request.Split(' ', '?')[1];

    private static Task<ScriptedServer> ServeAsync(string members) => ScriptedServer.StartAsync(request => PathOf(request) switch
    {
        "/v1/operator/raft/configuration" => $"200 {_raft}",
        "/v1/agent/members" => $"200 {members}",
        "/v1/operator/autopilot/configuration" => $"200 {Settings}",
        _ => "404 ",
    });
}
