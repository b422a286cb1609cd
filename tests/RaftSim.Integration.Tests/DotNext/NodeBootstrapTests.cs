using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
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

    public async ValueTask DisposeAsync()
    {
        await CloseAsync();
        await _host.DisposeAsync();
    }

    [Fact]
    public async Task Each_step_waits_until_the_previous_one_is_durable()
    {
        _bootstrap.Join(IdOf(1), _initial);
        LogBatch joined = _bootstrap.TakeWrite()!.Value;
        Assert.Equal((NodeBootstrap.StateJoined, 1), (joined.HardState?.Term.Value, joined.Entries.Length));
        Assert.False(Directory.Exists(_host.Services.Folder));

        _bootstrap.WriteCompleted(joined.Sequence);
        LogBatch hasFiles = _bootstrap.TakeWrite()!.Value;
        Assert.Equal(NodeBootstrap.StateHasFiles, hasFiles.HardState?.Term.Value);
        await Node.ReplayTask.WaitAsync(TestBed.Timeout);
        Assert.False(_bootstrap.TryEndReplay());
        _bootstrap.StartIfReady(Node, default, mayCampaign: true);
        Assert.Null(Node.Name);

        _bootstrap.WriteCompleted(hasFiles.Sequence);
        Assert.Equal((true, false), (_bootstrap.TryEndReplay(), _bootstrap.TryEndReplay()));
        _bootstrap.StartIfReady(Node, default, mayCampaign: true);
        Assert.Equal(NameOf(2), Node.Name);
        Assert.Null(_bootstrap.TakeWrite());
    }

    [Theory]
    [InlineData(true, MemberFile.Initial)]
    [InlineData(false, MemberFile.Provisional)]
    public async Task Only_the_initial_configuration_makes_a_server_a_member(bool isInitial, long version)
    {
        await JoinAsync(isInitial ? _initial : _later);

        Assert.Equal([1, 2, 3], NumbersOf(Node.Members.List));
        Assert.Equal((version, isInitial), (Node.Members.Version, Node.MayCampaignAs(NameOf(2))));
        Assert.Equal(isInitial, _bootstrap.ConfigurationToSend is not null);
    }

    // The configuration would not be stored, so the server would forget it in a restart.
    [Fact]
    public async Task A_server_that_has_joined_later_does_not_accept_the_initial_configuration()
    {
        await RestartAsync(_host.StartAt(NodeBootstrap.StateJoined));

        await JoinAsync(_initial);

        Assert.Equal(MemberFile.Provisional, Node.Members.Version);
    }

    [Fact]
    public async Task A_server_keeps_the_first_initial_configuration_that_it_gets()
    {
        _bootstrap.Join(IdOf(1), _initial);

        await JoinAsync(new() { Configuration = ConfigurationOf(voters: 5) });

        Assert.Equal([1, 2, 3], NumbersOf(Node.Members.List));
    }

    [Fact]
    public void An_invalid_configuration_is_ignored()
    {
        _bootstrap.Join(IdOf(1), new() { Configuration = ConfigurationOf(voters: 0) });

        Assert.Null(_bootstrap.TakeWrite());
        Assert.True(_bootstrap.HasEmptyLog);
    }

    // Servers that got it later would be members with empty logs.
    [Fact]
    public async Task The_initial_configuration_is_passed_on_only_until_the_log_has_replaced_the_members()
    {
        await JoinAsync(_initial);
        _committed.Adopt(new(9), new(1), ConfigurationOf(voters: 4).Payload);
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
        await JoinAsync(_initial);
        _bootstrap.BecomeFirstLeader();

        await StartAsync(mayCampaign);

        Assert.Equal((1, 0, !mayCampaign), (Node.Term, Node.Log.ElectedTerm, Node.IsStandby));
    }

    [Fact]
    public async Task A_restarted_node_starts_only_when_its_committed_entries_are_delivered()
    {
        await JoinAsync(_initial);
        await StartAsync(mayCampaign: false);
        await ReceiveAsync(Node.Log, 1, 1, 1);
        await CommitAsync(Node, 2);
        await RestartAsync(_host.StartAt(NodeBootstrap.StateHasFiles, ConfigurationOf(voters: 3)));
        await Node.ReplayTask.WaitAsync(TestBed.Timeout);
        Assert.True(_bootstrap.TryEndReplay());

        _bootstrap.StartIfReady(Node, delivered: new(1), mayCampaign: false);
        Assert.Null(Node.Name);

        _bootstrap.StartIfReady(Node, delivered: new(2), mayCampaign: false);
        Assert.Equal(NameOf(2), Node.Name);
    }

    [Fact]
    public async Task A_node_restarts_when_its_server_is_added_under_another_name()
    {
        await JoinAsync(_later);
        await StartAsync(mayCampaign: false);
        Configuration again = new([new(IdOf(2), new("other:1"), DiskOf(2), Suffrage.NonVoter, new(9))]);
        _committed.Adopt(new(9), new(1), NamedByAddress(again).Payload);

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
        await JoinAsync(_initial);

        await StartAsync(mayCampaign: true);

        Assert.Equal((1, false), (Node.Log.ElectedTerm, _bootstrap.IsFirstLeader));
    }

    // A displaced server may be a clone.
    [Fact]
    public async Task A_sole_member_in_standby_does_not_elect_itself()
    {
        await using DotNextNode node = await _host.OpenAsync(MembersOf(2), MemberFile.Initial);

        node.Start(NameOf(2), StartRole.StandBy);
        await _host.StartedAsync(node);

        Assert.Equal((0, true), (node.Log.ElectedTerm, node.IsStandby));
    }

    // Other servers may hold entries of its last term that it has lost in a crash.
    [Fact]
    public async Task A_sole_member_leads_a_new_term_after_each_start()
    {
        await using DotNextNode node = await _host.OpenAsync(MembersOf(2), MemberFile.Initial);
        for (long term = 1; term <= 2; term++)
        {
            node.Start(NameOf(2), StartRole.Member);
            await _host.StartedAsync(node);
            Assert.True(node.IsLeaderIn(term));
        }
    }

    private ValueTask CloseAsync() => _bootstrap?.Node?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task RestartAsync(ConsensusStart start)
    {
        await CloseAsync();
        _committed = new(start.Disk);
        _bootstrap = new(start, _host.Services, new(), _committed);
    }

    private async Task JoinAsync(PeerHeartbeat heartbeat)
    {
        _bootstrap.Join(IdOf(1), heartbeat);
        while (_bootstrap.TakeWrite() is { } write)
        {
            _bootstrap.WriteCompleted(write.Sequence);
        }

        await Node.ReplayTask.WaitAsync(TestBed.Timeout);
        Assert.True(_bootstrap.TryEndReplay());
    }

    private async Task StartAsync(bool mayCampaign)
    {
        _bootstrap.StartIfReady(Node, default, mayCampaign);
        await _host.StartedAsync(Node);
    }
}
