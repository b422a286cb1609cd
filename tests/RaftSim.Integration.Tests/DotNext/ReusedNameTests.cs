using Microsoft.AspNetCore.Connections;
using RaftSim.DotNext;
using RaftSim.Raft;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the log of a cluster in which release 0.5.0 has given the name of the removed server 3 to server 4.</summary>
public sealed class ReusedNameTests
{
    private const long ListIndex = 4;
    private const int Removed = 3;
    private const int Successor = 4;

    private static readonly string _name = NameOf(Removed);
    private static readonly MemberList _members = MembersOf(1, Removed);
    private static readonly BufferedEntry[] _log =
        [Command(1), EntryOf(Naming(Removed)), EntryOf(Naming(Successor)), EntryOf(_members)];

    [Theory]
    [InlineData(1, 2, false)]
    [InlineData(1, 3, false)]
    [InlineData(1, 4, true)]
    [InlineData(Removed, 2, false)]
    [InlineData(Removed, 4, false)]
    [InlineData(Successor, 4, true)]
    public async Task A_server_campaigns_only_if_its_log_says_that_the_list_means_it(int server, int entries, bool expected)
    {
        await using EngineHost host = new(server);
        string name = server == 1 ? NameOf(1) : _name;
        Assert.Equal(expected, (await OpenAsync(host, entries)).MayCampaignAs(name));

        await host.CrashAsync();
        Assert.Equal(expected, host.Node.MayCampaignAs(name));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Another_entry_at_the_index_of_the_list_does_not_count(bool isList)
    {
        await using EngineHost host = new(1);
        DotNextNode node = await OpenAsync(host, _log.Length);

        await host.ReceiveAsync(ListIndex, isList ? EntryOf(MembersOf(1), term: 2) : Command(2));

        Assert.False(node.MayCampaignAs(NameOf(1)));
    }

    [Fact]
    public async Task A_former_leader_campaigns_with_its_own_list_once_another_server_has_advertised_it()
    {
        await using EngineHost host = new(1);
        DotNextNode node = host.Open(MembersOf(1), MemberStore.Initial);
        host.Lead(1);
        Array.ForEach(_log, one => node.Log.AppendAsLeader(new(1), EntryKinds.KindOf(one.CommandId), new Proposal(one.Content)));

        new MemberAdvertisement(_members.Bytes, ListIndex, LastTerm: 1).ApplyTo(node);

        Assert.Equal((ListIndex, true), (node.Members.Version, node.MayCampaignAs(NameOf(1))));
    }

    // The routes come from the configuration that the server has received, which a slow state machine delays.
    [Theory]
    [InlineData(2, 2)]
    [InlineData(4, 2)]
    [InlineData(4, 4)]
    public async Task An_outdated_route_to_the_removed_server_is_not_used(int entries, long commit)
    {
        await using EngineHost host = new(1);
        DotNextNode node = await OpenAsync(host, entries);
        node.Log.CommitAsFollower(commit);
        node.Connections.Routes = new([new(_name, DiskOf(Removed), new(_name))], default);

        IOException refusal = await Assert.ThrowsAsync<IOException>(async () =>
            await node.Connections.ConnectAsync(MemberList.EndPointOf(_name)));

        Assert.Equal("the member s3:1 may be another server than the configuration says", refusal.Message);
    }

    [Fact]
    public async Task An_open_connection_fails_once_its_name_stands_for_another_server()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(3);
        StreamConnections connections = cluster[2].Node.Connections;
        await using ConnectionContext open = await connections.ConnectAsync(MemberList.EndPointOf(_name));

        connections.Routes = new([new(_name, DiskOf(Successor), new(_name))], default);

        await Assert.ThrowsAsync<IOException>(async () => await open.Transport.Output.WriteAsync(new byte[1]));
    }

    // A snapshot brings such a configuration without its entry.
    [Fact]
    public void A_removed_server_gives_up_the_name_that_its_successor_has()
    {
        CommittedConfiguration committed = new(DiskOf(Removed));
        committed.Adopt(new(2), Naming(Removed).Payload);
        Assert.Equal(_name, committed.LocalName);

        committed.Adopt(new(3), Naming(Successor).Payload);

        Assert.Null(committed.LocalName);
    }

    private static NamedConfiguration Naming(int server) => NamedByAddress(new(
    [
        new(IdOf(1), new(NameOf(1)), DiskOf(1), Suffrage.Voter, new(1)),
        new(IdOf(server), new(_name), DiskOf(server), Suffrage.NonVoter, new(2)),
    ]));

    // The node has the list from an advertisement, and knows only that the configuration with the removed server is committed.
    private static async Task<DotNextNode> OpenAsync(EngineHost host, int entries)
    {
        DotNextNode node = host.Open(_members, ListIndex);
        await host.ReceiveAsync(1, _log[..entries]);
        node.Log.CommitAsFollower(2);
        return node;
    }
}
