using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the steps from an empty data directory to a running node, on server 2.</summary>
public sealed class NodeBootstrapTests : IAsyncLifetime, IAsyncDisposable
{
    private static readonly PeerHeartbeat _initial = new() { Configuration = ConfigurationOf(voters: 3) };
    private static readonly PeerHeartbeat _later = new() { Configuration = ConfigurationOf(voters: 3, index: 9) };

    private readonly EngineHost _host = new(2);
    private CommittedConfiguration _committed = null!;
    private NodeBootstrap _bootstrap = null!;

    private DotNextNode Node => _bootstrap.Node!;

    public Task InitializeAsync() => RestartAsync(_host.StartAt(0));

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task A_node_starts_only_when_its_initial_configuration_is_durable()
    {
        _bootstrap.Join(IdOf(1), _initial);
        _host.Write();
        _bootstrap.StartIfReady(Node, default, mayCampaign: true);
        Assert.Null(Node.Name);

        _host.CompleteWrites();
        await StartAsync(mayCampaign: true);
        await RestartAsync();
        Assert.Equal((NameOf(2), 3), (_committed.LocalName, _committed.Current.Servers.Count));
    }

    [Fact]
    public async Task A_server_that_has_lost_the_files_of_an_earlier_release_does_not_start()
    {
        Exception refusal = await Assert.ThrowsAsync<ServerFailedException>(() => RestartAsync(_host.StartAt(2)));

        Assert.Contains("Keep the data directory, and start the stopped voters", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, MemberStore.Initial)]
    [InlineData(false, MemberStore.Provisional)]
    public void Only_the_initial_configuration_makes_a_server_a_member(bool isInitial, long version)
    {
        _bootstrap.Join(IdOf(1), isInitial ? _initial : _later);

        Assert.Equal([1, 2, 3], NumbersOf(Node.Members.List));
        Assert.Equal((version, isInitial), (Node.Members.Version, Node.MayCampaignAs(NameOf(2))));
        Assert.Equal(isInitial, _bootstrap.ConfigurationToSend is not null);
    }

    // The configuration would not be stored, so the server would forget it in a restart.
    [Fact]
    public async Task A_server_that_has_joined_later_does_not_accept_the_initial_configuration()
    {
        await RestartAsync(_host.StartAt(NodeBootstrap.StateJoined));

        _bootstrap.Join(IdOf(1), _initial);

        Assert.Equal(MemberStore.Provisional, Node.Members.Version);
    }

    [Fact]
    public void A_server_keeps_the_first_initial_configuration_that_it_gets()
    {
        _bootstrap.Join(IdOf(1), _initial);

        _bootstrap.Join(IdOf(1), new() { Configuration = ConfigurationOf(voters: 5) });

        Assert.Equal([1, 2, 3], NumbersOf(Node.Members.List));
    }

    [Fact]
    public void An_invalid_configuration_is_ignored()
    {
        _bootstrap.Join(IdOf(1), new() { Configuration = ConfigurationOf(voters: 0) });

        Assert.Null(_bootstrap.Node);
        Assert.True(_bootstrap.HasEmptyLog);
    }

    // Servers that got it later would be members with empty logs.
    [Fact]
    public void The_initial_configuration_is_passed_on_only_until_the_log_has_replaced_the_members()
    {
        _bootstrap.Join(IdOf(1), _initial);
        _committed.Adopt(new(9), ConfigurationOf(voters: 4).Payload);
        Assert.Equal(CommittedConfiguration.FirstIndex, _bootstrap.ConfigurationToSend?.Index);

        Node.Members.Save(MembersOf(1, 2, 3), version: 3);

        Assert.Equal(new LogIndex(9), _bootstrap.ConfigurationToSend?.Index);
    }

    [Theory]
    [InlineData(3, 2)]
    [InlineData(4, 3)]
    [InlineData(5, 3)]
    public async Task The_first_leader_waits_until_a_majority_runs(int voters, int majority)
    {
        await RestartAsync(_host.StartAt(NodeBootstrap.StateJoined, ConfigurationOf(voters)));
        _bootstrap.BecomeFirstLeader();

        foreach (int server in ((int[])[1, 3]).Take(majority - 1))
        {
            _bootstrap.OpenIfReady();
            Assert.Null(_bootstrap.Node);
            _bootstrap.RecordResponse(DiskOf(server));
            _bootstrap.RecordResponse(DiskOf(server));
        }

        _bootstrap.OpenIfReady();
        Assert.NotNull(_bootstrap.Node);
    }

