using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Lets a server claim the place of a follower of server 0. It gets that place when the follower has been silent for the failure
/// timeout, and events say what the two have in common (docs/internals/decisions/0008-one-identity-one-place.md).
/// </summary>
public sealed class SuccessorScriptTests : FormedClusterTests
{
    private const int Copy = 3;

    private string Name => $"s{Follower}";

    // A server with the id, address or name of a member takes its place, but only when that one has been silent.
    [Theory]
    [InlineData(ReasonCode.NewAddress)]
    [InlineData(ReasonCode.SameIdNewFolder)]
    [InlineData(ReasonCode.SameAddress)]
    [InlineData(ReasonCode.SameName)]
    public void A_server_replaces_a_member(ReasonCode common) =>
        AssertEach(new SeedsAttribute().Values, seed => Succeed(common, seed));

    private void Succeed(ReasonCode common, ulong seed)
    {
        Form(seed);
        ReasonCode refusal = common == ReasonCode.SameName ? common : ReasonCode.FormerSelfAnswers;
        Prepare(refusal);
        ServerId former = World.Status(Follower).Self;
        World.Kill(Follower);
        Duration failsAt = World.Now + Cluster.FailureTimeout;
        World.RunFor(Soon);
        if (common != ReasonCode.NewAddress)
        {
            World.Wipe(Follower);
        }

        if (common is ReasonCode.NewAddress or ReasonCode.SameName)
        {
            World.Parts.Addresses.Move([Follower], [World.Parts.Addresses.NewAddress()]);
        }

        string name = common == ReasonCode.SameAddress ? "new" : Name;
        Cluster.Start(Follower, common == ReasonCode.SameName ? [Follower] : Members, options => options with
        {
            Name = name,
            Id = common == ReasonCode.SameIdNewFolder ? former : default,
            Join = common == ReasonCode.SameName ? [World.AddressOf(Leader)] : [],
        });
        string why = common switch
        {
            ReasonCode.NewAddress => "will be admitted once it has been silent",
            ReasonCode.SameName => "belongs to the running server",
            _ => "which has the same id or address, has been silent",
        };
        Cluster.AwaitReport(Leader, new(EventAction.AddServer, EventPhase.Refused, refusal), why, Cluster.Interval + Soon);
        Cluster.AwaitReport(Follower, new(EventAction.JoinCluster, EventPhase.Refused, ReasonCode.Rejected), why, Soon);
        AwaitSuccession(Follower, common, failsAt);
        World.RunFor((World.At(Leader).Options.AutopilotStateInterval * 2) + Soon);
        foreach (int server in Members)
        {
            IReadOnlyList<AgentMember> listed = Cluster.Ask<AgentReply>(server, new GetAgentRequest()).Members;
            Assert.True(listed.Count == Members.Length && listed.All(static one => one.Status == NodeStatus.Alive)
                && listed.Any(one => (one.Node, one.Address) == ($"{name}.global", World.AddressOf(Follower))),
                $"server {server} lists {string.Join(", ", listed)}");
        }
    }

    // The copy is reported, and stays out. By its list the copy has moved. It learns otherwise from the original, and then
    // only from the leader.
    [Theory]
    [Seeds]
    public void A_copy_of_a_member_runs_beside_it(ulong seed)
    {
        Form(seed);
        Prepare(ReasonCode.CopiedFolder, ReasonCode.FormerSelfAnswers);
        Duration campaign = (World.At(Leader).Options.ElectionTimeout * 2) + Soon;
        string both = $"runs at two addresses, {World.AddressOf(Follower)} and {World.AddressOf(Copy)},";
        EventCode report = new(EventAction.AddServer, EventPhase.Refused, ReasonCode.CopiedFolder);
        int campaigns = 0;
        int? contact = null;
        World.Network.Rule = (from, to, sent) =>
        {
            bool asks = sent.Message is { Kind: ServerMessageKind.Raft, Raft.Kind: RaftMessageKind.PreVote };
            campaigns += from == Copy && asks ? 1 : 0;
            return from == Copy && to != contact ? Verdict.Drop : Verdict.Keep;
        };
        Cluster.CopyDirectory(Follower, Copy);
        Cluster.Start(Copy, [Leader, 3 - Follower, Copy], options => options with { Name = Name });
        Cluster.Forbid(() => campaigns > 0, Cluster.FailureTimeout, "a single server that has moved campaigns too soon");
        Cluster.Await(() => campaigns > 0, Cluster.Interval + campaign, "a server that has moved never campaigns");
        Cluster.Idle();

        contact = Follower;
        Cluster.AwaitReport(Copy, report, both, Cluster.Interval + Soon);
        Cluster.AwaitReport(Follower, report, both, Soon);
        campaigns = 0;
        Cluster.Forbid(() => campaigns > 0, campaign, "a copy campaigns although it hears its original");

        contact = Leader;
        Cluster.AwaitReport(Leader, report, both, (Cluster.Interval * 2) + Soon);
        SimRequest question = World.Request(Copy, new GetAutopilotExplanationRequest());
        Cluster.Forbid(
            () => campaigns > 0, Cluster.FailureTimeout + campaign, "a copy campaigns although the leader has warned it");
        DiscoveryCluster.RequireError(question.Reply, $"was at {World.AddressOf(Follower)}, where the original");
        Assert.True(Cluster.IsInPlace(Follower, Leader), "a copy takes the place of its original");

        World.Kill(Follower);
        World.Network.Rule = null;
        AwaitSuccession(Copy, ReasonCode.NewAddress, World.Now + Cluster.FailureTimeout);
    }

    // Autopilot must not remove the follower first.
    private void Prepare(params ReasonCode[] refusals)
    {
        Array.ForEach([ReasonCode.Rejected, .. refusals], Cluster.Expect);
        Cluster.Configure(AutopilotConfig.Default with { CleanupDeadServers = false });
    }

    private void AwaitSuccession(int successor, ReasonCode common, Duration failsAt)
    {
        LogIndex configured = World.Status(Leader).ConfigurationIndex;
        Cluster.Forbid(() => World.Status(Leader).ConfigurationIndex != configured, failsAt - World.Now - Soon,
            "a member is replaced too soon");
        Cluster.AwaitReport(Leader, new(EventAction.ReplaceServer, EventPhase.Issued, common),
            common == ReasonCode.NewAddress ? "it returns as" : "with another data directory", Cluster.Interval + (Soon * 2));
        Cluster.Await(() => Cluster.IsMember(successor, Leader) && Cluster.IsInPlace(successor, Leader), Cluster.Interval + Soon,
            "the successor is not admitted");
        Assert.True(Cluster.HasReported(Leader, new(EventAction.AddServer, EventPhase.Issued), "is added as a non-voter"),
            "the admission is not reported");
    }
}
