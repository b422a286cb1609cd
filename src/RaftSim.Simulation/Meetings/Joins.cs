using RaftSim.Server;

namespace RaftSim.Simulation.Meetings;

/// <summary>
/// Puts obstacles in the way of a server that joins the cluster of server 0. Answers and events must name each obstacle, and the
/// server must be admitted when it is gone (docs/decisions/0009-joining-by-request.md).
/// </summary>
/// <param name="place">Their world.</param>
internal sealed class Joins(MeetingPlace place)
{
    private const int Leader = 0;
    private const int Visitor = 3;
    private const int Stranger = 4;
    private const int NameLengthMax = 256;

    private static readonly Duration _soon = MeetingPlace.Soon;

    private readonly SimWorld _world = place.World;
    private readonly int _follower = place.AnyOf([1, 2]);

    /// <summary>All joins, each with a description for messages.</summary>
    public static (string Name, Action<Joins> Run)[] All =>
    [
        ("a server asks at several addresses, but cannot reach the leader", static joins => joins.AskSeveral()),
        ("a server asks at a name with several records", static joins => joins.TryRecords()),
        ("a server asks a cluster without a leader", static joins => joins.AwaitLeader()),
        ("a server of another protocol or with a bad name asks to join", static joins => joins.BeUnfit()),
        ("a server asks to join while a member runs an older release", static joins => joins.MeetOldMember()),
        ("a server asks a leader that does not know the release of a member", static joins => joins.MeetUnknownMember()),
    ];

    private Duration Hold => _world.At(Leader).Options.RpcHoldTimeout;

    // The server goes on asking after the reply.
    private void AskSeveral()
    {
        StartWaiting(Visitor);
        StartWaiting(Stranger);
        ServerAddress dead = _world.NewAddress(), own = _world.AddressOf(Visitor), member = _world.AddressOf(_follower);
        JoinReply alone = place.Ask<JoinReply>(Visitor, new JoinRequest([own]));
        place.Require(alone == new JoinReply(0, $"{own} is s{Visitor} itself", ""), $"the answer is {alone}");
        _world.Network.Block(Visitor, Leader);
        SimRequest request = _world.Request(Visitor, new JoinRequest([member, dead, own, member, _world.AddressOf(Stranger)]));
        place.Forbid(() => request.Reply is not null, Hold - _soon, "a join gives up too soon");
        RequireReply(request, 1, $"{dead} did not answer", $"{member} has answered, and admission is in progress",
            $"{own} is s{Visitor} itself", $"s{Stranger} at {_world.AddressOf(Stranger)} does not belong to a cluster yet");
        _world.Network.Heal();
        AwaitAdmission(Leader, place.Interval);
        place.Require(place.IsEmpty(Stranger), "a server that was only asked has joined");
    }

    // The name leads to the server itself, to one without a cluster, to one of another region, and at last to a member.
    private void TryRecords()
    {
        place.Expect(ReasonCode.OtherRegion);
        StartWaiting(Visitor);
        StartWaiting(Stranger);
        ServerAddress name = new("servers:4647");
        Queue<Action> records = new(
        [
            () => _world.Network.Move(Stranger, name, name),
            () => place.Start(Stranger, [Stranger], static options => options with { WaitToJoin = true, Region = "elsewhere" }),
            () => _world.Network.Move(_follower, name, name),
        ]);
        _world.Network.Move(Visitor, name, name);
        _world.Network.HasMoreRecords = true;
        SimRequest request = _world.Request(Visitor, new JoinRequest([name]));
        while (records.TryDequeue(out Action? next))
        {
            place.Await(() => place.Rerouted.Contains((Visitor, name)), place.Interval + _soon, "no other record is tried");
            _world.RunFor(_soon);
            place.Rerouted.Clear();
            next();
        }

        AwaitAdmission(Leader, place.Interval);
        RequireReply(request, 1);
    }

    private void AwaitLeader()
    {
        place.Expect(ReasonCode.Unavailable);
        Array.ForEach([Leader, 3 - _follower], _world.Kill);
        place.Await(() => _world.Status(_follower).Leader.IsNone, place.FailureTimeout, "a follower keeps a dead leader");
        StartJoining(_follower);
        place.AwaitReport(Visitor, Refusal(EventAction.JoinCluster, ReasonCode.Unavailable),
            $"s{_follower} at {_world.AddressOf(_follower)} has no known leader", place.FailureTimeout + place.Interval + _soon);
        place.Require(place.Rerouted.Count == 0, "the server gives up the only record of a member");
        _world.Restart(Leader);
        place.Await(() => place.IsMember(Visitor, Leader) || place.IsMember(Visitor, _follower), place.FailureTimeout * 4,
            "the server is not admitted");
    }

