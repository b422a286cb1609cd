using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>
/// The address from which a server counts, as s1 sees it (docs/internals/decisions/0008-one-identity-one-place.md). In the
/// configuration s1, s2 and s3 are voters at a1, a2 and a3, added at index 1.
/// </summary>
public sealed class MemberAddressesTests
{
    private static readonly MonoTime _now = new(Duration.Seconds(100).Nanos);

    private readonly MemberTable _members = new();

    // A server that has moved counts from its new address only if every condition holds.
    [Theory]
    [InlineData("b1 b2 b3", 1, false, true)] // All have moved.
    [InlineData("a1 b2 b3", 1, false, true)] // Most have.
    [InlineData("a1 b2 a3", 1, false, false)] // One has: the leader of the others decides.
    [InlineData("a1 b2 a3", 1, true, true)] // One has, and there is no leader.
    [InlineData("a1 a2 a3", 1, true, false)] // The list still has the old address.
    [InlineData("b1 b4 b3", 1, true, false)] // The list has another new address.
    [InlineData("b1 b2 b3", 0, true, false)] // It does not know that it was added: an older copy.
    public void A_moved_server_counts_if_the_lists_say_so(string listed, int addedAt, bool isLeaderless, bool counts)
    {
        MemberAddresses places = Places(listed);
        Member moved = Hear(2, "b2", _now, addedAt);
        Assert.Equal(counts, places.TryAcceptMove(Server(2), moved, _now, isLeaderless));
        Assert.Equal(counts, places.IsAt(Server(2), new("b2")));
        Assert.Equal(!counts, places.IsAt(Server(2), new("a2")));
    }

    // Before the stall, s2 itself at a2 forbids its move, and s3 at a2 permits it. Only the permission expires.
    [Theory]
    [InlineData("a1 b2 a3", 2)]
    [InlineData("a1 a2 b2", 3)]
    public void A_stall_never_permits_a_move(string listed, int occupant)
    {
        MemberAddresses places = Places(listed);
        Hear(occupant, "a2", default, 1);
        _members.Listening.RecordDelay(default, _now);

        Assert.False(places.TryAcceptMove(Server(2), Hear(2, "b2", _now, 1), _now, isLeaderless: true));
    }

    // For a server that joined by request, the list counts only if it has at least as many addresses as there are
    // servers. An older list lacks that server even if it has not moved, and then a copy of its directory at a listed
    // address must not vote.
    [Theory]
    [InlineData("a1 b2", false)]
    [InlineData("a1 b2 b3", true)]
    public void A_list_may_be_older_than_a_request_to_join(string listed, bool counts)
    {
        MemberAddresses places = Places(listed);
        ConfiguredServer joined = Server(2) with { JoinedAs = "s2.global" };
        Assert.Equal(counts, places.TryAcceptMove(joined, Hear(2, "b2", _now, 1), _now, isLeaderless: true));
    }

    // A list that has the name of a server at its new address, and lacks the old one, is newer than the request to join,
    // however short it is. It says nothing about servers with other names, which may be copies.
    [Theory]
    [InlineData("s1=a1 s2=b2", true)]
    [InlineData("s1=a1 s4=b2", false)]
    [InlineData("s1=a1 s2=c2 s4=b2", false)]
    [InlineData("s1=a1 s2=b2 s4=a2", false)]
    public void A_short_list_that_names_a_server_gives_its_address(string listed, bool counts)
    {
        MemberAddresses places = Places(listed);
        ConfiguredServer joined = Server(2) with { JoinedAs = "s2.global" };
        places.ApplyConfiguration(new([Server(1), joined, Server(3), Server(5)]));
        Assert.Equal(counts, places.TryAcceptMove(joined, Hear(2, "b2", _now, 1), _now, isLeaderless: true));
    }

