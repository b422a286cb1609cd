using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Moves most members of a cluster that server 0 leads, so that only their initial peers show which addresses are valid
/// (docs/internals/decisions/0008-one-identity-one-place.md). Some moves are held before the configuration has them.
/// </summary>
public sealed class AddressScriptTests : FormedClusterTests
{
    private const int Spare = 3;

    private int Other => 3 - Follower;

    // The new addresses enter the configuration together.
    [Theory]
    [Seeds]
    public void All_members_move_twice_and_an_old_copy_of_one_appears(ulong seed)
    {
        Form(seed);
        Cluster.CopyDirectory(Follower, Spare);
        for (int i = 0; i < 2; i++)
        {
            MoveAll(Members);
            StartAll(Members);
            int leader = AwaitLeader(Members);
            Cluster.Await(() => HaveAddresses(Members), Soon, "the configuration does not get the new addresses");
            EventCode change = new(EventAction.ChangeConfiguration, EventPhase.Issued, ReasonCode.NewAddress);
            Assert.True(Cluster.CountReports(leader, change) == 1, "the new addresses do not enter the configuration together");
            World.RunFor(Soon);
        }

        MoveAll(Members);
        HoldElections();
        int[] listed = [Leader, Other, Spare];
        StartAll([Leader, Other], listed);
        Cluster.Start(Spare, listed, AsFollower);
        AwaitMove(Leader, Other, Soon);
        ForbidMove(Leader, Spare, Cluster.Interval * 2, "an old copy");
    }

    // A third listed address may be that of a copy, as long as the server is heard at the second.
    [Theory]
    [Seeds]
    public void A_member_moves_again_before_the_configuration_has_its_address(ulong seed)
    {
        Form(seed);
        int[] listed = [.. Members, Spare];
        Cluster.Expect(ReasonCode.CopiedFolder);
        MoveAll(Members);
        Cluster.CopyDirectory(Follower, Spare);
        HoldElections();
        StartAll(Members, listed);
        AwaitMove(Leader, Follower, Soon);
        Cluster.Start(Spare, listed, AsFollower);
        ForbidMove(Leader, Spare, Cluster.FailureTimeout + Cluster.Interval, "a copy of a running server");
        World.Kill(Follower);
        ForbidMove(Leader, Spare, Cluster.FailureTimeout - Cluster.Interval - Soon, "a copy of a server that was just heard");
        AwaitMove(Leader, Spare, (Cluster.Interval * 2) + Soon);
        World.Kill(Other);
        World.Network.Rule = null;
        AwaitLeader([Leader, Spare]);
    }

    // The cluster recovers. Only the leader has the entry with the second addresses, so it must count the others by their
    // first entries. They count it only if it has left its second address, too.
    [Theory]
    [Seeds]
    public void All_members_move_again_before_their_addresses_are_committed(ulong seed)
    {
        Form(seed);
        MoveAll(Members);
        World.Network.Rule = static (_, _, sent) => sent.Message.Kind == ServerMessageKind.Raft
            && sent.Message.Raft.Entries.ToArray().Any(static entry => entry.Kind == EntryKind.Configuration)
                ? Verdict.Drop
                : Verdict.Keep;
        StartAll(Members);
        int leader = AwaitLeader(Members);
        Cluster.Await(() => HaveAddresses([leader]), Soon, "the leader does not propose the new addresses");
        World.RunFor(Soon);
        ListedPeer second = new("", World.AddressOf(leader));
        int follower = (leader + Follower) % 3;
        MoveAll(Members);
        World.Network.Rule = null;
        Cluster.Start(follower, Members, options => options with { Peers = [.. options.Peers, second] });
        Cluster.Start(leader, Members);
        AwaitMove(leader, follower, Soon);
        ForbidMove(follower, leader, Cluster.Interval * 2, "a server with a listed former address");
        Cluster.Start(follower, Members);
        AwaitMove(follower, leader, Soon);
        Assert.True(AwaitLeader([leader, follower]) == leader, "a server with a shorter log leads");
    }

    // The configuration changes only when it must.
    [Theory]
    [Seeds]
    public void Two_members_swap_their_addresses_and_swap_back(ulong seed)
    {
        Form(seed);
        LogIndex configured = World.Status(Leader).ConfigurationIndex;
        HoldElections();
        Cluster.Start(Leader, Members);
        for (int i = 0; i < 2; i++)
        {
            Array.ForEach([1, 2], World.Kill);
            World.Parts.Addresses.Move([1, 2], [World.AddressOf(2), World.AddressOf(1)]);
            StartAll([1, 2], Members);
            Array.ForEach([1, 2], server => AwaitMove(Leader, server, Cluster.FailureTimeout + (Cluster.Interval * 2)));
        }

        World.Kill(Other);
        World.Network.Rule = null;
        int leader = AwaitLeader([Leader, Follower]);
        World.RunFor(Soon);
        Assert.True(World.Status(leader).ConfigurationIndex == configured, "the configuration changes without a cause");
    }

