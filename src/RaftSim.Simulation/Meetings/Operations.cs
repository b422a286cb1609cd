using System.Text;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Meetings;

/// <summary>
/// Sends an operator's requests that cannot succeed at once to the cluster of server 0. Each must wait for the documented time,
/// and its error must name the cause (docs/HTTP_API.md).
/// </summary>
/// <param name="place">Their world.</param>
internal sealed class Operations(MeetingPlace place)
{
    private const int Leader = 0;
    private const int Attempts = 3;

    private static readonly Duration _soon = MeetingPlace.Soon;

    private readonly SimWorld _world = place.World;
    private readonly int _follower = place.AnyOf([1, 2]);

    /// <summary>All operations, each with a description for messages.</summary>
    public static (string Name, Action<Operations> Run)[] All =>
    [
        ("transfers of leadership time out", static all => all.Transfer()),
        ("an operator removes servers", static all => all.Remove()),
        ("an operator gives up a failed server", static all => all.GiveUp()),
        ("an operator asks a member that has started alone", static all => all.AskLoner()),
        ("a member lacks disk space", static all => all.LackSpace()),
    ];

    private int Other => 3 - _follower;

    private Duration Election => _world.At(Leader).Options.ElectionTimeout;

    private Duration Hold => _world.At(Leader).Options.RpcHoldTimeout;

    // The second request waits for the first, and succeeds in its last attempt.
    private void Transfer()
    {
        place.RequireError(Ask(new TransferLeadershipRequest("absent", null)), "id \"absent\" was not found");
        place.RequireError(Ask(new TransferLeadershipRequest(null, "absent:1")), "address \"absent:1\" was not found");
        ServerReply stay = Ask(new TransferLeadershipRequest(IdOf(Leader), null));
        place.Require(stay is TransferLeadershipReply same && same.To == same.From, $"the answer is {stay}");
        _world.Network.Rule = static (_, _, sent) =>
            sent.Message is { Kind: ServerMessageKind.Raft, Raft.Kind: RaftMessageKind.TimeoutNow } ? Verdict.Drop : Verdict.Keep;
        SimRequest first = _world.Request(Leader, new TransferLeadershipRequest(IdOf(_follower), null));
        _world.RunFor(_soon);
        SimRequest second = _world.Request(Leader, new TransferLeadershipRequest(null, _world.AddressOf(Other).Value));
        place.Forbid(() => (first.Reply ?? second.Reply) is not null, (Election * Attempts) - (_soon * 2),
            "a transfer ends early");
        place.RequireError(place.ReplyTo(first, _soon * 2), "in 3 attempts. last error: leadership transfer timeout");
        _world.RunFor((Election * (Attempts - 1)) - _soon);
        _world.Network.Rule = null;
        place.Require((place.ReplyTo(second, Election) as TransferLeadershipReply)?.ToAddress == _world.AddressOf(Other),
            $"the answer is {second.Reply}");
    }

    private void Remove()
    {
        place.Configure(AutopilotConfig.Default with { CleanupDeadServers = false });
        place.RequireError(Ask(new RemoveServerRequest("", null)), "id \"\" was not found");
        place.RequireError(Ask(Force(Leader)), $"s{Leader} is alive");
        place.RequireError(Ask(Force(Other)), $"s{Other} is alive");
        _world.Kill(_follower);
        _world.RunFor(_soon);
        foreach (SimRequest request in Array.ConvertAll([Leader, Other], server => _world.Request(Leader, Removal(server))))
        {
            place.RequireError(place.ReplyTo(request, Hold + _soon), "only 1 of the 2 remaining voters would be alive");
        }

        // The server counts as failed by now. A second request must not call it unknown before its removal is committed.
        _world.Network.Rule = static (_, _, sent) => sent.Lane == Lane.Bulk ? Verdict.Delay(_soon * 2) : Verdict.Keep;
        SimRequest first = _world.Request(Leader, Force(_follower));
        place.Await(() => !place.IsConfigured(_follower, Leader), _soon, "a failed server is not removed");
        SimRequest second = _world.Request(Leader, Removal(_follower));
        place.Forbid(() => (first.Reply ?? second.Reply) is not null, _soon, "a removal is answered before its commit");
        place.Require(place.ReplyTo(first, _soon * 2) is DoneReply, $"the answer is {first.Reply}");
        place.RequireError(place.ReplyTo(second, _soon), "was not found");
        _world.Network.Rule = null;

        _world.Kill(Other);
        _world.RunFor(Duration.Milliseconds(10));
        place.Require(Ask(Removal(Other)) is DoneReply, "the last voter cannot remove another one");
        place.RequireError(Ask(Removal(Leader)), "need at least one voter");
    }