    private void BeUnfit()
    {
        Array.ForEach([ReasonCode.OtherProtocol, ReasonCode.None, ReasonCode.Rejected], place.Expect);
        StartWaiting(Visitor);
        place.AlterAnnouncements((from, to, said) =>
            from == Visitor || to == _world.AddressOf(Visitor) ? said with { RaftProtocol = 2 } : said);
        RequireReply(_world.Request(Visitor, new JoinRequest([_world.AddressOf(Leader)])), 0, "uses Raft protocol version 2");
        place.AwaitRefusal(Leader, EventAction.AddServer, ReasonCode.OtherProtocol, _soon);

        // A follower passes the server on to the leader, whose reason must be in the reply.
        place.AlterAnnouncements(static (from, _, said) => from == Visitor ? said with { Name = "" } : said);
        RequireReply(_world.Request(Visitor, new JoinRequest([_world.AddressOf(_follower)])), 0, "must have 1 to 256 characters");
        _world.Network.Alter = null;
        string name = new('n', NameLengthMax);
        StartJoining(Leader, name + "n");
        place.AwaitReport(Leader, Refusal(EventAction.AddServer, ReasonCode.None), name, _soon);
        _world.Kill(Visitor);
        _world.RunFor(_soon);
        StartJoining(Leader, name);
        AwaitAdmission(Leader, default);
    }

    private void MeetOldMember()
    {
        Array.ForEach([ReasonCode.OlderRelease, ReasonCode.Rejected], place.Expect);
        const string Why = "runs an older release, which admits only listed servers";
        place.AlterAnnouncements((from, _, said) =>
            from == _follower ? said with { Intent = JoinIntent.Unknown, AskedAt = default, LeaderAt = default } : said);
        _world.RunFor(place.Interval + _soon);
        StartJoining(_follower);
        place.AwaitReport(Visitor, Refusal(EventAction.JoinCluster, ReasonCode.OlderRelease), Why, _soon);
        StartJoining(Leader);
        place.AwaitReport(Leader, Refusal(EventAction.AddServer, ReasonCode.OlderRelease), $"s{_follower} {Why}", _soon);
        place.AwaitReport(Visitor, Refusal(EventAction.JoinCluster, ReasonCode.Rejected), $"s{_follower} {Why}", _soon);
        place.Forbid(() => place.IsConfigured(Visitor, Leader), place.Interval * 2, "the server is admitted");
        _world.Network.Alter = null;
        AwaitAdmission(Leader, place.Interval * 2);
    }

    // A member that has failed keeps no server out. Commands that it may not know wait for it in any case.
    private void MeetUnknownMember()
    {
        int leader = 3 - _follower;
        _world.Network.Rule = (from, _, sent) =>
            from == _follower && sent.Message.Kind == ServerMessageKind.Announcement ? Verdict.Drop : Verdict.Keep;
        _world.RunFor(_soon);
        place.Start(leader, [0, 1, 2]);
        place.Transfer(Leader, leader);
        StartJoining(leader);
        SimRequest write = _world.Request(leader, new WriteRecordsRequest([new RecordWrite("token", new byte[1])]));
        place.Forbid(() => place.IsConfigured(Visitor, leader), place.Interval * 2, "the server is admitted");
        _world.Kill(_follower);
        AwaitAdmission(leader, place.FailureTimeout + place.Interval);
        place.RequireError(write.Reply, $"the version of s{_follower} is not known");
    }

    private static EventCode Refusal(EventAction action, ReasonCode reason) => new(action, EventPhase.Refused, reason);

    private void StartWaiting(int server) => place.Start(server, [server], static options => options with { WaitToJoin = true });

    private void StartJoining(int contact, string? name = null) => place.Start(
        Visitor, [Visitor], options => options with { Name = name ?? options.Name, Join = [_world.AddressOf(contact)] });

    private void AwaitAdmission(int leader, Duration after) =>
        place.Await(() => place.IsMember(Visitor, leader), after + _soon, "the server is not admitted");

    private void RequireReply(SimRequest request, int joined, params string[] problems)
    {
        JoinReply reply = (JoinReply)place.ReplyTo(request, Hold + _soon);
        string[] said = (joined == 0 ? reply.Error : reply.Warning).Split("; ", StringSplitOptions.RemoveEmptyEntries);
        place.Require(reply.Joined == joined && said.Length == problems.Length
            && problems.All(problem => said.Any(one => one.Contains(problem, StringComparison.Ordinal))),
            $"the answer is {reply}");
    }
}
