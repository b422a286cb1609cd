using RaftSim.Http;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests the requests around the stop rule. StopRuleTests has the rule's cases.</summary>
[Deterministic]
public sealed class StopCheckRequestsTests
{
    [Theory]
    [InlineData("nothing", true)]
    [InlineData("members", false)]
    [InlineData("leader", false)]
    public async Task A_verdict_counts_only_if_the_cluster_has_not_changed_meanwhile(string change, bool isSafe)
    {
        FakeOperator server = new() { Servers = 3 };
        AgentReply agent = (AgentReply)await server.RequestAsync(new GetAgentRequest());
        var before = (RaftConfigurationReply)await server.RequestAsync(new GetRaftConfigurationRequest(Stale: false));
        RaftConfigurationReply after = change switch
        {
            "members" => before with { Index = before.Index.Next },
            "leader" => before with { Servers = [.. before.Servers.Select(static (one, i) => one with { IsLeader = i == 2 })] },
            _ => before,
        };
        bool isChecked = false;
        server.Script = request =>
        {
            isChecked |= request is GetAgentRequest { StopCheck: not null };
            return request switch
            {
                GetAgentRequest when isChecked => agent with { StopVerdict = new(StopVerdictKind.Safe, "a reason") },
                GetRaftConfigurationRequest when isChecked => after,
                _ => null,
            };
        };

        AgentReply reply = Assert.IsType<AgentReply>(await CheckAsync(server, "s2"));

        Assert.Equal(isSafe, reply.StopVerdict!.AllowsStop);
        AssertEach(server.Requests.OfType<GetRaftConfigurationRequest>(), static read => Assert.False(read.Stale));
        Assert.Contains(server.Requests, static request => request is GetAgentRequest { StopCheck.Reserves: true });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Without_a_leader_a_server_may_stop_only_if_it_has_no_vote(bool votes)
    {
        ServerReply reply = await CheckAsync(new FakeOperator { Servers = 3, HasLeader = false, HasMembers = votes }, "s1");

        Assert.Equal(!votes, reply is AgentReply { StopVerdict.AllowsStop: true });
    }

    private static Task<ServerReply> CheckAsync(FakeOperator server, string name) =>
        new StopCheckRequests(request => server.RequestAsync(request), server.Region).SendAsync([name], reserves: true);
}
