using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the checkers of lanes, announcements and events, with forged messages and events in a calm world.</summary>
public sealed class ServerTalkTests
{
    private readonly SimWorld _world = new(seed: 1);
    private readonly int _leader;
    private readonly int _follower;

    public ServerTalkTests()
    {
        _leader = _world.AwaitLeader();
        _follower = (_leader + 1) % 3;
        _world.RunFor(Duration.Seconds(3));
    }

    // Goal: an announcement must not wait behind entries.
    [Fact]
    public void A_message_in_another_lane_is_reported() =>
        Assert.Equal("lanes", Assert.Throws<ViolationException>(() => Announce(_follower, Lane.Bulk)).Checker);

    // Goal: neither a leader nor a follower announces itself between its rounds without a reason.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_needless_announcement_is_reported(bool isLeader)
    {
        Announce(isLeader ? _leader : _follower, Lane.Datagram);
        RequireViolation("announcements", "without a reason");
    }

    // Goal: a member has no reason to ask for admission.
    [Fact]
    public void A_member_that_asks_for_admission_is_reported()
    {
        Announce(_follower, Lane.Datagram, JoinIntent.Asks);
        RequireViolation("announcements", "but asks for admission");
    }

    // Goal: a follower that lets an interval pass without an announcement to its leader is reported.
    [Fact]
    public void A_missing_announcement_is_reported()
    {
        ServerOptions options = _world.At(_follower).Options with { AnnounceInterval = Duration.Milliseconds(300) };
        _world.Checkers.OfType<Announcements>().Single().Started(_follower, options);
        RequireViolation("announcements", "is due one as its leader");
    }

    // Goal: an event is reported if nothing of its kind has happened.
    [Theory]
    [InlineData(ServerEventKind.Started, EventAction.Start)]
    [InlineData(ServerEventKind.ClusterJoined, EventAction.JoinCluster)]
    [InlineData(ServerEventKind.RoleChanged, EventAction.Lead)]
    [InlineData(ServerEventKind.ConfigurationChanged, EventAction.ChangeConfiguration)]
    [InlineData(ServerEventKind.Membership, EventAction.AddServer)]
    public void A_false_event_is_reported(ServerEventKind kind, EventAction action)
    {
        ServerEvent forged = new(kind, "forged") { Code = new(action, EventPhase.Issued) };
        TrueEvents checker = _world.Checkers.OfType<TrueEvents>().Single();
        Assert.Equal("true-events", Assert.Throws<ViolationException>(() => checker.Raised(_follower, forged)).Checker);
    }

    // Goal: a server whose start was not reported is found with its next change.
    [Fact]
    public void A_missing_event_is_reported()
    {
        _world.Checkers.OfType<TrueEvents>().Single().Stopped(_follower);
        _world.Propose(_leader, "change"u8.ToArray());
        RequireViolation("true-events", "does not report its start");
    }

    private void RequireViolation(string checker, string text)
    {
        Violation violation =
            Assert.Throws<SimulationFailedException>(() => _world.RunFor(Duration.Seconds(2))).Result!.Violation!;
        Assert.Equal(checker, violation.Checker);
        Assert.Contains(text, violation.Explanation, StringComparison.Ordinal);
    }

    private void Announce(int server, Lane lane, JoinIntent intent = default) => Send(server, new Envelope
    {
        Cluster = _world.Node(server).Cluster,
        From = _world.Node(server).Id,
        FromDisk = _world.DiskOf(server),
        FromAddress = _world.AddressOf(server),
        ToAddress = _world.AddressOf((_leader + 2) % 3),
        Lane = lane,
        Message = ServerMessage.Of(new Announcement
        {
            Name = $"s{server}", Region = "global", Version = "0.1.0", RaftProtocol = 3, IsEmpty = false, PeerListHash = 0,
            Intent = intent,
        }),
    });

    private void Send(int server, Envelope envelope) => _world.Network.Transport(server).TrySend(envelope);
}
