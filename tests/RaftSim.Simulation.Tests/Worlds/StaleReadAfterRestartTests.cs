using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that a restarted server serves no state that is older than its log.</summary>
public sealed class StaleReadAfterRestartTests
{
    private static readonly QueryRequest _query = new(default, Stale: true);

    private readonly SimWorld _world = new(seed: 7, servers: 3);

    [Theory]
    [InlineData("query")]
    [InlineData("settings")]
    [InlineData("tokens")]
    public void A_stale_read_is_refused_until_a_leader_has_confirmed_the_log(string kind)
    {
        ServerRequest read = kind switch
        {
            "query" => _query,
            "settings" => new GetAutopilotConfigRequest(Stale: true),
            _ => new GetRecordsRequest("acl/", Stale: true),
        };
        RestartAlone();

        Assert.StartsWith(
            "Not ready to serve: s0 has not applied its log since its start, and knows no leader",
            _world.Ask<ErrorReply>(0, read).Text, StringComparison.Ordinal);

        _world.Restart(1);
        _world.Await(() => _world.Tally(0) == 1 && _world.Status(0).Applied == _world.Status(0).LastIndex, "the replay");
        _world.Kill(1);
        _world.RunFor(Duration.Seconds(5));
        SimRequest served = _world.Request(0, read);
        _world.Await(() => served.IsOver, "a reply");
        Assert.IsNotType<ErrorReply>(served.Reply);
    }

    // A leader can fill the cache before the replay ends. It must not keep a token whose deletion the server then applies.
    [Fact]
    public void Only_a_complete_cache_of_tokens_gets_changes_during_the_replay()
    {
        AclRecordCache<RawAclRecordView> cache = new("acl/", RawAclRecordView.None);
        RestartAlone();

        _world.Ask<ErrorReply>(0, cache.Request(isStale: true));
        _world.Ask<RecordsReply>(0, (cache with { IsComplete = true }).Request(isStale: true));
    }

    [Fact]
    public void A_stale_query_waits_for_the_replay()
    {
        RestartAlone();
        SimRequest query = _world.Request(0, _query);
        _world.Restart(1);

        _world.Await(() => query.IsOver, "a reply");

        Assert.Equal(
            _world.Ask<QueryReply>(0, _query with { Stale = false }).Result.ToArray(),
            Assert.IsType<QueryReply>(query.Reply).Result.ToArray());
    }

    [Fact]
    public void The_status_and_the_configuration_need_no_replay()
    {
        RestartAlone();

        Assert.Equal(3, _world.Ask<RaftConfigurationReply>(0, new GetRaftConfigurationRequest(Stale: true)).Servers.Count);
        Assert.Equal(3, _world.Ask<AgentReply>(0, new GetAgentRequest()).Members.Count);
    }

    [Fact]
    public void A_log_whose_end_is_replaced_by_fewer_entries_is_replayed()
    {
        int old = _world.AwaitLeader();
        _world.Commit(old, "stored");
        _world.Isolate(old);
        for (int i = 0; i < 20; i++)
        {
            _world.Begin(old, "never committed");
        }

        _world.AwaitLeaderOtherThan(old);
        LogIndex stored = _world.Status(old).DurableIndex;
        _world.Kill(old);
        _world.Heal();
        _world.Restart(old);

        Assert.True(_world.Ask<QueryReply>(old, _query).Index < stored);
        Assert.Equal(1UL, _world.Tally(old));
    }

    private void RestartAlone()
    {
        _world.Commit(_world.AwaitLeader(), "stored");
        _world.AwaitTally(1);
        _world.RunFor(Duration.Seconds(1));
        Array.ForEach([0, 1, 2], _world.Kill);
        _world.Restart(0);
        _world.RunFor(Duration.Seconds(1));
    }
}
