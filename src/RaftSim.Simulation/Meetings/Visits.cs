using RaftSim.Server;

namespace RaftSim.Simulation.Meetings;

/// <summary>
/// Lets a server meet a cluster of three that server 0 leads. It must be admitted at once, or never, and then both sides must
/// report why (docs/decisions/0002-forming-a-cluster.md and 0009-joining-by-request.md).
/// </summary>
/// <param name="place">Their world.</param>
internal sealed class Visits(MeetingPlace place)
{
    private const int Leader = 0;
    private const int Visitor = 3;
    private const int Nobody = 4;

    private static readonly Duration _soon = MeetingPlace.Soon;

    private readonly SimWorld _world = place.World;
    private readonly int _member = place.AnyOf([0, 1, 2]);
    private readonly int _follower = place.AnyOf([1, 2]);

    /// <summary>All visits, each with a description for messages.</summary>
    public static (string Name, Action<Visits> Run)[] All =>
    [
        ("a server joins", static visits => visits.Join()),
        ("a server of another region asks to join", static visits => visits.JoinFromElsewhere()),
        ("a server with the name of a member asks to join", static visits => visits.JoinAsNamesake()),
        ("a server without the state machine asks to join", static visits => visits.JoinAsOld()),
        ("a server that hears nothing asks to join", static visits => visits.JoinAsDeaf()),
        ("a server asks where no cluster is", static visits => visits.JoinNothing()),
        ("two clusters are asked to join", static visits => visits.JoinClusters()),
        ("a second cluster runs at the address of a member", static visits => visits.TakeAddress()),
        ("a member loses its disk and its list", static visits => visits.ReturnEmpty()),
        ("the address of a member leads to another server", static visits => visits.Misroute()),
        ("a listed address leads to a member", static visits => visits.MisrouteListed()),
        ("a member takes the address of one that stays away", static visits => visits.Dispossess()),
        ("a member is silent for a while", static visits => visits.FallSilent()),
        ("a member restarts with the name of another", static visits => visits.Rename()),
    ];

    private void Join()
    {
        SimRequest? request = Approach(_member, static options => options, mayInvite: true);
        place.Await(() => place.IsMember(Visitor, Leader), _soon, "the server is not admitted");
        place.Require(request is null || place.ReplyTo(request, place.Interval + _soon) == new JoinReply(1, "", ""),
            $"the answer is {request?.Reply}");
        _world.RunFor(place.FailureTimeout + place.Interval);
        Naming.Require(place, Leader);
    }

    private void JoinFromElsewhere()
    {
        place.Expect(ReasonCode.OtherRegion);
        place.Expect(ReasonCode.NotListed);
        SimRequest? request = Approach(Leader, static options => options with { Region = "elsewhere" }, mayInvite: true);
        place.AwaitRefusal(Visitor, EventAction.JoinCluster, ReasonCode.OtherRegion, _soon);
        EventAction action = request?.Server == Leader ? EventAction.JoinCluster : EventAction.AddServer;
        place.AwaitRefusal(Leader, action, ReasonCode.OtherRegion, _soon);
        RequireShutOut(request, _soon);
    }

    private void JoinAsNamesake()
    {
        place.Expect(ReasonCode.SameName);
        place.Expect(ReasonCode.Rejected);
        SimRequest? request = Approach(_member, options => options with { Name = $"s{_follower}" }, mayInvite: false);
        place.AwaitRefusal(Leader, EventAction.AddServer, ReasonCode.SameName, _soon);
        place.AwaitRefusal(Visitor, EventAction.JoinCluster, ReasonCode.Rejected, _soon);
        RequireShutOut(request, _world.At(Visitor).Options.RequestTimeout + _soon);
        place.Require(place.IsMember(_follower, Leader), "the member has lost its place");
        Naming.Require(place, Leader);
    }

    // The command that first uses the state machine may not be committed yet.
    private void JoinAsOld()
    {
        place.Expect(ReasonCode.OlderRelease);
        place.Expect(ReasonCode.Rejected);
        _world.Network.Rule = static (from, _, _) => from is 1 or 2 ? Verdict.Delay(_soon) : Verdict.Keep;
        _world.Request(Leader, MeetingPlace.Note("used"));
        _world.RunFor(place.Random.Chance(1, 3) ? _soon * 2 : Duration.Zero);
        _world.At(Visitor).Code.IsNewInstalled = false;
        place.Start(Visitor, [Visitor], options => options with { Join = [_world.AddressOf(Leader)] });
        place.AwaitRefusal(Leader, EventAction.AddServer, ReasonCode.OlderRelease, _soon);
        place.AwaitRefusal(Visitor, EventAction.JoinCluster, ReasonCode.Rejected, _soon);
        _world.Network.Rule = null;
        RequireShutOut(null, default);

        // The last request of the old release must be over, or its rejection makes the new one wait for an interval.
        _world.Kill(Visitor);
        _world.RunFor(_soon);
        _world.At(Visitor).Code.IsNewInstalled = true;
        Join();
    }

