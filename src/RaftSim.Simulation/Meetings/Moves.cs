using RaftSim.Server;

namespace RaftSim.Simulation.Meetings;

/// <summary>
/// Moves most members of a cluster that server 0 leads, so that only the lists show where they count
/// (docs/decisions/0008-one-identity-one-place.md). Some moves are held before the configuration has them.
/// </summary>
/// <param name="place">Their world.</param>
internal sealed class Moves(MeetingPlace place)
{
    private const int Leader = 0;
    private const int Spare = 3;

    private static readonly int[] _members = [0, 1, 2];
    private static readonly Duration _soon = MeetingPlace.Soon;

    private readonly SimWorld _world = place.World;
    private readonly int _follower = place.AnyOf([1, 2]);

    /// <summary>All moves, each with a description for messages.</summary>
    public static (string Name, Action<Moves> Run)[] All =>
    [
        ("all members move twice, and an old copy of one appears", static moves => moves.MoveTwice()),
        ("a member moves again before the configuration has its address", static moves => moves.MoveOn()),
        ("all members move again before their addresses are committed", static moves => moves.Overtake()),
        ("two members swap their addresses, and swap back", static moves => moves.SwapBack()),
        ("a member that has joined by request moves", static moves => moves.MoveJoined()),
        ("a member spells its address differently", static moves => moves.Respell()),
    ];

    private int Other => 3 - _follower;

    private void MoveTwice()
    {
        place.CopyFolder(_follower, Spare);
        for (int i = 0; i < 2; i++)
        {
            MoveAll(_members);
            StartAll(_members);
            int leader = AwaitLeader(_members);
            place.Await(() => HaveAddresses(_members), _soon, "the configuration does not get the new addresses");
            EventCode change = new(EventAction.ChangeConfiguration, EventPhase.Issued, ReasonCode.NewAddress);
            place.Require(place.CountReports(leader, change) == 1, "the new addresses do not enter the configuration together");
            _world.RunFor(_soon);
        }

        MoveAll(_members);
        HoldElections();
        int[] listed = [Leader, Other, Spare];
        StartAll([Leader, Other], listed);
        place.Start(Spare, listed, AsFollower);
        AwaitMove(Leader, Other, _soon);
        ForbidMove(Leader, Spare, place.Interval * 2, "an old copy");
    }

    // A third listed address may be that of a copy, as long as the server is heard at the second.
    private void MoveOn()
    {
        int[] listed = [.. _members, Spare];
        place.Expect(ReasonCode.CopiedFolder);
        MoveAll(_members);
        place.CopyFolder(_follower, Spare);
        HoldElections();
        StartAll(_members, listed);
        AwaitMove(Leader, _follower, _soon);
        place.Start(Spare, listed, AsFollower);
        ForbidMove(Leader, Spare, place.FailureTimeout + place.Interval, "a copy of a running server");
        _world.Kill(_follower);
        ForbidMove(Leader, Spare, place.FailureTimeout - place.Interval - _soon, "a copy of a server that was just heard");
        AwaitMove(Leader, Spare, (place.Interval * 2) + _soon);
        _world.Kill(Other);
        _world.Network.Rule = null;
        AwaitLeader([Leader, Spare]);
    }

    // Only the leader has the entry with the second addresses, so it must count the others by their first entries. They count it
    // only if it has left its second address, too.
    private void Overtake()
    {
        MoveAll(_members);
        _world.Network.Rule = static (_, _, sent) => sent.Message.Kind == ServerMessageKind.Raft
            && sent.Message.Raft.Entries.ToArray().Any(static entry => entry.Kind == EntryKind.Configuration)
                ? Verdict.Drop
                : Verdict.Keep;
        StartAll(_members);
        int leader = AwaitLeader(_members);
        place.Await(() => HaveAddresses([leader]), _soon, "the leader does not propose the new addresses");
        _world.RunFor(_soon);
        ListedPeer second = new("", _world.AddressOf(leader));
        int follower = (leader + _follower) % 3;
        MoveAll(_members);
        _world.Network.Rule = null;
        place.Start(follower, _members, options => options with { Peers = [.. options.Peers, second] });
        place.Start(leader, _members);
        AwaitMove(leader, follower, _soon);
        ForbidMove(follower, leader, place.Interval * 2, "a server with a listed former address");
        place.Start(follower, _members);
        AwaitMove(follower, leader, _soon);
        place.Require(AwaitLeader([leader, follower]) == leader, "a server with a shorter log leads");
    }