    // Servers that swapped addresses count at their configured ones again after they have swapped back, but only when
    // nothing has been heard from the addresses in between for the failure timeout. They may have stored an entry with those.
    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    public void A_server_that_moves_back_counts_at_its_configured_address(int addedAt)
    {
        MemberAddresses places = Places("a1 a2 a3");
        Hear(3, "a2", _now, 1);
        Assert.True(places.TryAcceptMove(Server(2), Hear(2, "a3", _now, 1), _now, isLeaderless: true));

        MonoTime soon = _now + Duration.Seconds(1);
        Assert.False(places.TryAcceptMove(Server(2), Hear(2, "a2", soon, 1), soon, isLeaderless: true));

        MonoTime later = _now + Duration.Seconds(6);
        Hear(3, "a3", later, addedAt);
        Member back = Hear(2, "a2", later, addedAt);
        back.Announcement = back.Announcement! with { ConfiguredAddress = addedAt == 1 ? default : new("a3") };
        Assert.True(places.TryAcceptMove(Server(2), back, later, isLeaderless: false));
        Assert.True(places.IsAt(Server(2), new("a2")));
        Assert.False(places.HasMoves);
    }

    // A process at the configured address does not take the place of a server that has moved if that address is not listed,
    // or if its log is older. It may be a copy.
    [Theory]
    [InlineData("a1 a3 b3", 1)]
    [InlineData("a1 a2 a3", 0)]
    public void A_copy_at_the_configured_address_is_not_a_server_that_moved_back(string listed, int addedAt)
    {
        MemberAddresses places = Places(listed);
        Hear(3, "a2", _now, 1);
        Assert.True(places.TryAcceptMove(Server(2), Hear(2, "a3", _now, 1), _now, isLeaderless: true));

        MonoTime later = _now + Duration.Seconds(6);
        Assert.False(places.TryAcceptMove(Server(2), Hear(2, "a2", later, addedAt), later, isLeaderless: true));
        Assert.True(places.IsAt(Server(2), new("a3")));
    }

    [Fact]
    public void Only_one_of_two_addresses_of_a_server_counts()
    {
        MemberAddresses places = Places("b1 b2 b3 b4");
        Hear(2, "a2", _now, 1);
        Assert.False(places.TryAcceptMove(Server(2), Hear(2, "b2", _now, 1), _now, isLeaderless: true));

        MonoTime later = _now + Duration.Seconds(6);
        Assert.True(places.TryAcceptMove(Server(2), Hear(2, "b2", later, 1), later, isLeaderless: true));
        Assert.False(places.TryAcceptMove(Server(2), Hear(2, "b4", later, 1), later, isLeaderless: true));

        MonoTime last = later + Duration.Seconds(6);
        Assert.True(places.TryAcceptMove(Server(2), Hear(2, "b4", last, 1), last, isLeaderless: true));
        Assert.False(places.IsAt(Server(2), new("b2")));
    }

    [Fact]
    public void Servers_that_have_swapped_addresses_are_found()
    {
        MemberAddresses places = Places("a1 a2 a3");
        Member second = Hear(2, "a3", _now, 1);
        Assert.False(places.TryAcceptMove(Server(2), second, _now, isLeaderless: false));

        Assert.True(places.TryAcceptMove(Server(3), Hear(3, "a2", _now, 1), _now, isLeaderless: false));
        Assert.True(places.TryAcceptMove(Server(2), second, _now, isLeaderless: false));
    }

    // If any other server answers at an address, the configured one has left it. Its own successor with an empty
    // directory does not count as another server.
    [Theory]
    [InlineData("s3", true)]
    [InlineData("new", true)]
    [InlineData("s2", false)]
    public void Any_other_server_shows_that_an_address_is_free(string there, bool counts)
    {
        MemberAddresses places = Places("a1 a2 a3 b2");
        _members.Heard(new(there), new(9, 9), new("a2"), _now);
        Assert.Equal(counts, places.TryAcceptMove(Server(2), Hear(2, "b2", _now, 1), _now, isLeaderless: true));
    }

    [Theory]
    [InlineData("a1 b2 a3", true)]
    [InlineData("a1 b2 a3 c2", false)]
    public void A_server_has_to_have_left_the_latest_address_that_it_knows(string listed, bool counts)
    {
        MemberAddresses places = Places(listed);
        Member moved = Hear(2, "b2", _now, 7);
        moved.Announcement = moved.Announcement! with { ConfiguredAddress = new("c2") };
        Assert.Equal(counts, places.TryAcceptMove(Server(2), moved, _now, isLeaderless: true));
    }

