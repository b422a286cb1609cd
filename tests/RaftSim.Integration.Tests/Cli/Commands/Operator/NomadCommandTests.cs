using Microsoft.AspNetCore.Builder;
using RaftSim.Integration.Tests.Http;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests commands that print the same output as Nomad's, so that existing scripts keep working.</summary>
public sealed class NomadCommandTests
{
    [Theory]
    [InlineData("operator raft list-peers", """
        Node       ID                                    Address         State     Voter  RaftProtocol
        s1.global  e349749b-3303-3ddf-959c-000000000001  127.0.0.1:4647  leader    true   3
        s2.global  e349749b-3303-3ddf-959c-000000000002  127.0.0.1:4657  follower  true   3

        """)]
    [InlineData("operator raft remove-peer -peer-id=e349749b-3303-3ddf-959c-000000000002", """
        Removed peer with id "e349749b-3303-3ddf-959c-000000000002"

        """)]
    [InlineData("operator raft transfer-leadership --peer-address 127.0.0.1:4657", """
        Transferred leadership to peer with address "127.0.0.1:4657"

        """)]
    [InlineData("operator autopilot get-config", """
        CleanupDeadServers = true
        LastContactThreshold = 200ms
        MaxTrailingLogs = 250
        MinQuorum = 0
        ServerStabilizationTime = 10s
        EnableRedundancyZones = false
        DisableUpgradeMigration = false
        EnableCustomUpgrades = false

        """)]
    [InlineData("operator autopilot set-config -min-quorum=3 -cleanup-dead-servers=false", """
        Configuration updated!

        """)]
    [InlineData("operator autopilot set-config -cleanup-dead-servers=1 -tls-skip-verify=f", """
        Configuration updated!

        """)]
    [InlineData("server members", """
        Name       Address    Port  Status  Leader  Raft Version  Build  Datacenter  Region
        s1.global  127.0.0.1  4647  alive   true    3             0.1.0  dc1         global
        s2.global  127.0.0.1  4657  alive   false   3             0.1.0  dc1         global

        """)]
    [InlineData("server join 127.0.0.1:4657 127.0.0.1:4667", """
        Joined 2 servers successfully

        """)]
    [InlineData("server force-leave -prune s2.global", "")]
    public async Task A_command_prints_the_same_as_in_Nomad(string command, string expected)
    {
        await using WebApplication api = await TestWeb.ServeAsync(new FakeOperator { Servers = 2 });
        (string output, string error) = await InProcess.EndAsync(
            0, ".", null, [.. command.Split(' '), "-address", api.Urls.Single()]);
        Assert.Equal((expected, ""), (output, error));
    }

    [Fact]
    public async Task A_leave_prints_the_same_as_in_Consul_and_says_how_the_server_returns()
    {
        const string Hint = "stays out until you run 'raftsim server join', or start it with an empty data directory";
        await using WebApplication api = await TestWeb.ServeAsync(new FakeOperator { Servers = 2 });

        (string output, string error) = await InProcess.EndAsync(0, ".", null, "server", "leave", "-address", api.Urls.Single());
        (string help, _) = await InProcess.EndAsync(0, ".", null, "server", "leave", "--help");

        Assert.Equal("Graceful leave complete\n", output);
        Assert.Contains(Hint, error, StringComparison.Ordinal);
        Assert.Contains(Hint, help.ReplaceLineEndings(" "), StringComparison.Ordinal);
        Assert.DoesNotContain("permanent", help, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--enable-redundancy-zones", true)]
    [InlineData("-enable-redundancy-zones -min-quorum 3", true)]
    [InlineData("-enable-redundancy-zones true", true)]
    [InlineData("-enable-redundancy-zones false", false)]
    [InlineData("-min-quorum 3", false)]
    public async Task A_boolean_without_a_value_is_true(string options, bool expected)
    {
        FakeOperator server = new();
        await using WebApplication api = await TestWeb.ServeAsync(server);

        await InProcess.EndAsync(
            0, ".", null, ["operator", "autopilot", "set-config", .. options.Split(' '), "-address", api.Urls.Single()]);

        Assert.Equal(expected, Assert.Single(server.Requests.OfType<SetAutopilotConfigRequest>()).Config.EnableRedundancyZones);
    }

    [Fact]
    public async Task Health_is_printed_as_text_and_as_JSON()
    {
        await using WebApplication api = await TestWeb.ServeAsync(new FakeOperator());
        string[] command = ["operator", "autopilot", "health", "-address", api.Urls.Single()];
        (string output, _) = await InProcess.EndAsync(0, ".", null, command);
        Assert.StartsWith(
            "Healthy: true\nFailureTolerance: 0\nLeader: e349749b-3303-3ddf-959c-000000000001\n"
            + "Voters:  \n\te349749b-3303-3ddf-959c-000000000001\nServers: \nID ",
            output, StringComparison.Ordinal);
        Assert.Contains("2017-03-06 22:07:51 +0000 UTC", output, StringComparison.Ordinal);
        (output, _) = await InProcess.EndAsync(0, ".", null, [.. command, "-json"]);
        Assert.StartsWith("{\"Healthy\":true,\"FailureTolerance\":0,\"Servers\":[{", output, StringComparison.Ordinal);
    }

    // A failure ends with exit code 1 and one line on the error output, which scripts may depend on.
    [Theory]
    [InlineData("operator raft remove-peer", "Error removing peer: Missing peer id required")]
    [InlineData("operator raft remove-peer --peer-id nope",
        "Error removing peer: Unexpected response code: 500 (id \"nope\" was not found in the Raft configuration)")]
    [InlineData("operator raft transfer-leadership",
        "Error transferring leadership to peer: an address or id is required for the destination peer")]
    [InlineData("operator raft transfer-leadership -peer-id a -peer-address b",
        "Error transferring leadership to peer: cannot give both an address and id")]
    [InlineData("server join nowhere", "Error joining: address \"nowhere\": not an ip:port")]
    [InlineData("operator raft list-peers -region mars",
        "Failed to retrieve raft configuration: Unexpected response code: 500 (No path to region)")]
    [InlineData("operator autopilot set-config -min-quorum=many", "error: --min-quorum \"many\": must be a whole number")]
    [InlineData("operator autopilot set-config -cleanup-dead-servers=maybe",
        "error: --cleanup-dead-servers \"maybe\": must be true or false")]
    [InlineData("operator autopilot set-config -last-contact-threshold=5",
        "error: --last-contact-threshold \"5\": must be a duration such as 200ms, 10s or 1m30s")]
    public async Task A_failure_is_one_line(string command, string line)
    {
        await using WebApplication api = await TestWeb.ServeAsync(new FakeOperator());
        Assert.Equal(line, await InProcess.FailAsync(".", null, [.. command.Split(' '), "-address", api.Urls.Single()]));
    }

    [Fact]
    public async Task Members_are_listed_without_a_leader()
    {
        await using WebApplication api = await TestWeb.ServeAsync(new FakeOperator { HasLeader = false });
        (string output, string error) =
            await InProcess.EndAsync(1, ".", null, "server", "members", "-address", api.Urls.Single());
        Assert.Contains("s1.global  127.0.0.1  4647  alive   false ", output, StringComparison.Ordinal);
        Assert.Equal("Error determining leaders: Unexpected response code: 500 (No cluster leader)\n", error);
    }
}