    private void SwapBack()
    {
        LogIndex configured = _world.Status(Leader).ConfigurationIndex;
        HoldElections();
        place.Start(Leader, _members);
        for (int i = 0; i < 2; i++)
        {
            Array.ForEach([1, 2], _world.Kill);
            _world.Move([1, 2], [_world.AddressOf(2), _world.AddressOf(1)]);
            StartAll([1, 2], _members);
            Array.ForEach([1, 2], server => AwaitMove(Leader, server, place.FailureTimeout + (place.Interval * 2)));
        }

        _world.Kill(Other);
        _world.Network.Rule = null;
        int leader = AwaitLeader([Leader, _follower]);
        _world.RunFor(_soon);
        place.Require(_world.Status(leader).ConfigurationIndex == configured, "the configuration changes without a cause");
    }

    // A list may be older than the request. It counts if it is long enough for all, or has the name at the new address only.
    private void MoveJoined()
    {
        place.Start(Spare, [Spare], options => options with { Join = [_world.AddressOf(Leader)] });
        place.Await(() => place.IsMember(Spare, Leader), _soon, "the server is not admitted");
        _world.RunFor(_soon);
        ListedPeer former = new("", _world.AddressOf(Spare));
        MoveAll([.. _members, Spare]);
        HoldElections();
        place.Start(Spare, [.. _members, Spare]);
        ListedPeer named = new($"s{Spare}", _world.AddressOf(Spare));
        (int[] Listed, ListedPeer[] More, bool Counts)[] lists =
        [
            ([Leader, Other], [named with { Name = "" }], false),
            ([Leader, Other], [named with { Name = $"s{_follower}" }], false),
            ([Leader], [named with { Name = "" }, named with { Address = _world.AddressOf(Other) }], false),
            (_members, [named, former], false),
            ([Leader, Other], [named], true),
            (_members, [named with { Name = "" }], true),
        ];
        foreach ((int[] listed, ListedPeer[] more, bool counts) in lists)
        {
            place.Start(Leader, listed, options => options with { Peers = [.. options.Peers, .. more] });
            place.Require(_world.RunUntil(() => HasReportedMove(Leader, Spare), _soon) == counts,
                $"server {Leader} is wrong about the move with the list {string.Join(", ", _world.At(Leader).Options.Peers)}");
        }
    }

    private void Respell()
    {
        LogIndex configured = _world.Status(Leader).ConfigurationIndex;
        ServerAddress spelled = new(_world.AddressOf(_follower).Value.ToUpperInvariant());
        _world.Network.Move(_follower, spelled, spelled);
        place.Start(_follower, _members, options => options with { Address = spelled });
        _world.Kill(Other);
        _world.RunFor(place.Interval * 2);
        place.Ask<CommandReply>(_follower, MeetingPlace.Note("spelled"));
        place.Require(_world.Status(Leader).ConfigurationIndex == configured && !HasReportedMove(Leader, _follower)
            && place.Rerouted.Count == 0, "another spelling counts as another address");
    }

    private ServerOptions AsFollower(ServerOptions options) => options with { Name = $"s{_follower}" };

    private void MoveAll(int[] servers)
    {
        Array.ForEach(servers, _world.Kill);
        _world.Move(servers, [.. servers.Select(_ => _world.NewAddress())]);
    }

    private void StartAll(int[] servers, int[]? listed = null) =>
        Array.ForEach(servers, server => place.Start(server, listed ?? servers));

    private void HoldElections() => _world.Network.Rule =
        static (_, _, sent) => sent.Message.Kind == ServerMessageKind.Announcement ? Verdict.Keep : Verdict.Drop;

    // There is time for split votes.
    private int AwaitLeader(int[] servers)
    {
        place.Await(() => Array.Exists(servers, LeadsAll), place.FailureTimeout * 4, "the servers elect no leader");
        return Array.Find(servers, LeadsAll);

        bool LeadsAll(int leader) => Array.TrueForAll(servers, server => place.IsMember(server, leader));
    }

    private bool HaveAddresses(int[] servers) =>
        servers.All(by => Array.TrueForAll(_members, server => place.IsInPlace(server, by)));

    private bool HasReportedMove(int by, int server) => place.HasReported(
        by, new(EventAction.Contact, EventPhase.Done, ReasonCode.NewAddress), $" to {_world.AddressOf(server)}");

    private void AwaitMove(int by, int server, Duration within) =>
        place.Await(() => HasReportedMove(by, server), within, $"server {by} does not accept the move of server {server}");

    private void ForbidMove(int by, int server, Duration span, string what) =>
        place.Forbid(() => HasReportedMove(by, server), span, $"server {by} counts {what} as moved");
}
