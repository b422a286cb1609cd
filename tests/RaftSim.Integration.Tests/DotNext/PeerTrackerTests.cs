using RaftSim.DotNext;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Raft;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests what server 1 concludes from the heartbeats of the others.</summary>
[Deterministic]
public sealed class PeerTrackerTests
{
    private readonly ListeningLogger _logger = new();
    private readonly PeerTracker _peers;

    public PeerTrackerTests() => _peers = new("s1", _logger, Duration.Seconds(1));

    [Fact]
    public void The_leader_is_the_sender_with_the_highest_term()
    {
        Receive(2, new());
        Assert.Null(_peers.LeaderHeartbeat);

        Receive(2, new() { LeaderTerm = new(5) }, at: 1);
        Receive(2, new() { LeaderTerm = new(5) }, at: 2);
        Receive(3, new() { LeaderTerm = new(4) }, at: 3);

        Assert.Equal((IdOf(2), new Term(5), new MonoTime(2)), _peers.LeaderHeartbeat);
    }

    [Fact]
    public void The_winner_of_an_earlier_term_is_no_source_of_snapshots()
    {
        Receive(2, new() { ElectedTerm = new(5) });
        Receive(3, new() { ElectedTerm = new(4) });

        Assert.Equal(IdOf(2), _peers.LeaderElect);
    }

    [Fact]
    public void A_heartbeat_keeps_its_advertisement_in_a_message()
    {
        PeerHeartbeat sent = new() { Configuration = ConfigurationOf(voters: 2), Members = new(MembersOf(1).Bytes, 7, 3) };

        Assert.Equal(sent.Members, PeerHeartbeat.From(sent.ToMessage(IdOf(2), IdOf(1))).Members);
    }

    [Theory]
    [InlineData(300, "")]
    [InlineData(900, "Warning: s1 has no leader, and the round-trip time to other servers is 900ms. With the engine dotnext, "
        + "raise ElectionTimeout (--election-timeout) from 1s to at least 2.8s on every server")]
    public void A_network_that_is_too_slow_for_an_election_is_reported_once(int milliseconds, string expected)
    {
        for (int second = 1; second <= 30; second++)
        {
            MonoTime now = new(Duration.Seconds(second).Nanos);
            _peers.WarnIfTooSlow(hasLeader: false, now);
            RaftMessage heartbeat = new PeerHeartbeat { SentAt = now }.ToMessage(new("s1"), new("s2"));

            // A single late response says nothing about the network.
            Duration roundTrip = Duration.Milliseconds(second == 2 ? 950 : milliseconds);
            _peers.RecordResponse(PeerHeartbeat.ResponseTo(heartbeat, Term.Zero), now + roundTrip);
        }

        Assert.Equal(expected, string.Concat(_logger.Lines));
    }

    [Fact]
    public void A_starved_thread_pool_is_not_reported_as_a_slow_network()
    {
        MonoTime sentAt = new(1);
        MonoTime now = sentAt + Duration.Seconds(15);
        _peers.WarnIfTooSlow(hasLeader: false, sentAt);
        RaftMessage heartbeat = new PeerHeartbeat { SentAt = sentAt }.ToMessage(new("s1"), new("s2"));

        _peers.Stalls.BeginIteration(poolWaitsSince: sentAt, now);
        _peers.Stalls.ExpectIteration(MonoTime.Never);
        _peers.RecordResponse(PeerHeartbeat.ResponseTo(heartbeat, Term.Zero), now);
        _peers.WarnIfTooSlow(hasLeader: false, now + Duration.Seconds(10));

        Assert.Empty(_logger.Lines);
    }

    private void Receive(int from, PeerHeartbeat heartbeat, long at = 0)
    {
        RaftMessage message = heartbeat.ToMessage(IdOf(from), IdOf(1)) with { Disk = DiskOf(from) };
        _peers.RecordHeartbeat(message, PeerHeartbeat.From(message), localTerm: new(5), new(at));
    }
}
