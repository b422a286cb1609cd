using DotNext.Net.Cluster.Consensus.Raft;
using RaftSim.DotNext;
using RaftSim.Raft;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the rules that keep a server from counting votes by a member list that is two changes old.</summary>
public sealed class MemberListCommitTests
{
    private const long RecoveryTerm = 1_500_000;

    [Fact]
    public async Task A_follower_that_stores_a_list_commits_the_previous_one()
    {
        await using EngineHost host = WithNode();
        await host.ReceiveAsync(1, Command(1), List(1, "abcd"));
        Assert.Equal(0, host.Log.LastCommittedEntryIndex);

        await host.ReceiveAsync(3, Command(1), List(1, "abcde"), Command(1));

        Assert.Equal((2, 5), (host.Log.LastCommittedEntryIndex, host.Log.LastEntryIndex));
        Assert.True(host.Node.Members.List.HasExactly(["a", "b", "c", "d"]));
    }

    // Release 0.4.0 leaves such a state. With the small budget, the commands stay on disk.
    [Theory]
    [InlineData(1_000, 0)]
    [InlineData(1_000_000, 2)]
    public async Task A_server_that_starts_with_two_lists_commits_the_first(int memory, int loaded)
    {
        await using EngineHost host = WithNode(options => options with { LogMemoryBytes = memory });
        await host.ReceiveAsync(1, [Command(1), List(1, "abcd"), List(1, "abcde"), .. Enumerable.Repeat(Command(1), 20)]);

        await host.CrashAsync(state: new(MembersOf(1, 2), MemberStore.Initial));
        host.Sync();

        Assert.Equal((2, 2, loaded), (host.Log.LastCommittedEntryIndex, host.Log.Members.Version, Loaded()));
        host.Log.CommitAsFollower(3);
        Assert.Equal((3, 1UL), (host.Log.Members.Version, host.Log.ServerCommit.Value));

        int Loaded() => host.Log.ReadCommitted(new(1)).Length;
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public async Task The_list_of_an_offline_recovery_proves_nothing(bool isFromLeader, long commit)
    {
        await using EngineHost host = WithNode();
        BufferedEntry first = isFromLeader ? Command(RecoveryTerm) : new(RecoveryTerm, default);

        await host.ReceiveAsync(1, List(1, "abcd"), first, List(RecoveryTerm, "abc"));

        Assert.Equal(commit, host.Log.LastCommittedEntryIndex);
    }

    // Without this, the voters of a committed configuration may not know that they are members.
    [Theory]
    [InlineData(1, true, 2)]
    [InlineData(1, false, 0)]
    [InlineData(RecoveryTerm, true, 0)]
    public async Task A_configuration_proves_its_list_unless_a_recovery_or_an_early_release_wrote_it(
        long term, bool supportsNonVoters, long commit)
    {
        await using EngineHost host = WithNode();
        Configuration servers = NamedConfiguration.Decode(ConfigurationOf(voters: 3).Payload).Configuration;
        BufferedEntry configuration = EntryOf(NamedByAddress(servers, supportsNonVoters), term);
        await host.ReceiveAsync(1, Command(1), List(term, "abc"));

        await host.ReceiveAsync(3, configuration);

        Assert.Equal(commit, host.Log.LastCommittedEntryIndex);
    }

    [Fact]
    public async Task A_winner_that_campaigned_with_outdated_members_appends_nothing()
    {
        await using EngineHost host = WithNode();
        await host.ReceiveAsync(1, Command(1), EntryOf(MembersOf(1, 2, 3)));
        await host.StartAsync(StartRole.StandBy);
        await host.HoldMemberListsAsync();
        host.Log.CommitAsFollower(2);
        long early = await CampaignAsync(host);
        host.ReleaseMemberLists();
        await Wait.UntilAsync(() => host.Node.UsesStoredMembers);

        await Assert.ThrowsAsync<NotLeaderException>(() => WinAsync(host, early));

        Assert.Equal((0, 2), (host.Log.ElectedTerm, host.Log.LastEntryIndex));
        await WinAsync(host, await CampaignAsync(host));
        Assert.Equal((early + 1, 3), (host.Log.ElectedTerm, host.Log.LastEntryIndex));
    }

    [Fact]
    public async Task The_winner_of_an_earlier_term_does_not_lead_the_current_one()
    {
        await using EngineHost host = WithNode();
        await host.StartAsync(StartRole.StandBy);
        long won = await CampaignAsync(host);
        await host.Node.Trail.UpdateTermAsync(won + 1, resetLastVote: true, CancellationToken.None);

        await Assert.ThrowsAsync<NotLeaderException>(() => WinAsync(host, won));

        Assert.Equal((false, 0), (host.Log.ElectedTerm == host.Log.Term, host.Log.LastEntryIndex));
    }

    // DotNext's candidate has stopped its timer by the time that it is refused. This one's list is ahead of its log.
    [Fact]
    public async Task A_refused_winner_campaigns_again()
    {
        await using EngineHost host = new(1, static options => options with { ElectionTimeout = Duration.Milliseconds(100) });
        DotNextNode node = host.Open(MembersOf(1), version: 9);
        await host.StartAsync(StartRole.StandBy);
        await CampaignUntilAsync(() => node.Term > 3);
        Assert.Equal(0, node.Log.ElectedTerm);

        node.Members.SaveProvisional(MembersOf(1), expectedVersion: 9);
        await CampaignUntilAsync(() => node.Log.ElectedTerm > 0);

        Task CampaignUntilAsync(Func<bool> holds) => host.SyncUntilAsync(() =>
        {
            new StandbyController(host.Options.ElectionTimeout).Apply(node, null, mayCampaign: true, host.Now);
            return holds();
        });
    }

    // The next leader may have overwritten the entry on server 2 before it removed the others.
    [Fact]
    public async Task A_deposed_leader_does_not_count_old_responses_by_an_advertised_list()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(4);
        DotNextNode leader = cluster.Leader.Node;

        // The round that first carries the entry never ends, so server 2 must not have its turn in it before the entry exists.
        await cluster.BlockRequestsAsync(2);
        await cluster.AwaitRequestsAsync(3);
        cluster[3].Host.DiskHangs = cluster[4].Host.DiskHangs = true;
        long index = (long)cluster.Propose().First.Value;
        cluster[2].Requests.Open();
        await cluster.UntilAsync(() => leader.ProgressOf(cluster[2].Name)?.Match == index);
        Assert.True(await leader.ResignAsync());

        leader.Members.Save(MembersOf(1, 2, 3), index + 5);
        await Wait.UntilAsync(() => leader.MemberNames.Count == 3);
        leader.CommitIfLeader();

        Assert.Equal(index - 1, leader.Log.LastCommittedEntryIndex);
    }

    [Fact]
    public async Task A_campaign_that_waits_for_the_disk_ends_with_the_server_and_cannot_win()
    {
        EngineHost host = WithNode();
        await host.StartAsync(StartRole.StandBy);
        Task<long> campaign = host.Node.Trail.IncrementTermAsync(default, CancellationToken.None).AsTask();

        await host.DisposeAsync();

        long term = await campaign.DefaultTimeout();
        await Assert.ThrowsAsync<NotLeaderException>(() => WinAsync(host, term));
    }

    private static BufferedEntry List(long term, string names) => EntryOf(MemberList.Of(names.Select(name => $"{name}")), term);

    private static async Task<long> CampaignAsync(EngineHost host)
    {
        await host.SyncAsync(host.Node.Trail.IncrementTermAsync(default, CancellationToken.None).AsTask());
        return host.Log.Term;
    }

    private static async Task WinAsync(EngineHost host, long term) =>
        await host.Node.Trail.AppendAsync(new EmptyLogEntry { Term = term }, CancellationToken.None);
}
