using RaftSim.Autopilot;
using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Sends messages of servers that do not belong to it to the cluster of server 0, which must stay as it is.</summary>
public sealed class ForeignMessageScriptTests : FormedClusterTests
{
    // More than two parts of a roster, and more than a server remembers (docs/internals/TRANSPORT.md, "The roster").
    private const int Crowd = 140;
    private const int RememberedMax = 2 * Limits.ConfigurationServersMax;

    // A follower does not accept the entries.
    [Theory]
    [Seeds]
    public void Entries_come_from_another_cluster_or_another_sender(ulong seed)
    {
        Form(seed);
        Cluster.Expect(ReasonCode.OtherCluster);
        Func<Envelope, Envelope>[] changes =
        [
            static sent => sent with { Cluster = new(1, 1) },
            static sent => sent with { From = new("Another") },
            static sent => sent with { Message = ServerMessage.Of(sent.Message.Raft with { To = new("Another") }) },
        ];
        foreach (Func<Envelope, Envelope> change in changes)
        {
            LogIndex last = World.Status(Follower).LastIndex;
            World.Network.Rewrite = (from, sent) => from == Leader && sent.ToAddress == World.AddressOf(Follower)
                && sent.Message.Kind == ServerMessageKind.Raft ? change(sent) : sent;
            Cluster.Ask<CommandReply>(Leader, Note("not for it"));
            Cluster.Forbid(() => World.Status(Follower).LastIndex != last, DiscoveryCluster.Soon, "a follower takes the entry");
            World.Network.Rewrite = null;
            Cluster.Await(() => World.Status(Follower).LastIndex == World.Status(Leader).LastIndex, Cluster.Interval * 2,
                "a follower does not catch up");
        }

        Cluster.AwaitReport(Follower, new(EventAction.AcceptMessage, EventPhase.Refused, ReasonCode.OtherCluster),
            "belongs to another cluster", default);
    }

    // The follower learns of the servers from the roster, which is so large that it arrives in parts.
    [Theory]
    [Seeds]
    public void Many_servers_announce_themselves_to_the_leader(ulong seed)
    {
        Form(seed);
        Duration look = World.At(Leader).Options.AutopilotStateInterval;
        Cluster.Expect(ReasonCode.NotListed);
        for (int round = 0; round < 4; round++)
        {
            Announce(Leader, Enumerable.Range(0, Crowd));
            World.RunFor(look);
        }

        RequireListed(Enumerable.Range(0, Crowd), NodeStatus.Alive);
        World.RunFor(Cluster.FailureTimeout + (look * 3));
        RequireListed(Enumerable.Range(0, Crowd), NodeStatus.Left);
    }

    // The follower forgets those that have been silent for longest. The other follower is one of them.
    [Theory]
    [Seeds]
    public void More_servers_announce_themselves_than_a_follower_remembers(ulong seed)
    {
        Form(seed);
        World.Kill(3 - Follower);
        Announce(Follower, Enumerable.Range(0, 3));
        Announce(Follower, Enumerable.Range(3, RememberedMax - 1));
        RequireListed(Enumerable.Range(3, RememberedMax - 1), NodeStatus.Alive);
        Cluster.Ask<CommandReply>(Follower, Note("crowded"));
    }

    private void Announce(int to, IEnumerable<int> crowd)
    {
        World.Parts.Loop.Submit(World.At(to), [.. crowd.Select(one => ServerInput.Received(new Envelope
        {
            From = new($"c{one}"),
            FromDisk = new(1, (ulong)one),
            FromAddress = new($"c{one}:4647"),
            ToAddress = World.AddressOf(to),
            Lane = Lane.Datagram,
            Message = ServerMessage.Of(new Announcement
            {
                Name = $"c{one}",
                Region = "global",
                Version = "0.1.0",
                RaftProtocol = 3,
                IsEmpty = true,
                PeerListHash = 0,
                Intent = JoinIntent.None,
                CommandLevel = ClusterCommand.CurrentLevel,
            }),
        }))]);
        World.RunFor(DiscoveryCluster.Soon);
    }

    private void RequireListed(IEnumerable<int> crowd, NodeStatus status)
    {
        AgentMember[] listed =
            [.. Cluster.Ask<AgentReply>(Follower, new GetAgentRequest()).Members.Where(static one => one.Node is ['c', ..])];
        SortedSet<string> names =
            new(listed.Where(one => one.Status == status).Select(static one => one.Node), StringComparer.Ordinal);
        Assert.True(names.Count == listed.Length && names.SetEquals(crowd.Select(static one => $"c{one}.global")),
            $"server {Follower} lists {listed.Length} of the crowd, {names.Count} of them as {status}");
    }
}
