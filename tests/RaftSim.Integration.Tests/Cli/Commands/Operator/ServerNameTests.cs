using Microsoft.AspNetCore.Builder;
using RaftSim.Integration.Tests.Http;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that commands and HTTP parameters accept the name, the id and the address of a server.</summary>
public sealed class ServerNameTests : IAsyncLifetime
{
    private const string Second = "e349749b-3303-3ddf-959c-000000000002";

    private readonly FakeOperator _cluster = new() { Servers = 3 };
    private WebApplication _api = null!;

    // The servers that requests would have changed.
    private IEnumerable<string?> Targets => _cluster.Requests.Select(static request => request switch
    {
        RemoveServerRequest remove => remove.Id ?? remove.Address,
        TransferLeadershipRequest transfer => transfer.Id ?? transfer.Address,
        JoinRequest join => join.Addresses.Single().Value,
        _ => null,
    }).OfType<string>();

    public async Task InitializeAsync() => _api = await TestWeb.ServeAsync(_cluster);

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Theory]
    [InlineData("operator raft remove-peer", Second)]
    [InlineData("operator raft remove-peer -peer-id", Second)]
    [InlineData("operator raft remove-peer -peer-address", Second)]
    [InlineData("operator raft transfer-leadership", Second)]
    [InlineData("operator raft transfer-leadership -peer-id", Second)]
    [InlineData("server force-leave", Second)]
    [InlineData("server join", "127.0.0.1:4657")]
    public async Task A_command_takes_name_id_and_address(string command, string target)
    {
        foreach (string server in (string[])["s2", "s2.global", Second, "127.0.0.1:4657"])
        {
            Assert.Equal("", (await RunAsync(0, $"{command} {server}")).Error);
        }

        Assert.Equal([target, target, target, target], Targets);
    }

    [Theory]
    [InlineData("DELETE", "operator/raft/peer?id=s2")]
    [InlineData("DELETE", "operator/raft/peer?address=s2.global")]
    [InlineData("PUT", "operator/raft/transfer-leadership?id=s2.global")]
    [InlineData("PUT", "operator/raft/transfer-leadership?address=s2")]
    [InlineData("PUT", "agent/force-leave?node=127.0.0.1:4657")]
    [InlineData("PUT", $"agent/force-leave?node={Second}")]
    public async Task A_parameter_takes_a_name(string method, string path)
    {
        Assert.Equal(200, await SendAsync(method, path));
        Assert.Equal([Second], Targets);
    }

    // An unknown name gets the list of servers and changes nothing. For force-leave it is no error, as in Nomad.
    [Theory]
    [InlineData("operator raft remove-peer", 1, "Error removing peer: ")]
    [InlineData("operator raft transfer-leadership", 1, "Error transferring leadership to peer: ")]
    [InlineData("server force-leave", 0, "Warning: ")]
    public async Task An_unknown_name_changes_nothing(string command, int exit, string prefix)
    {
        Assert.Equal(
            ("", $"{prefix}\"s9\": no such server; the servers are s1, s2, s3\n"), await RunAsync(exit, $"{command} s9"));
        Assert.Empty(Targets);
    }

    [Fact]
    public async Task A_name_of_two_servers_removes_neither()
    {
        _cluster.Script = static request => request is GetRaftConfigurationRequest
            ? new RaftConfigurationReply(new(1), [Twin(1), Twin(2)])
            : null;
        foreach (string command in (string[])["operator raft remove-peer s2", "operator raft remove-peer -peer-id s2"])
        {
            Assert.Contains(
                $"use an id or an address: {Second} at ", (await RunAsync(1, command)).Error, StringComparison.Ordinal);
        }

        Assert.Equal(400, await SendAsync("DELETE", "operator/raft/peer?id=s2"));
        Assert.Equal(400, await SendAsync("PUT", "agent/force-leave?node=s2.global"));
        Assert.Empty(Targets);
        Assert.Equal($"Removed peer with id \"{Second}\" (s2)\n", (await RunAsync(0, "operator raft remove-peer old:1")).Out);

        static RaftConfigurationServer Twin(int i) =>
            new(new(FakeOperator.IdOf(i)), "s2.global", new($"old:{i}"), false, Suffrage.Voter, "3");
    }

    [Fact]
    public async Task Explain_shows_only_the_named_server()
    {
        _cluster.Script = OperatorCommandTests.Unhealthy;
        string text = (await RunAsync(0, "operator autopilot explain c")).Out;
        Assert.Contains("refusal  kept c", text, StringComparison.Ordinal);
        Assert.DoesNotContain("s1", text, StringComparison.Ordinal);
        string json = (await RunAsync(0, "operator autopilot explain s1 -json")).Out;
        Assert.Contains("s1.global", json, StringComparison.Ordinal);
        Assert.DoesNotContain("kept c", json, StringComparison.Ordinal);
        Assert.StartsWith(
            "error: \"s9\": no such server; ", (await RunAsync(1, "operator autopilot explain s9")).Error,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("s2.global")]
    [InlineData(Second)]
    [InlineData("127.0.0.1:4657")]
    [Slow]
    public async Task What_if_finds_a_server_of_a_running_cluster(string server)
    {
        (string text, _) = await InProcess.EndAsync(
            0, ".", null, "what-if", "--from", _api.Urls.Single(), "--stop", server, "--seed", "1", "--duration", "11s");
        Assert.Contains("s2 stops.", text, StringComparison.Ordinal);
    }

    private Task<(string Out, string Error)> RunAsync(int exit, string command) =>
        InProcess.EndAsync(exit, ".", null, [.. command.Split(' '), "-address", _api.Urls.Single()]);

    private async Task<int> SendAsync(string method, string path) =>
        (int)(await TestWeb.SendAsync(method, $"{_api.Urls.Single()}/v1/{path}")).Status;
}
