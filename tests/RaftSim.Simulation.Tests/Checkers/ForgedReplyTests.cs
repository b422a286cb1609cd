using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Ending;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the reply checkers: a fault-free world in which a reply is replaced by a false one must fail.</summary>
public sealed class ForgedReplyTests
{
    private static readonly ServerAddress _nowhere = new("nowhere:1");

    private SimWorld _world = null!;
    private int _leader;

    public ForgedReplyTests() => Begin();

    private int Follower => _world.Next(_leader);

    private string FollowerId => _world.Status(Follower).Self.Value;

    private ReplyValidity Replies => _world.Checkers.Find<ReplyValidity>()!;

    [Fact]
    public void An_error_without_a_cause_is_detected()
    {
        foreach (ServerErrorKind kind in Enum.GetValues<ServerErrorKind>())
        {
            Caught("true-answers", new KeepSessionRequest(new(1)), new ErrorReply(kind, "", Forwarded: true));
            Caught("true-answers", new SetAutopilotConfigRequest(new(), 1), new ErrorReply(kind, ""));
        }

        Caught("true-answers", new GetAgentRequest(), new DoneReply());
        Caught("true-answers", new OpenSessionRequest(Duration.Zero), new ErrorReply(ServerErrorKind.NoLeader, ""));
    }

    [Fact]
    public void A_false_reply_about_a_session_is_detected()
    {
        Caught("session-answers", new KeepSessionRequest(new(1)), new DoneReply());
        LogIndex session = _world.Ask<SessionReply>(_leader, new OpenSessionRequest(Duration.Seconds(9))).Session;
        Caught("session-answers", new KeepSessionRequest(session),
            new ErrorReply(ServerErrorKind.SessionGone, "") { Reason = ReasonCode.SessionNotOpen });
    }

    [Fact]
    public void A_false_status_is_detected()
    {
        Caught<RaftConfigurationReply>("status-answers", new GetRaftConfigurationRequest(Stale: true), shown =>
            shown with { Servers = [.. shown.Servers.Select(server => server with { IsLeader = !server.IsLeader })] });
        Caught("status-answers", new GetAutopilotHealthRequest(), new AutopilotHealthReply(null));
        Caught("status-answers", new GetAutopilotExplanationRequest(), new AutopilotExplanationReply(new()));
        Caught("status-answers", new GetAutopilotConfigRequest(Stale: true), new ErrorReply(ServerErrorKind.NotFound, ""));
        Caught<AgentReply>("status-answers", new GetAgentRequest(), agent => agent with { LeaderContact = Duration.Seconds(1) });
    }

    [Fact]
    public void A_false_join_is_detected()
    {
        Caught("join-answers", new JoinRequest([_nowhere]), new JoinReply(1, "", ""));
        Caught("join-answers", new JoinRequest([_world.AddressOf(Follower)]), new JoinReply(0, "no", ""));
        Caught("join-answers", new JoinRequest([_world.AddressOf(Follower)]), new JoinReply(1, "", "in progress"));
    }

    [Fact]
    public void A_false_refusal_of_a_removal_is_detected()
    {
        ErrorReply refusal = new(ServerErrorKind.Refused, "");
        Caught("removal-answers", new RemoveServerRequest("unknown", null), refusal);
        Caught("removal-answers", new RemoveServerRequest(FollowerId, null) { OnlyFailed = true },
            new ErrorReply(ServerErrorKind.NotFound, ""));
        Caught("removal-answers", new RemoveServerRequest(FollowerId, null), refusal);
    }

    [Fact]
    public void A_force_leave_of_a_live_server_is_detected()
    {
        RemoveServerRequest request = new(FollowerId, null);
        Replies.OnInput(_world.At(_leader), ServerInput.Requested(999, request with { OnlyFailed = true }));
        _world.Node(_leader).Handle([ServerInput.Requested(999, request)], _world.At(_leader).TimeAt(_world.Parts.Timeline.Now));
        Assert.Contains("must not remove it", Caught("removal-answers", () => { }), StringComparison.Ordinal);
    }

    [Fact]
    public void A_false_transfer_is_detected()
    {
        Caught("transfer-answers", new TransferLeadershipRequest(FollowerId, null), new ErrorReply(ServerErrorKind.NotFound, ""));
        Caught("transfer-answers", new TransferLeadershipRequest(FollowerId, null), new ErrorReply(ServerErrorKind.Refused, ""));
        Caught<TransferLeadershipReply>("transfer-answers", new TransferLeadershipRequest(null, null), moved =>
            moved with { To = moved.From, ToAddress = moved.FromAddress });
    }

    [Fact]
    public void An_early_end_of_a_wait_is_detected() =>
        Caught("wait-answers", new WaitForIndexRequest(new(1)), new WatchReply(LogIndex.Zero, []));

    [Fact]
    public void A_disorderly_stop_is_detected()
    {
        Assert.Contains("does not transfer", Caught("orderly-stops", () => Pretend(_leader)), StringComparison.Ordinal);
        Assert.Contains("still runs", Caught("orderly-stops", () => Pretend(Follower)), StringComparison.Ordinal);
        string unasked = Caught("orderly-stops", () =>
            _world.Node(Follower).Handle([ServerInput.StopRequested()], _world.At(Follower).TimeAt(_world.Parts.Timeline.Now)));
        Assert.Contains("without being asked", unasked, StringComparison.Ordinal);

        void Pretend(int server) => Replies.OnInput(_world.At(server), ServerInput.StopRequested());
    }

    // After the faults, a reply that would be possible under faults is no longer accepted.
    [Fact]
    public void A_member_that_stays_unknown_is_detected()
    {
        _world.Parts.Calls.TamperReply = (_, reply) => reply is AgentReply agent ? agent with { Leader = default } : reply;
        Caught("calm-answers", _world.Checkers.Find<FaultFreeRequestCheck>()!.Check);
    }

    private void Begin()
    {
        _world = new SimWorld(seed: 1);
        _world.RunFor(Duration.Seconds(15));
        _leader = _world.AwaitLeader();
    }

    private void Caught(string checker, ServerRequest request, ServerReply reply) =>
        Caught<ServerReply>(checker, request, _ => reply);

    private void Caught<TReply>(string checker, ServerRequest request, Func<TReply, ServerReply> falsify)
        where TReply : ServerReply
    {
        _world.Parts.Calls.TamperReply = (_, reply) => falsify((TReply)reply);
        Caught(checker, () => _world.Request(_leader, request));
    }

    // Returns the explanation, and begins a new world.
    private string Caught(string checker, Action act)
    {
        Violation violation = Assert.Throws<SimulationFailedException>(() =>
        {
            act();
            _world.RunFor(Duration.Seconds(6));
        }).Result!.Violation!;
        Assert.Equal(checker, violation.Checker);
        Begin();
        return violation.Explanation;
    }
}