    private void GiveUp()
    {
        _world.Kill(_follower);
        string id = IdOf(_follower);
        place.Await(() => Absent().Count > 0, place.FailureTimeout + (_world.At(Leader).Options.AutopilotReconcileInterval * 2),
            "autopilot does not remove a dead server");
        _world.RunFor(_soon);
        RaftConfigurationReply before = place.Ask<RaftConfigurationReply>(Other, new GetRaftConfigurationRequest(Stale: true));
        place.Require(before.Absent is [var absent] && (absent.Id.Value, absent.Node) == (id, $"s{_follower}.global"),
            $"the absent servers are {string.Join(", ", before.Absent)}");
        place.Require(Ask(new RemoveServerRequest(id, null)) is DoneReply && Absent().Count == 0, "the server stays absent");

        // An operator need not wait for the failure timeout, but for an election timeout.
        _world.Restart(_follower);
        place.Await(() => place.IsMember(_follower, Leader), (place.Interval * 2) + _soon, "a listed server is not admitted");
        _world.Kill(_follower);
        _world.RunFor(_soon);
        SimRequest forced = _world.Request(Leader, Force(_follower));
        place.Forbid(() => !place.IsConfigured(_follower, Leader), Election - _soon, "a server is forced out too soon");
        place.Require(place.ReplyTo(forced, _soon * 2) is DoneReply, $"the answer is {forced.Reply}");

        IReadOnlyList<AbsentServer> Absent() => _world.Status(Leader).Configuration.Absent;
    }

    // The server knows the others only from its configuration and its list, which lacks one of them.
    private void AskLoner()
    {
        Array.ForEach([0, 1, 2], _world.Kill);
        _world.RunFor(_soon);
        place.Start(_follower, [Leader, _follower]);
        IReadOnlyList<AgentMember> members = place.Ask<AgentReply>(_follower, new GetAgentRequest()).Members;
        IReadOnlyList<RaftConfigurationServer> servers =
            place.Ask<RaftConfigurationReply>(_follower, new GetRaftConfigurationRequest(Stale: true)).Servers;
        foreach (int server in (int[])[0, 1, 2])
        {
            ServerAddress address = _world.AddressOf(server);
            string name = server == Other ? "(unknown)" : $"s{server}.global";
            (NodeStatus status, string protocol) = server == _follower ? (NodeStatus.Alive, "3") : (NodeStatus.Failed, "unknown");
            place.Require(members.Any(one => (one.Address, one.Node, one.Status) == (address, name, status))
                && servers.Any(one => (one.Address, one.Node, one.RaftProtocol) == (address, name, protocol)),
                $"server {_follower} lists {string.Join(", ", members)} and {string.Join(", ", servers)}");
        }
    }

    // What a failed server has reported does not count.
    private void LackSpace()
    {
        Duration look = _world.At(Leader).Options.AutopilotStateInterval;
        string machine = place.Ask<SavedPartReply>(Leader, new SaveSnapshotRequest(Stale: false)).StateMachine;
        RestoreSnapshotRequest restore = new(new(RestoreVerb.Begin) { Bytes = 1_000 }, Encoding.UTF8.GetBytes(machine));
        place.Configure(AutopilotConfig.Default with { CleanupDeadServers = false });
        place.AlterStats(Other, static reply => reply with { FreeBytes = 2_999 });
        _world.FillDisk(_follower, isFull: true);
        place.Ask<CommandReply>(Leader, MeetingPlace.Note("large".PadRight(100_000)));
        _world.RunFor((look * 2) + _soon);
        place.RequireError(Ask(restore), $"s{Other} has ");
        foreach (ServerExplanation one in place.Explain(Leader).Servers)
        {
            place.Require(one.HealthReason.EndsWith("its disk is full", StringComparison.Ordinal)
                == (one.Address == _world.AddressOf(_follower)), $"the explanation has {one}");
        }

        _world.FillDisk(_follower, isFull: false);
        _world.RunFor(look);
        _world.Kill(Other);
        _world.RunFor(place.FailureTimeout + _soon);
        place.Require(Ask(restore) is CommandReply, "a failed server prevents a restore");

        _world.FillDisk(_follower, isFull: true);
        _world.Request(Leader, MeetingPlace.Note("large".PadRight(100_000)));
        _world.RunFor(_soon);
        _world.Kill(Leader);
        _world.RunFor(Election * 2);
        ServerReply error = place.ReplyTo(_world.Request(_follower, new GetAutopilotExplanationRequest()), Hold + _soon);
        place.RequireError(error, $"s{Other} ({_world.AddressOf(Other)}); the disk of s{_follower} is full");
    }

    private string IdOf(int server) => _world.Status(server).Self.Value;

    private RemoveServerRequest Removal(int server) =>
        place.Random.Chance(1, 2) ? new(IdOf(server), null) : new(null, _world.AddressOf(server).Value);

    private RemoveServerRequest Force(int server) => Removal(server) with { OnlyFailed = true };

    private ServerReply Ask(ServerRequest request) => place.Ask<ServerReply>(Leader, request);
}
