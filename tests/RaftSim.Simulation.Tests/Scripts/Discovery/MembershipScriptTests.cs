using System.Text;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Sends an operator's requests that cannot succeed at once to the cluster of server 0. Each must wait for the documented time,
/// and its error must name the cause (docs/reference/HTTP_API.md).
/// </summary>
public sealed class MembershipScriptTests : FormedClusterTests
{
    private const int Attempts = 3;

    private int Other => 3 - Follower;

    private Duration Election => World.At(Leader).Options.ElectionTimeout;

    private Duration Hold => World.At(Leader).Options.RpcHoldTimeout;

    // A transfer is tried three times. The second request waits for the first, and succeeds in its last attempt.
    [Theory]
    [Seeds]
    public void Transfers_of_leadership_time_out(ulong seed)
    {
        Form(seed);
        DiscoveryCluster.RequireError(Ask(new TransferLeadershipRequest("absent", null)), "id \"absent\" was not found");
        DiscoveryCluster.RequireError(Ask(new TransferLeadershipRequest(null, "absent:1")), "address \"absent:1\" was not found");
        ServerReply stay = Ask(new TransferLeadershipRequest(IdOf(Leader), null));
        Assert.True(stay is TransferLeadershipReply same && same.To == same.From, $"the answer is {stay}");
        World.Network.Rule = static (_, _, sent) =>
            sent.Message is { Kind: ServerMessageKind.Raft, Raft.Kind: RaftMessageKind.TimeoutNow } ? Verdict.Drop : Verdict.Keep;
        SimRequest first = World.Request(Leader, new TransferLeadershipRequest(IdOf(Follower), null));
        World.RunFor(Soon);
        SimRequest second = World.Request(Leader, new TransferLeadershipRequest(null, World.AddressOf(Other).Value));
        Cluster.Forbid(() => (first.Reply ?? second.Reply) is not null, (Election * Attempts) - (Soon * 2),
            "a transfer ends early");
        DiscoveryCluster.RequireError(Cluster.ReplyTo(first, Soon * 2), "in 3 attempts. last error: leadership transfer timeout");
        World.RunFor((Election * (Attempts - 1)) - Soon);
        World.Network.Rule = null;
        Assert.True((Cluster.ReplyTo(second, Election) as TransferLeadershipReply)?.ToAddress == World.AddressOf(Other),
            $"the answer is {second.Reply}");
    }

    // A removal must leave a live majority, and is answered after its commit.
    [Theory]
    [Seeds]
    public void An_operator_removes_servers(ulong seed)
    {
        Form(seed);
        Cluster.Configure(AutopilotConfig.Default with { CleanupDeadServers = false });
        DiscoveryCluster.RequireError(Ask(new RemoveServerRequest("", null)), "id \"\" was not found");
        DiscoveryCluster.RequireError(Ask(Force(Leader)), $"s{Leader} is alive");
        DiscoveryCluster.RequireError(Ask(Force(Other)), $"s{Other} is alive");
        World.Kill(Follower);
        World.RunFor(Soon);
        foreach (SimRequest request in Array.ConvertAll([Leader, Other], server => World.Request(Leader, Removal(server))))
        {
            DiscoveryCluster.RequireError(
                Cluster.ReplyTo(request, Hold + Soon), "only 1 of the 2 remaining voters would be alive");
        }

        // Once the server counts as failed, a second request must not call it unknown before its removal is committed.
        World.RunFor(Cluster.FailureTimeout);
        World.Network.Rule = static (_, _, sent) => sent.Lane == Lane.Bulk ? Verdict.Delay(Soon * 2) : Verdict.Keep;
        SimRequest first = World.Request(Leader, Force(Follower));
        Cluster.Await(() => !Cluster.IsConfigured(Follower, Leader), Soon, "a failed server is not removed");
        SimRequest second = World.Request(Leader, Removal(Follower));
        Cluster.Forbid(() => (first.Reply ?? second.Reply) is not null, Soon, "a removal is answered before its commit");
        Assert.True(Cluster.ReplyTo(first, Soon * 2) is DoneReply, $"the answer is {first.Reply}");
        DiscoveryCluster.RequireError(Cluster.ReplyTo(second, Soon), "was not found");
        World.Network.Rule = null;

        World.Kill(Other);
        World.RunFor(Duration.Milliseconds(10));
        Assert.True(Ask(Removal(Other)) is DoneReply, "the last voter cannot remove another one");
        DiscoveryCluster.RequireError(Ask(Removal(Leader)), "need at least one voter");
    }

