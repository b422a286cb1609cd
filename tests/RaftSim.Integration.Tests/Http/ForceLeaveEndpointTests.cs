using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests how servers are forced to leave through the API.</summary>
[Vetted]
public sealed class ForceLeaveEndpointTests
{
    // Force-leave also accepts the name of a server that autopilot has removed already. A current member takes precedence over a
    // former one of the same name.
    [Theory]
    [InlineData("s1", "id 1")]
    [InlineData("s2.global", "id 2")]
    [InlineData("s3", null)]
    public async Task A_server_is_forced_to_leave_by_its_name(string node, string? expected)
    {
        FakeOperator cluster = new()
        {
            Script = request => request is GetRaftConfigurationRequest
                ? new RaftConfigurationReply(new(1), [Server("id 1", "s1.global")])
                {
                    Absent = [Server("id 0", "s1.global"), Server("id 2", "s2.global")],
                }
                : new DoneReply(),
        };
        await using ApiServer api = await ApiServer.StartAsync(cluster);
        Assert.Equal(200, (await api.SendAsync("PUT", $"/v1/agent/force-leave?node={node}")).Status);
        Assert.Equal(
            expected is null ? [] : [new RemoveServerRequest(expected, null) { OnlyFailed = true }],
            cluster.Requests.OfType<RemoveServerRequest>());
    }

    private static RaftConfigurationServer Server(string id, string name) =>
        new(new(id), name, new("127.0.0.1:4647"), IsLeader: false, Suffrage.Voter, "3");
}
