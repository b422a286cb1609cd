using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

public sealed class FirstClusterTests
{
    private static readonly PeerIdentity _a = Peer(1);
    private static readonly PeerIdentity _b = Peer(2);
    private static readonly PeerIdentity _c = Peer(3);
    private static readonly ListedPeer[] _listed = [new("s2", _b.Address), new("s1", _a.Address), new("s3", _c.Address)];

    private readonly FirstCluster _first = new(_listed, _a, "global");

    [Fact]
    public void A_cluster_forms_when_all_servers_are_empty_and_know_each_other()
    {
        _first.Heard(_b, Says(_a, _b, _c));
        _first.Heard(_c, Says(_a, _b, _c));
        Configuration? formed = _first.TryForm(out _);
        Assert.NotNull(formed);
        Assert.Equal([_a.Id, _b.Id, _c.Id], formed.Servers.ToArray().Select(server => server.Id));
        AssertEach(formed.Servers.ToArray(), server => Assert.Equal(Suffrage.Voter, server.Suffrage));
        Assert.Equal(_b.Disk, formed.Servers[1].Disk);
    }

    [Fact]
    public void A_cluster_waits_for_the_last_initial_peer()
    {
        _first.Heard(_b, Says(_a, _b));
        Assert.Null(_first.TryForm(out string why));
        Assert.Contains(_c.Address.Value, why, StringComparison.Ordinal);
        Assert.Contains("has not responded", why, StringComparison.Ordinal);
    }

    [Fact]
    public void A_cluster_waits_until_all_servers_know_each_other()
    {
        _first.Heard(_b, Says(_a, _b));
        _first.Heard(_c, Says(_a, _b, _c));
        Assert.Null(_first.TryForm(out string why));
        Assert.Contains("has not reached all peers", why, StringComparison.Ordinal);
    }

    // Servers of different regions do not form a cluster, because they could not join one later either.
    [Fact]
    public void No_cluster_forms_across_two_regions()
    {
        _first.Heard(_b, Says(_a, _b, _c) with { Region = "eu" });
        _first.Heard(_c, Says(_a, _b, _c));
        Assert.Null(_first.TryForm(out string why));
        Assert.Contains("is in region eu, not global", why, StringComparison.Ordinal);
    }

    // A server that lost its disk does not form a second cluster beside the first one.
    [Fact]
    public void No_cluster_forms_beside_a_server_that_has_a_log()
    {
        _first.Heard(_b, Says(_a, _b, _c) with { IsEmpty = false });
        _first.Heard(_c, Says(_a, _b, _c));
        Assert.Null(_first.TryForm(out string why));
        Assert.Contains("already has a log", why, StringComparison.Ordinal);
    }

    // Only a server's latest identity counts. All servers must meet a peer again that was wiped in the meantime.
    [Fact]
    public void A_peer_that_was_wiped_in_between_has_to_be_met_again()
    {
        _first.Heard(_b, Says(_a, _b, _c));
        _first.Heard(_c, Says(_a, _b, _c));
        Assert.True(_first.Heard(_c with { Disk = new DiskId(9, 9) }, Says(_a, _b, _c)));
        Assert.Null(_first.TryForm(out _));
    }

    [Fact]
    public void Only_the_server_with_the_smallest_address_forms_the_cluster()
    {
        FirstCluster other = new(_listed, _b, "global");
        other.Heard(_a, Says(_a, _b, _c));
        other.Heard(_c, Says(_a, _b, _c));
        Assert.Null(other.TryForm(out string why));
        Assert.Contains(_a.Address.Value, why, StringComparison.Ordinal);
    }

    [Fact]
    public void Servers_with_different_peer_lists_do_not_form_a_cluster()
    {
        _first.Heard(_b, Says(_a, _b, _c) with { PeerListHash = 1 });
        _first.Heard(_c, Says(_a, _b, _c));
        Assert.Null(_first.TryForm(out string why));
        Assert.Contains("a different list of peers", why, StringComparison.Ordinal);
    }

    // All servers agree which one forms the cluster, and know which ones they have not met yet. So they need not
    // announce every change to all.
    [Fact]
    public void Every_server_knows_the_founder_and_the_missing_peers()
    {
        FirstCluster other = new(_listed, _b, "global");
        Assert.Equal((_a.Address, _a.Address), (_first.Writer, other.Writer));
        Assert.True(_first.HasMet(_a.Address));
        Assert.False(_first.HasMet(_b.Address));
        _first.Heard(_b, Says());
        Assert.True(_first.HasMet(_b.Address));
        Assert.False(_first.HasMet(_c.Address));
    }

    // A list that was handed out never changes, because pending announcements refer to it.
    [Fact]
    public void A_published_list_of_known_peers_is_never_modified()
    {
        IReadOnlyList<PeerIdentity> before = _first.MetPeers;
        _first.Heard(_c, Says());
        _first.Heard(_b, Says());
        Assert.Equal([_a], before);
        Assert.Equal([_a, _b, _c], _first.MetPeers);
        Assert.Same(_first.MetPeers, _first.MetPeers);
    }

    [Fact]
    public void The_order_and_names_of_the_list_do_not_matter()
    {
        FirstCluster other = new([new("", _a.Address), new("x", _c.Address), new("", _b.Address)], _b, "global");
        Assert.Equal(_first.ListHash, other.ListHash);
        Assert.NotEqual(_first.ListHash, new FirstCluster([new("", _a.Address)], _a, "global").ListHash);
    }

    [Fact]
    public void Two_servers_with_one_id_do_not_form_a_cluster()
    {
        PeerIdentity twin = _c with { Id = _b.Id };
        _first.Heard(_b, Says(_a, _b, twin));
        _first.Heard(twin, Says(_a, _b, twin));
        Assert.Null(_first.TryForm(out string why));
        Assert.Contains("same id", why, StringComparison.Ordinal);
    }

    [Fact]
    public void A_single_server_forms_a_cluster_alone()
    {
        FirstCluster single = new([new("s1", _a.Address)], _a, "global");
        Assert.Equal(1, single.TryForm(out _)?.VoterCount);
    }

    private Announcement Says(params PeerIdentity[] met) => new()
    {
        Name = "s",
        Region = "global",
        Version = "1.0.0",
        RaftProtocol = 3,
        IsEmpty = true,
        PeerListHash = _first.ListHash,
        Met = met,
    };

    private static PeerIdentity Peer(ulong n) =>
        new(new ServerAddress($"10.0.0.{n}:4647"), new ServerId($"id-{n}"), new DiskId(n, n));
}
