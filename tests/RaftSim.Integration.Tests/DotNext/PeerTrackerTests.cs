using Microsoft.Extensions.Logging.Abstractions;
using RaftSim.DotNext;
using RaftSim.Raft;
using static RaftSim.Integration.Tests.DotNext.EngineHost;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests what server 1 concludes from the heartbeats of the others.</summary>
[Deterministic]
public sealed class PeerTrackerTests
{
    private readonly PeerTracker _peers = new("s1", NullLogger.Instance, Duration.Seconds(1));

    [Theory]
    [InlineData(null, false, false)]
    [InlineData(null, true, true)]
    [InlineData(0UL, true, false)]
    [InlineData(1UL, false, true)]
    public void The_configuration_decides_about_non_voters_only_for_a_server_that_was_not_heard(
        ulong? level, bool isRecorded, bool expected)
    {
        NamedConfiguration servers = NamedConfiguration.Decode(ConfigurationOf(voters: 3).Payload);
        servers = servers.Next(servers.Configuration, isRecorded);
        Receive(2, new() { ProtocolLevel = PeerHeartbeat.NonVoterLevel });
        if (level is { } heard)
        {
            _peers.RecordResponse(PeerHeartbeat.ResponseTo(default, heard, Term.Zero) with { Disk = DiskOf(3) }, default);
        }

        _peers.OnConfigurationChanged(servers, isLeader: true);

        Assert.Equal(expected, _peers.AllSupportNonVoters(servers, DiskOf(1)));
    }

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

    private void Receive(int from, PeerHeartbeat heartbeat, long at = 0)
    {
        RaftMessage message = heartbeat.ToMessage(IdOf(from), IdOf(1)) with { Disk = DiskOf(from) };
        _peers.RecordHeartbeat(message, PeerHeartbeat.From(message), localTerm: new(5), new(at));
    }
}