    // The leader must not add and remove it again and again. It asks whether the server answers, and admits it then.
    private void JoinAsDeaf()
    {
        place.Expect(ReasonCode.Unavailable);
        _world.Network.Rule = static (_, to, _) => to == Visitor ? Verdict.Drop : Verdict.Keep;
        place.Start(Visitor, [Visitor], options => options with { Join = [_world.AddressOf(Leader)] });
        place.Await(IsAdded, _soon, "the server is not added");
        place.Ask<DoneReply>(Leader, new RemoveServerRequest(_world.Status(Visitor).Self.Value, null));
        place.Forbid(IsAdded, place.Interval * 2, "the server is added again, although it has never answered");
        _world.Network.Rule = null;
        place.Await(() => place.IsMember(Visitor, Leader), (place.Interval * 2) + _soon, "the server is not admitted");

        bool IsAdded() => place.IsConfigured(Visitor, Leader);
    }

    // The address is that of the server itself, of no server, or of one that waits for a cluster.
    private void JoinNothing()
    {
        if (place.Random.Chance(1, 2))
        {
            place.Start(Nobody, [Nobody], static options => options with { WaitToJoin = true });
        }

        SimRequest? request = Approach(place.AnyOf([Visitor, Nobody, Nobody]), static options => options, mayInvite: false);
        if (request is null)
        {
            _world.RunFor(place.FailureTimeout - _soon);
            place.Expect(ReasonCode.Unavailable);
            place.AwaitRefusal(Visitor, EventAction.JoinCluster, ReasonCode.Unavailable, place.Interval + _soon);
        }

        RequireShutOut(request, _world.At(Visitor).Options.RequestTimeout + _soon);
        place.Require(place.IsEmpty(Visitor), "a server that is meant to join forms a cluster");
    }

    private void JoinClusters()
    {
        StartSecondCluster();
        place.Expect(ReasonCode.OtherCluster);
        (int asker, int asked) = place.Random.Chance(1, 2) ? (_member, Visitor) : (Visitor, _member);
        SimRequest request = _world.Request(asker, new JoinRequest([_world.AddressOf(asked)]));
        place.AwaitRefusal(asker, EventAction.JoinCluster, ReasonCode.OtherCluster, _soon);
        place.AwaitRefusal(asked, EventAction.JoinCluster, ReasonCode.OtherCluster, _soon);
        RequireShutOut(request, _soon);
    }

    // The second cluster gives out no first token until the first one has been silent for the failure timeout.
    private void TakeAddress()
    {
        StartSecondCluster();
        place.Expect(ReasonCode.OtherCluster);
        _world.Kill(_follower);
        _world.Kill(Visitor);
        _world.Move([Visitor, _follower], [_world.AddressOf(_follower), _world.NewAddress()]);
        place.Start(Visitor, [Visitor]);
        place.AwaitRefusal(Visitor, EventAction.AcceptMessage, ReasonCode.OtherCluster, place.Interval);
        place.AwaitRefusal(Leader, EventAction.AddServer, ReasonCode.OtherCluster, _soon);
        RequireShutOut(null, default);
        Array.ForEach([0, 1, 2], _world.Kill);
        _world.RunFor(place.FailureTimeout - place.Interval);
        place.Require(WriteRecord() is ErrorReply { Reason: ReasonCode.OtherCluster }, "a first record is not refused");
        _world.RunFor(place.Interval + _soon);
        place.Require(WriteRecord() is not ErrorReply, "a first record is refused although the other cluster is gone");

        ServerReply WriteRecord() => place.ReplyTo(
            _world.Request(Visitor, new WriteRecordsRequest([new RecordWrite("token", new byte[1])])), place.Interval);
    }

    // Only the messages to its former self show the server that it had a cluster. That may end before it is admitted.
    private void ReturnEmpty()
    {
        place.Expect(ReasonCode.FormerSelfAnswers);
        place.Expect(ReasonCode.Rejected);
        _world.Wipe(_follower);
        place.Start(_follower, [_follower], options => options with { FormationDelay = place.Interval * 3 });
        place.Await(() => place.HasReported(_follower, EventAction.JoinCluster, EventPhase.Issued, ReasonCode.SameAddress),
            place.Interval, "the server does not ask its former cluster");
        if (place.Random.Chance(1, 2))
        {
            place.Await(
                () => place.IsMember(_follower, Leader), place.FailureTimeout + (place.Interval * 3), "it is not admitted");
            return;
        }

        _world.RunFor(place.Interval * 2);
        Array.ForEach([Leader, 3 - _follower], _world.Kill);
        place.Forbid(() => !place.IsEmpty(_follower), (place.FailureTimeout * 2) - place.Interval, "it forms a cluster too soon");
        place.Await(() => place.IsMember(_follower, _follower), place.Interval * 3, "it forms no cluster of its own");
    }