    // The leader follows the right list. A list may be older than the request. It counts if it is long enough for all, or
    // has the name at the new address only.
    [Theory]
    [Seeds]
    public void A_member_that_has_joined_by_request_moves(ulong seed)
    {
        Form(seed);
        Cluster.Start(Spare, [Spare], options => options with { Join = [World.AddressOf(Leader)] });
        Cluster.Await(() => Cluster.IsMember(Spare, Leader), Soon, "the server is not admitted");
        World.RunFor(Soon);
        ListedPeer former = new("", World.AddressOf(Spare));
        MoveAll([.. Members, Spare]);
        HoldElections();
        Cluster.Start(Spare, [.. Members, Spare]);
        ListedPeer named = new($"s{Spare}", World.AddressOf(Spare));
        (int[] Listed, ListedPeer[] More, bool Counts)[] lists =
        [
            ([Leader, Other], [named with { Name = "" }], false),
            ([Leader, Other], [named with { Name = $"s{Follower}" }], false),
            ([Leader], [named with { Name = "" }, named with { Address = World.AddressOf(Other) }], false),
            (Members, [named, former], false),
            ([Leader, Other], [named], true),
            (Members, [named with { Name = "" }], true),
        ];
        foreach ((int[] listed, ListedPeer[] more, bool counts) in lists)
        {
            Cluster.Start(Leader, listed, options => options with { Peers = [.. options.Peers, .. more] });
            Assert.True(World.RunUntil(() => HasReportedMove(Leader, Spare), Soon) == counts,
                $"server {Leader} is wrong about the move with the list {string.Join(", ", World.At(Leader).Options.Peers)}");
        }
    }

    // Another spelling is the same address.
    [Theory]
    [Seeds]
    public void A_member_spells_its_address_differently(ulong seed)
    {
        Form(seed);
        LogIndex configured = World.Status(Leader).ConfigurationIndex;
        ServerAddress spelled = new(World.AddressOf(Follower).Value.ToUpperInvariant());
        World.Network.Move(Follower, spelled, spelled);
        Cluster.Start(Follower, Members, options => options with { Address = spelled });
        World.Kill(Other);
        World.RunFor(Cluster.Interval * 2);
        Cluster.Ask<CommandReply>(Follower, Note("spelled"));
        Assert.True(World.Status(Leader).ConfigurationIndex == configured && !HasReportedMove(Leader, Follower)
            && Cluster.Rerouted.Count == 0, "another spelling counts as another address");
    }

    private ServerOptions AsFollower(ServerOptions options) => options with { Name = $"s{Follower}" };

    private void MoveAll(int[] servers)
    {
        Array.ForEach(servers, World.Kill);
        World.Parts.Addresses.Move(servers, [.. servers.Select(_ => World.Parts.Addresses.NewAddress())]);
    }

    private void StartAll(int[] servers, int[]? listed = null) =>
        Array.ForEach(servers, server => Cluster.Start(server, listed ?? servers));

    private void HoldElections() => World.Network.Rule =
        static (_, _, sent) => sent.Message.Kind == ServerMessageKind.Announcement ? Verdict.Keep : Verdict.Drop;

    // There is time for split votes.
    private int AwaitLeader(int[] servers)
    {
        Cluster.Await(() => Array.Exists(servers, LeadsAll), Cluster.FailureTimeout * 4, "the servers elect no leader");
        return Array.Find(servers, LeadsAll);

        bool LeadsAll(int leader) => Array.TrueForAll(servers, server => Cluster.IsMember(server, leader));
    }

    private bool HaveAddresses(int[] servers) =>
        servers.All(by => Array.TrueForAll(Members, server => Cluster.IsInPlace(server, by)));

    private bool HasReportedMove(int by, int server) => Cluster.HasReported(
        by, new(EventAction.Contact, EventPhase.Done, ReasonCode.NewAddress), $" to {World.AddressOf(server)}");

    private void AwaitMove(int by, int server, Duration within) =>
        Cluster.Await(() => HasReportedMove(by, server), within, $"server {by} does not accept the move of server {server}");

    private void ForbidMove(int by, int server, Duration span, string what) =>
        Cluster.Forbid(() => HasReportedMove(by, server), span, $"server {by} counts {what} as moved");
}
