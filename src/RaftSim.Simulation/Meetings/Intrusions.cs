using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Meetings;

/// <summary>Sends messages of servers that do not belong to it to the cluster of server 0, which must stay as it is.</summary>
/// <param name="place">Their world.</param>
internal sealed class Intrusions(MeetingPlace place)
{
    private const int Leader = 0;

    // More than two parts of a roster, and more than a server remembers (docs/TRANSPORT.md, "The roster").
    private const int Crowd = 140;
    private const int RememberedMax = 2 * Limits.ConfigurationServersMax;

    private readonly SimWorld _world = place.World;
    private readonly int _follower = place.AnyOf([1, 2]);

    /// <summary>All intrusions, each with a description for messages.</summary>
    public static (string Name, Action<Intrusions> Run)[] All =>
    [
        ("entries come from another cluster or another sender", static all => all.Impersonate()),
        ("a crowd of servers announces itself to the leader", static all => all.CrowdLeader()),
        ("more servers announce themselves than a follower remembers", static all => all.CrowdFollower()),
    ];

    private void Impersonate()
    {
        place.Expect(ReasonCode.OtherCluster);
        Func<Envelope, Envelope>[] changes =
        [
            static sent => sent with { Cluster = new(1, 1) },
            static sent => sent with { From = new("Another") },
            static sent => sent with { Message = ServerMessage.Of(sent.Message.Raft with { To = new("Another") }) },
        ];
        foreach (Func<Envelope, Envelope> change in changes)
        {
            LogIndex last = _world.Status(_follower).LastIndex;
            _world.Network.Alter = (from, sent) => from == Leader && sent.ToAddress == _world.AddressOf(_follower)
                && sent.Message.Kind == ServerMessageKind.Raft ? change(sent) : sent;
            place.Ask<CommandReply>(Leader, MeetingPlace.Note("not for it"));
            place.Forbid(() => _world.Status(_follower).LastIndex != last, MeetingPlace.Soon, "a follower takes the entry");
            _world.Network.Alter = null;
            place.Await(() => _world.Status(_follower).LastIndex == _world.Status(Leader).LastIndex, place.Interval * 2,
                "a follower does not catch up");
        }

        place.AwaitReport(_follower, new(EventAction.AcceptMessage, EventPhase.Refused, ReasonCode.OtherCluster),
            "belongs to another cluster", default);
    }

    // The follower learns of them from the roster, a part in each round.
    private void CrowdLeader()
    {
        Duration look = _world.At(Leader).Options.AutopilotStateInterval;
        place.Expect(ReasonCode.NotListed);
        for (int round = 0; round < 4; round++)
        {
            Announce(Leader, Enumerable.Range(0, Crowd));
            _world.RunFor(look);
        }

        RequireListed(Enumerable.Range(0, Crowd), NodeStatus.Alive);
        _world.RunFor(place.FailureTimeout + (look * 3));
        RequireListed(Enumerable.Range(0, Crowd), NodeStatus.Left);
    }

    // The follower forgets those that have been silent for longest. The other follower is one of them.
    private void CrowdFollower()
    {
        _world.Kill(3 - _follower);
        Announce(_follower, Enumerable.Range(0, 3));
        Announce(_follower, Enumerable.Range(3, RememberedMax - 1));
        RequireListed(Enumerable.Range(3, RememberedMax - 1), NodeStatus.Alive);
        place.Ask<CommandReply>(_follower, MeetingPlace.Note("crowded"));
    }

    private void Announce(int to, IEnumerable<int> crowd)
    {
        _world.Take(_world.At(to), [.. crowd.Select(one => ServerInput.Received(new Envelope
        {
            From = new($"c{one}"),
            FromDisk = new(1, (ulong)one),
            FromAddress = new($"c{one}:4647"),
            ToAddress = _world.AddressOf(to),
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
            }),
        }))]);
        _world.RunFor(MeetingPlace.Soon);
    }

    private void RequireListed(IEnumerable<int> crowd, NodeStatus status)
    {
        AgentMember[] listed =
            [.. place.Ask<AgentReply>(_follower, new GetAgentRequest()).Members.Where(static one => one.Node is ['c', ..])];
        SortedSet<string> names =
            new(listed.Where(one => one.Status == status).Select(static one => one.Node), StringComparer.Ordinal);
        place.Require(names.Count == listed.Length && names.SetEquals(crowd.Select(static one => $"c{one}.global")),
            $"server {_follower} lists {listed.Length} of the crowd, {names.Count} of them as {status}");
    }
}