    // A name has several records, and the one in use is that of another server.
    private void Misroute()
    {
        ServerAddress address = _world.AddressOf(_follower);
        place.Start(Visitor, [Visitor], static options => options with { WaitToJoin = true });
        place.Require(place.Rerouted.Count == 0, "a server gives up a record that works");
        _world.Network.Move(Visitor, _world.AddressOf(Visitor), address);
        place.Await(() => place.Rerouted.Contains((Leader, address)), place.Interval, "the leader tries no other record");
        RequireShutOut(null, default);
        place.Require(place.IsEmpty(Visitor), "the other server takes entries");
    }

    // An announcement names no receiver, so only its address shows that it is meant for another server.
    private void MisrouteListed()
    {
        ServerAddress address = _world.AddressOf(Nobody);
        _world.Network.Move(_follower, address, address);
        place.Start(Visitor, [Visitor, Nobody]);
        place.Await(() => place.Rerouted.Contains((Visitor, address)), _soon, "the server tries no other record");
    }

    // The new addresses cannot enter the configuration before the silent member is out of it.
    private void Dispossess()
    {
        (int away, int[] moved) = (3 - _follower, [Leader, _follower]);
        Array.ForEach([0, 1, 2], _world.Kill);
        _world.Move([Leader, _follower, away], [_world.NewAddress(), _world.AddressOf(away), _world.NewAddress()]);
        Array.ForEach(moved, server => place.Start(server, [0, 1, 2]));
        place.Await(() => Array.Exists(moved, Leads), place.FailureTimeout * 4, "the servers that have moved elect no leader");
        int leader = Array.Find(moved, Leads);
        place.Forbid(() => !place.IsConfigured(away, leader), place.FailureTimeout - _soon, "a member is removed too soon");
        place.Await(() => !place.IsConfigured(away, leader) && Array.TrueForAll(moved, one => place.IsInPlace(one, one)),
            place.Interval, "the configuration does not get the new addresses");

        bool Leads(int server) => place.IsMember(server, server);
    }

    private void FallSilent()
    {
        Duration look = _world.At(Leader).Options.AutopilotStateInterval;
        _world.Kill(_follower);
        place.Forbid(IsReported, place.FailureTimeout - place.Interval, "the member is reported as failed too soon");
        place.Await(IsReported, place.Interval + look, "the member is not reported as failed");
        place.Require(!place.HasReported(Leader, EventAction.Contact, EventPhase.Done), "a silent member is said to respond");
        _world.Restart(_follower);
        place.Await(() => place.HasReported(Leader, EventAction.Contact, EventPhase.Done)
            || place.HasReported(Leader, EventAction.AddServer, EventPhase.Issued), look * 2, "its return is not reported");

        bool IsReported() => place.HasReported(Leader, EventAction.Contact, EventPhase.Failed, ReasonCode.Silent);
    }

    private void Rename()
    {
        place.Expect(ReasonCode.SameName);
        place.Start(_follower, [0, 1, 2], options => options with { Name = $"s{3 - _follower}" });
        place.AwaitRefusal(Leader, EventAction.Contact, ReasonCode.SameName, _soon);
        place.Forbid(() => !place.IsConfigured(1, Leader) || !place.IsConfigured(2, Leader), place.Interval * 2,
            "a member has lost its place");
        Naming.Require(place, Leader);
    }

    // Starts the visitor, and makes it join a server: by its settings, by a request to it, or by a request to that server.
    // Returns the request, if there is one.
    private SimRequest? Approach(int contact, Func<ServerOptions, ServerOptions> change, bool mayInvite)
    {
        ulong way = place.Random.Below(mayInvite ? 3UL : 2UL);
        if (way == 0 && contact != Visitor)
        {
            place.Start(Visitor, [Visitor], options => change(options) with { Join = [_world.AddressOf(contact)] });
            return null;
        }

        place.Start(Visitor, [Visitor], options => change(options) with { WaitToJoin = true });
        place.Idle();
        (int asker, int asked) = way == 2 ? (contact, Visitor) : (Visitor, contact);
        return _world.Request(asker, new JoinRequest([_world.AddressOf(asked)]));
    }

    private void StartSecondCluster()
    {
        place.Start(Visitor, [Visitor]);
        place.Await(() => place.IsMember(Visitor, Visitor), _soon, "a single server forms no cluster");
        place.Idle();
    }

    private void RequireShutOut(SimRequest? request, Duration answerWithin)
    {
        place.Require(request is null || place.ReplyTo(request, answerWithin) is JoinReply { Joined: 0, Error.Length: > 0 },
            $"the answer is {request?.Reply}");
        place.Forbid(() => place.IsConfigured(Visitor, Leader) || _world.Node(Visitor).Cluster == _world.Node(Leader).Cluster,
            place.Interval * 2, "the server is admitted");
    }
}