    // The first server leads term 1 without an election, so no other may campaign for it.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Any_other_server_starts_in_term_1(bool mayCampaign)
    {
        _bootstrap.Join(IdOf(1), _initial);
        _bootstrap.BecomeFirstLeader();

        await StartAsync(mayCampaign);

        Assert.Equal((1, 0, !mayCampaign), (Node.Term, Node.Log.ElectedTerm, Node.IsStandby));
    }

    [Fact]
    public async Task A_restarted_node_starts_only_when_its_committed_entries_are_delivered()
    {
        _bootstrap.Join(IdOf(1), _initial);
        await StartAsync(mayCampaign: false);
        await _host.ReceiveAsync(1, 1, 1);
        Node.Log.CommitAsFollower(2);
        await _host.ReceiveAsync(3, 1);
        await RestartAsync();

        _bootstrap.StartIfReady(Node, delivered: new(1), mayCampaign: false);
        Assert.Null(Node.Name);

        _bootstrap.StartIfReady(Node, delivered: new(2), mayCampaign: false);
        Assert.Equal(NameOf(2), Node.Name);
    }

    [Fact]
    public async Task A_node_restarts_when_its_server_is_added_under_another_name()
    {
        _bootstrap.Join(IdOf(1), _later);
        await StartAsync(mayCampaign: false);
        Configuration again = new([new(IdOf(2), new("other:1"), DiskOf(2), Suffrage.NonVoter, new(9))]);
        _committed.Adopt(new(9), NamedByAddress(again).Payload);

        await StartAsync(mayCampaign: false);

        Assert.Equal("other:1", Node.Name);
    }

    [Fact]
    public async Task The_first_leader_leads_without_an_election_only_once()
    {
        await RestartAsync(_host.StartAt(NodeBootstrap.StateJoined, ConfigurationOf(voters: 2)));
        _bootstrap.BecomeFirstLeader();
        _bootstrap.RecordResponse(DiskOf(1));
        _bootstrap.OpenIfReady();

        await StartAsync(mayCampaign: true);

        Assert.Equal((1, false), (Node.Log.ElectedTerm, _bootstrap.IsFirstLeader));
    }

    // A displaced server may be a clone.
    [Fact]
    public async Task A_sole_member_in_standby_does_not_elect_itself()
    {
        DotNextNode node = _host.Open(MembersOf(2), MemberStore.Initial);

        await _host.StartAsync(StartRole.StandBy);

        Assert.Equal((0, true), (node.Log.ElectedTerm, node.IsStandby));
    }

    // Other servers may hold entries of its last term that it has lost in a crash.
    [Fact]
    public async Task A_sole_member_leads_a_new_term_after_each_start()
    {
        DotNextNode node = _host.Open(MembersOf(2), MemberStore.Initial);
        for (long term = 1; term <= 2; term++)
        {
            await _host.StartAsync(StartRole.Member);
            Assert.True(node.IsLeaderIn(term));
        }
    }

    [Fact]
    public async Task A_sole_member_commits_its_uncommitted_entries_after_a_restart()
    {
        _host.Open(MembersOf(2), MemberStore.Initial).Log.SetHardState(1, default);
        await _host.ReceiveAsync(1, 1, 1);
        await _host.CrashAsync();

        await _host.StartAsync(StartRole.Member);
        _host.Sync();
        _host.Node.CommitIfLeader();

        Assert.Equal((3, 2), (_host.Log.LastCommittedEntryIndex, _host.Log.LastTerm));
        await Wait.UntilAsync(() => _host.Node.IsLeaderIn(2));
    }

    private async Task RestartAsync(ConsensusStart? start = null)
    {
        await (_bootstrap?.Node?.DisposeAsync() ?? ValueTask.CompletedTask);
        start ??= _host.StartAt(0) with { Recovered = _host.Disk.Recover(LogBudget.Unlimited) };
        _committed = new(start.Disk);
        _bootstrap = new(start, _host.Services, new() { NodeOpened = node => _host.Node = node }, _committed);
    }

    private async Task StartAsync(bool mayCampaign)
    {
        TestReport.Current.Add(_host.Describe);
        _host.Sync();
        _bootstrap.StartIfReady(Node, default, mayCampaign);
        await _host.SyncUntilAsync(() => Node.IsStarted);
    }
}