    // The server no longer counts as absent, and returns only on request.
    [Theory]
    [Seeds]
    public void An_operator_forgets_a_failed_server(ulong seed)
    {
        Form(seed);
        World.Kill(Follower);
        string id = IdOf(Follower);
        Cluster.Await(
            () => Absent().Count > 0, Cluster.FailureTimeout + (World.At(Leader).Options.AutopilotReconcileInterval * 2),
            "autopilot does not remove a dead server");
        World.RunFor(Soon);
        RaftConfigurationReply before = Cluster.Ask<RaftConfigurationReply>(Other, new GetRaftConfigurationRequest(Stale: true));
        Assert.True(before.Absent is [var absent] && (absent.Id.Value, absent.Node) == (id, $"s{Follower}.global"),
            $"the absent servers are {string.Join(", ", before.Absent)}");
        Assert.True(Ask(new RemoveServerRequest(id, null)) is DoneReply && Absent().Count == 0, "the server stays absent");

        Cluster.Expect(ReasonCode.Removed);
        World.Restart(Follower);
        Cluster.Forbid(() => Cluster.IsConfigured(Follower, Leader), Cluster.Interval * 3, "a removed server returns by itself");
        World.Request(Follower, new JoinRequest([World.AddressOf(Other)]));
        Cluster.Await(() => Cluster.IsMember(Follower, Leader), (Cluster.Interval * 2) + Soon, "the server is not admitted");

        // An operator need not wait for the failure timeout, but for an election timeout.
        World.Kill(Follower);
        World.RunFor(Soon);
        SimRequest forced = World.Request(Leader, Force(Follower));
        Cluster.Forbid(() => !Cluster.IsConfigured(Follower, Leader), Election - Soon, "a server is forced out too soon");
        Assert.True(Cluster.ReplyTo(forced, Soon * 2) is DoneReply, $"the answer is {forced.Reply}");

        IReadOnlyList<AbsentServer> Absent() => World.Status(Leader).Configuration.Absent;
    }

    // The member reports the servers that it knows from its configuration and its initial peers, which lack one of
    // them.
    [Theory]
    [Seeds]
    public void An_operator_asks_a_member_that_has_started_alone(ulong seed)
    {
        Form(seed);
        Array.ForEach([0, 1, 2], World.Kill);
        World.RunFor(Soon);
        Cluster.Start(Follower, [Leader, Follower]);
        IReadOnlyList<AgentMember> members = Cluster.Ask<AgentReply>(Follower, new GetAgentRequest()).Members;
        IReadOnlyList<RaftConfigurationServer> servers =
            Cluster.Ask<RaftConfigurationReply>(Follower, new GetRaftConfigurationRequest(Stale: true)).Servers;
        foreach (int server in (int[])[0, 1, 2])
        {
            ServerAddress address = World.AddressOf(server);
            string name = server == Other ? "(unknown)" : $"s{server}.global";
            (NodeStatus status, string protocol) = server == Follower ? (NodeStatus.Alive, "3") : (NodeStatus.Failed, "unknown");
            Assert.True(members.Any(one => (one.Address, one.Node, one.Status) == (address, name, status))
                && servers.Any(one => (one.Address, one.Node, one.RaftProtocol) == (address, name, protocol)),
                $"server {Follower} lists {string.Join(", ", members)} and {string.Join(", ", servers)}");
        }
    }

    // The lack of space prevents a restore. What a failed server has reported does not count.
    [Theory]
    [Seeds]
    public void A_member_lacks_disk_space(ulong seed)
    {
        Form(seed);
        Duration stateInterval = World.At(Leader).Options.AutopilotStateInterval;
        string machine = Cluster.Ask<SavedPartReply>(Leader, new SaveSnapshotRequest(Stale: false)).StateMachine;
        RestoreSnapshotRequest restore = new(new(RestoreVerb.Begin) { Bytes = 1_000 }, Encoding.UTF8.GetBytes(machine));
        Cluster.Configure(AutopilotConfig.Default with { CleanupDeadServers = false });
        Cluster.AlterStats(Other, static reply => reply with { FreeBytes = 2_999 });
        World.FillDisk(Follower, isFull: true);
        Cluster.Ask<CommandReply>(Leader, Note("large".PadRight(100_000)));
        World.RunFor((stateInterval * 2) + Soon);
        DiscoveryCluster.RequireError(Ask(restore), $"s{Other} has ");
        foreach (ServerExplanation one in NonEmpty(Cluster.Explain(Leader).Servers))
        {
            Assert.True(one.HealthReason.EndsWith("its disk is full", StringComparison.Ordinal)
                == (one.Address == World.AddressOf(Follower)), $"the explanation has {one}");
        }

        World.FillDisk(Follower, isFull: false);
        World.RunFor(stateInterval);
        World.Kill(Other);
        World.RunFor(Cluster.FailureTimeout + Soon);
        Assert.True(Ask(restore) is CommandReply, "a failed server prevents a restore");

        World.FillDisk(Follower, isFull: true);
        World.Request(Leader, Note("large".PadRight(100_000)));
        World.RunFor(Soon);
        World.Kill(Leader);
        World.RunFor(Election * 2);
        ServerReply error = Cluster.ReplyTo(World.Request(Follower, new GetAutopilotExplanationRequest()), Hold + Soon);
        DiscoveryCluster.RequireError(error, $"s{Other} ({World.AddressOf(Other)}); the disk of s{Follower} is full");
    }

    private string IdOf(int server) => World.Status(server).Self.Value;

    private RemoveServerRequest Removal(int server) =>
        Cluster.Random.Chance(1, 2) ? new(IdOf(server), null) : new(null, World.AddressOf(server).Value);

    private RemoveServerRequest Force(int server) => Removal(server) with { OnlyFailed = true };

    private ServerReply Ask(ServerRequest request) => Cluster.Ask<ServerReply>(Leader, request);
}