    // A server counts if its entry is newer than the settled one, even if this server has another or no such entry.
    [Theory]
    [InlineData(1, 7, true)]
    [InlineData(9, 7, true)]
    [InlineData(9, 4, false)]
    public void A_server_may_know_an_entry_that_was_never_committed(ulong latestAt, int addedAt, bool counts)
    {
        MemberAddresses places = Places("a1 b2 a3");
        Configuration settled = new([Server(1), Server(2) with { AddedAt = new(Math.Min(latestAt, 5)) }, Server(3)]);
        ConfiguredServer latest = Server(2) with { AddedAt = new(latestAt) };
        places.ApplyConfiguration(new([Server(1), latest, Server(3)]));
        Assert.Equal(counts, places.TryAcceptMove(latest, Hear(2, "b2", _now, addedAt), _now, isLeaderless: true, settled));
    }

    // While the latest configuration may not be committed, a server that knows only the previous one also counts.
    [Fact]
    public void A_server_need_not_know_what_may_not_be_committed()
    {
        MemberAddresses places = Places("a1 b2 a3");
        Configuration before = new([Server(1), Server(2) with { AddedAt = new(5) }, Server(3)]);
        Member moved = Hear(2, "b2", _now, 5);
        places.ApplyConfiguration(new([Server(1), Server(2) with { AddedAt = new(9) }, Server(3)]));
        ConfiguredServer latest = Server(2) with { AddedAt = new(9) };
        Assert.False(places.TryAcceptMove(latest, moved, _now, isLeaderless: true));
        Assert.True(places.TryAcceptMove(latest, moved, _now, isLeaderless: true, stable: before));
    }

    [Fact]
    public void A_copy_does_not_campaign()
    {
        Assert.True(Places("a1 a2 a3").MayCampaign(Server(1), _now, isLeaderless: true));
        Assert.False(Places("b1 a1 a2 a3", at: "b1").MayCampaign(Server(1), _now, isLeaderless: true));
        Assert.False(Places("b1 a2 a3", at: "b1").MayCampaign(Server(1), _now, isLeaderless: false));

        MemberAddresses moved = Places("b1 b2 b3", at: "b1");
        Assert.True(moved.MayCampaign(Server(1), _now, isLeaderless: false));
        moved.RecordClone(Hear(1, "a1", _now, 1));
        Assert.False(moved.MayCampaign(Server(1), _now, isLeaderless: true));
        Assert.True(moved.MayCampaign(Server(1), _now + Duration.Seconds(6), isLeaderless: false));
    }

    // A new leader corrects all addresses in one change. So it waits for the servers that may have moved, but not
    // forever.
    [Fact]
    public void All_addresses_are_corrected_at_once()
    {
        MemberAddresses places = Places("b1 b2 b3", at: "b1");
        Assert.True(places.TryAcceptMove(Server(2), Hear(2, "b2", _now, 1), _now, isLeaderless: true));
        Assert.Empty(places.AddressUpdates(_now, isComplete: false));
        ServerMove[] two = [new(new("s1"), new("b1")), new(new("s2"), new("b2"))];
        Assert.Equal(two, places.AddressUpdates(_now, isComplete: true));

        Assert.True(places.TryAcceptMove(Server(3), Hear(3, "b3", _now, 1), _now, isLeaderless: true));
        Assert.Equal([.. two, new(new("s3"), new("b3"))], places.AddressUpdates(_now, isComplete: false));
    }

    private MemberAddresses Places(string listed, string at = "a1")
    {
        ServerOptions options = new()
        {
            Name = "s1",
            Address = new(at),
            WallClockOrigin = default,
            Peers =
            [
                .. listed.Split(' ').Select(peer => peer.Split('=')).Select(peer =>
                    new ListedPeer(peer.Length > 1 ? peer[0] : "", new(peer[^1]))),
            ],
        };
        MemberAddresses places = new(options, _members, new("s1"));
        places.ApplyConfiguration(new([Server(1), Server(2), Server(3)]));
        return places;
    }

    private static ConfiguredServer Server(int number) =>
        new(new($"s{number}"), new($"a{number}"), new(1, (ulong)number), Suffrage.Voter, new(1));

    private Member Hear(int number, string at, MonoTime when, int addedAt)
    {
        Member member = _members.Heard(new($"s{number}"), new(1, (ulong)number), new(at), when);
        member.Announcement = new()
        {
            Name = $"s{number}",
            Region = "global",
            Version = "1.0.0",
            RaftProtocol = 3,
            IsEmpty = false,
            PeerListHash = 0,
            AddedAt = new((ulong)addedAt),
        };
        return member;
    }
}
