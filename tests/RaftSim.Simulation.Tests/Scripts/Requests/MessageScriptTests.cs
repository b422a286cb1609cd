using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Tests for messaging bugs that only add latency. The next heartbeat masks them, so no checker notices.</summary>
public sealed class MessageScriptTests
{
    // Each kind has its lane, so that no heartbeat waits for entries. Source: docs/internals/TRANSPORT.md, "Lanes".
    [Fact]
    public void Each_message_travels_in_its_lane()
    {
        ProbedCluster cluster = new(new(1), 3);
        SortedSet<(Lane Lane, string Kind)> seen = [];
        cluster.World.Network.Rule = (_, _, sent) =>
        {
            seen.Add(
                (sent.Lane, sent.Message.Kind == ServerMessageKind.Raft ? $"{sent.Message.Raft.Kind}" : $"{sent.Message.Kind}"));
            return Verdict.Keep;
        };
        cluster.LeaveBehind(2);
        cluster.Start(2);
        cluster.World.RunFor(Duration.Seconds(1));
        cluster.Ask<AutopilotConfigReply>(1, new GetAutopilotConfigRequest(Stale: false));
        cluster.Transfer(1);
        cluster.World.RunFor(Duration.Seconds(3));
        cluster.World.Kill(1);
        cluster.World.RunFor(Duration.Seconds(3));

        Assert.Equal("Append Forward ForwardReply SnapshotChunk", KindsIn(Lane.Bulk));
        Assert.Equal("Announcement StatsReply StatsRequest", KindsIn(Lane.Datagram));
        Assert.Equal(
            "AppendReply Heartbeat HeartbeatReply PreVote PreVoteReply Snapshot SnapshotRequest TimeoutNow Vote VoteReply",
            KindsIn(Lane.Control));

        string KindsIn(Lane lane) => string.Join(' ', seen.Where(one => one.Lane == lane).Select(one => one.Kind));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    [InlineData(5, false)]
    public void A_fault_free_cluster_responds_at_once(int servers, bool hasLeases)
    {
        TimedCluster cluster = new(seed: 1);
        cluster.Form(options => options with { ReadLease = hasLeases }, servers);
        foreach (int server in cluster.Servers.Concat(cluster.Servers).Order())
        {
            cluster.Ask<CommandReply>(server, Note("note"));
            bool isLocal = server == TimedCluster.Leader && (hasLeases || servers == 1);
            cluster.ReplyTo<QueryReply>(
                cluster.Send(server, TimedCluster.Count), isLocal ? TimedCluster.Hop : TimedCluster.AtOnce);
        }
    }
}
