using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Meetings;

/// <summary>
/// Lets a server claim the place of a follower of server 0. It gets that place when the follower has been silent for the failure
/// timeout, and events say what the two have in common (docs/decisions/0008-one-identity-one-place.md).
/// </summary>
/// <param name="place">Their world.</param>
internal sealed class Successions(MeetingPlace place)
{
    private const int Leader = 0;
    private const int Copy = 3;

    private static readonly int[] _members = [0, 1, 2];
    private static readonly Duration _soon = MeetingPlace.Soon;

    private readonly SimWorld _world = place.World;
    private readonly int _follower = place.AnyOf([1, 2]);

    /// <summary>All successions, each with a description for messages.</summary>
    public static (string Name, Action<Successions> Run)[] All =>
    [
        ("a member returns at a new address", static all => all.Succeed(ReasonCode.NewAddress)),
        ("a member returns with an empty folder", static all => all.Succeed(ReasonCode.SameIdNewFolder)),
        ("a new server has the address of a member", static all => all.Succeed(ReasonCode.SameAddress)),
        ("a new server has the name of a member", static all => all.Succeed(ReasonCode.SameName)),
        ("a copy of a member runs beside it", static all => all.RunCopy()),
    ];

    private string Name => $"s{_follower}";

    private void Succeed(ReasonCode common)
    {
        ReasonCode refusal = common == ReasonCode.SameName ? common : ReasonCode.FormerSelfAnswers;
        Prepare(refusal);
        ServerId former = _world.Status(_follower).Self;
        _world.Kill(_follower);
        Duration failsAt = _world.Now + place.FailureTimeout;
        _world.RunFor(_soon);
        if (common != ReasonCode.NewAddress)
        {
            _world.Wipe(_follower);
        }

        if (common is ReasonCode.NewAddress or ReasonCode.SameName)
        {
            _world.Move([_follower], [_world.NewAddress()]);
        }

        string name = common == ReasonCode.SameAddress ? "new" : Name;
        place.Start(_follower, common == ReasonCode.SameName ? [_follower] : _members, options => options with
        {
            Name = name,
            Id = common == ReasonCode.SameIdNewFolder ? former : default,
            Join = common == ReasonCode.SameName ? [_world.AddressOf(Leader)] : [],
        });
        string why = common switch
        {
            ReasonCode.NewAddress => "will be admitted once it has been silent",
            ReasonCode.SameName => "belongs to the running server",
            _ => "which has the same id or address, has been silent",
        };
        place.AwaitReport(Leader, new(EventAction.AddServer, EventPhase.Refused, refusal), why, place.Interval + _soon);
        place.AwaitReport(_follower, new(EventAction.JoinCluster, EventPhase.Refused, ReasonCode.Rejected), why, _soon);
        AwaitSuccession(_follower, common, failsAt);
        _world.RunFor((_world.At(Leader).Options.AutopilotStateInterval * 2) + _soon);
        foreach (int server in _members)
        {
            IReadOnlyList<AgentMember> listed = place.Ask<AgentReply>(server, new GetAgentRequest()).Members;
            place.Require(listed.Count == _members.Length && listed.All(static one => one.Status == NodeStatus.Alive)
                && listed.Any(one => (one.Node, one.Address) == ($"{name}.global", _world.AddressOf(_follower))),
                $"server {server} lists {string.Join(", ", listed)}");
        }
    }

    // By its list the copy has moved. It learns otherwise from the original, and then only from the leader.
    private void RunCopy()
    {
        Prepare(ReasonCode.CopiedFolder, ReasonCode.FormerSelfAnswers);
        Duration campaign = (_world.At(Leader).Options.ElectionTimeout * 2) + _soon;
        string both = $"runs at two addresses, {_world.AddressOf(_follower)} and {_world.AddressOf(Copy)},";
        EventCode report = new(EventAction.AddServer, EventPhase.Refused, ReasonCode.CopiedFolder);
        int campaigns = 0;
        int? contact = null;
        _world.Network.Rule = (from, to, sent) =>
        {
            bool asks = sent.Message is { Kind: ServerMessageKind.Raft, Raft.Kind: RaftMessageKind.PreVote };
            campaigns += from == Copy && asks ? 1 : 0;
            return from == Copy && to != contact ? Verdict.Drop : Verdict.Keep;
        };
        place.CopyFolder(_follower, Copy);
        place.Start(Copy, [Leader, 3 - _follower, Copy], options => options with { Name = Name });
        place.Forbid(() => campaigns > 0, place.FailureTimeout, "a single server that has moved campaigns too soon");
        place.Await(() => campaigns > 0, place.Interval + campaign, "a server that has moved never campaigns");
        place.Idle();

        contact = _follower;
        place.AwaitReport(Copy, report, both, place.Interval + _soon);
        place.AwaitReport(_follower, report, both, _soon);
        campaigns = 0;
        place.Forbid(() => campaigns > 0, campaign, "a copy campaigns although it hears its original");

        contact = Leader;
        place.AwaitReport(Leader, report, both, (place.Interval * 2) + _soon);
        SimRequest question = _world.Request(Copy, new GetAutopilotExplanationRequest());
        place.Forbid(() => campaigns > 0, place.FailureTimeout + campaign, "a copy campaigns although the leader has warned it");
        place.RequireError(question.Reply, $"was at {_world.AddressOf(_follower)}, where the original");
        place.Require(place.IsInPlace(_follower, Leader), "a copy takes the place of its original");

        _world.Kill(_follower);
        _world.Network.Rule = null;
        AwaitSuccession(Copy, ReasonCode.NewAddress, _world.Now + place.FailureTimeout);
    }

    // Autopilot must not remove the follower first.
    private void Prepare(params ReasonCode[] refusals)
    {
        Array.ForEach([ReasonCode.Rejected, .. refusals], place.Expect);
        place.Configure(AutopilotConfig.Default with { CleanupDeadServers = false });
    }

    private void AwaitSuccession(int successor, ReasonCode common, Duration failsAt)
    {
        LogIndex configured = _world.Status(Leader).ConfigurationIndex;
        place.Forbid(() => _world.Status(Leader).ConfigurationIndex != configured, failsAt - _world.Now - _soon,
            "a member is replaced too soon");
        place.AwaitReport(Leader, new(EventAction.ReplaceServer, EventPhase.Issued, common),
            common == ReasonCode.NewAddress ? "it returns as" : "with another data folder", place.Interval + (_soon * 2));
        place.Await(() => place.IsMember(successor, Leader) && place.IsInPlace(successor, Leader), place.Interval + _soon,
            "the successor is not admitted");
        place.Require(place.HasReported(Leader, new(EventAction.AddServer, EventPhase.Issued), "is added as a non-voter"),
            "the admission is not reported");
    }
}
