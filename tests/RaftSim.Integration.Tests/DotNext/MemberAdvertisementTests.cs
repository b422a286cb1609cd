using RaftSim.DotNext;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the safety argument of <see cref="MemberAdvertisement"/>, on a node with 4 of 5 entries committed.</summary>
public sealed class MemberAdvertisementTests
{
    private const long Commit = 4;
    private const long OldTerm = 2;
    private const long RecoveryTerm = OldTerm + (1 << 20);

    [Theory]
    [InlineData(MemberStore.Provisional, null)]
    [InlineData(MemberStore.Initial, null)]
    [InlineData(Commit, Commit)]
    [InlineData(Commit + 9, Commit + 9)]
    public async Task A_committed_list_is_advertised_with_its_version_even_ahead_of_the_log(long stored, long? advertised)
    {
        await using EngineHost host = await OpenAsync(stored);

        MemberAdvertisement? sent = MemberAdvertisement.Of(host.Node);

        Assert.Equal((advertised, advertised is null ? null : OldTerm), (sent?.Version, sent?.LastTerm));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_uncommitted_list_of_a_recovery_is_advertised_as_provisional(bool hasEntry)
    {
        await using EngineHost host = await OpenAsync(Commit);
        await host.Node.Trail.UpdateTermAsync(RecoveryTerm, resetLastVote: true, CancellationToken.None);
        if (hasEntry)
        {
            await host.ReceiveAsync(Commit + 2, EntryOf(MembersOf(1, 2), RecoveryTerm));
        }

        host.Node.Members.Save(MembersOf(1, 2), Commit + 2);

        Assert.Equal(MemberStore.Provisional, MemberAdvertisement.Of(host.Node)?.Version);
        Assert.Equal(hasEntry, host.Node.MayCampaignAs(NameOf(1)));
    }

    [Theory]
    [InlineData(MemberStore.Provisional, false)]
    [InlineData(Commit - 1, false)]
    [InlineData(Commit, false)]
    [InlineData(Commit + 1, true)]
    public async Task Only_a_newer_list_is_stored(long version, bool isStored)
    {
        await using EngineHost host = await OpenAsync(Commit);

        Advertise(host.Node, version, OldTerm + 1, 1, 2);

        Require(host.Node, isStored ? version : Commit, isStored ? [1, 2] : [1, 2, 3]);
    }

    [Theory]
    [InlineData(Commit + 1, RecoveryTerm, MemberStore.Provisional)]
    [InlineData(Commit + 1, RecoveryTerm - 1_000, MemberStore.Provisional)]
    [InlineData(Commit + 1, OldTerm + 1_000, Commit + 1)]
    [InlineData(Commit, RecoveryTerm, Commit)]
    public async Task A_list_that_is_ahead_of_the_log_becomes_provisional_with_the_term_of_a_recovery(
        long stored, long term, long expected)
    {
        await using EngineHost host = await OpenAsync(stored);

        await host.Node.Trail.UpdateTermAsync(term, resetLastVote: true, CancellationToken.None);

        Require(host.Node, expected, [1, 2, 3]);
    }

    [Fact]
    public async Task A_survivor_stores_the_recovered_members_as_provisional_and_only_in_standby()
    {
        await using EngineHost host = await OpenAsync(Commit);

        Advertise(host.Node, 9, RecoveryTerm, 1, 2);
        Advertise(host.Node, 9, RecoveryTerm, 1, 2);
        Require(host.Node, MemberStore.Provisional, [1, 2, 3]);

        await host.StartAsync(StartRole.StandBy);
        Advertise(host.Node, 9, RecoveryTerm, 1, 2);
        Require(host.Node, MemberStore.Provisional, [1, 2]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_server_that_knows_of_a_recovery_ignores_one_that_has_missed_it(bool hasRecoveredLog)
    {
        await using EngineHost host = await OpenAsync(Commit, hasRecoveredLog ? RecoveryTerm : OldTerm);
        if (!hasRecoveredLog)
        {
            Advertise(host.Node, 9, RecoveryTerm, 1, 2);
        }

        Advertise(host.Node, 20, OldTerm, 1, 2, 3, 4);

        Require(host.Node, hasRecoveredLog ? Commit : MemberStore.Provisional, [1, 2, 3]);
    }

    // The list would shadow those of the recovered log, and this server would later advertise it to all others.
    [Fact]
    public async Task A_survivor_that_has_only_the_term_of_a_recovery_ignores_a_list_from_before()
    {
        await using EngineHost host = await OpenAsync(Commit);
        await host.Node.Trail.UpdateTermAsync(RecoveryTerm, resetLastVote: true, CancellationToken.None);

        Advertise(host.Node, 20, OldTerm, 1, 2, 3, 4);

        Require(host.Node, Commit, [1, 2, 3]);
    }

    [Theory]
    [InlineData(MemberStore.Initial, new[] { 1, 2 }, true)]
    [InlineData(MemberStore.Initial, new[] { 2, 3 }, false)]
    [InlineData(MemberStore.Provisional, new[] { 1, 2 }, false)]
    [InlineData(MemberStore.Provisional, new[] { 1 }, true)]
    public async Task Provisional_members_do_not_campaign(long version, int[] members, bool expected)
    {
        await using EngineHost host = new(1);
        host.Open(MembersOf(members), version);

        Assert.Equal(expected, host.Node.MayCampaignAs(NameOf(1)));
    }

    [Fact]
    public async Task A_list_from_the_log_is_not_made_provisional_in_place_of_an_earlier_one()
    {
        await using EngineHost host = await OpenAsync(Commit);

        host.Node.Members.SaveProvisional(MembersOf(1, 2), expectedVersion: Commit - 1);

        Require(host.Node, Commit, [1, 2, 3]);
    }

    [Fact]
    public async Task Servers_without_a_leader_exchange_their_lists()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        await cluster.BlockRequestsAsync(3);
        long version = (long)cluster.Leader.Node.AppendMembers(MembersOf(1, 2, 3), cluster.Leader.Engine.Term).Value;
        await cluster.UntilAsync(() => cluster.Leader.Node.Members.Version == version);

        await cluster.DeposeAsync();
        cluster.Step();

        Assert.Equal(version, cluster[3].Node.Members.Version);
    }

    [Fact]
    public async Task A_list_ahead_of_the_log_is_relayed()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        SteppedServer recipient = await cluster.AddNonVoterAsync();
        await cluster.DeposeAsync();

        cluster.Leader.Node.Members.Save(MembersOf(1, 2), 99);
        cluster.Step();

        Assert.Equal(99, cluster[2].Node.Members.Version);
        Assert.Equal(99, recipient.Node.Members.Version);
    }

    [Fact]
    public async Task A_leader_ignores_advertisements()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        long version = cluster.Leader.Node.Members.Version;
        PeerHeartbeat heartbeat = new() { Configuration = ConfigurationOf(voters: 2), Members = new(MembersOf(2).Bytes, 99, 1) };

        cluster.Leader.Engine.Receive(heartbeat.ToMessage(IdOf(2), IdOf(1)), cluster.Now);

        Require(cluster.Leader.Node, version, [1, 2]);
    }

    private static void Advertise(DotNextNode node, long version, long lastTerm, params int[] members) =>
        new MemberAdvertisement(MembersOf(members).Bytes, version, lastTerm).ApplyTo(node);

    private static void Require(DotNextNode node, long version, int[] members)
    {
        Assert.Equal(version, node.Members.Version);
        Assert.Equal(members, NumbersOf(node.Members.List));
    }

    private static async Task<EngineHost> OpenAsync(long version, long term = OldTerm)
    {
        EngineHost host = new(1);
        DotNextNode node = host.Open(MembersOf(1, 2, 3), version);
        await node.Trail.UpdateTermAsync(OldTerm, resetLastVote: true, CancellationToken.None);
        await host.ReceiveAsync(1, 1, 1, 1, 1, term);
        node.Log.CommitAsFollower(Commit);
        return host;
    }
}
