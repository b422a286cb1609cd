using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the judges of replies: a calm world in which a reply is replaced by a false one must fail.</summary>
public sealed class FalseAnswerTests
{
    private static readonly ServerAddress _nowhere = new("nowhere:1");

    private SimWorld _world = null!;
    private int _leader;

    public FalseAnswerTests() => Begin();

    private int Follower => _world.Next(_leader);

    private string FollowerId => _world.Status(Follower).Self.Value;

    // Goal: no error is accepted for a request that the leader can serve, and no result of another type.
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

    // Goal: a follower with a steady leader must not give up a read that it has sent only once.
    [Fact]
    public void A_read_that_is_not_repeated_is_detected()
    {
        SimWorld world = SimWorld.Swarm(seed: 1, servers: 3, FaultPlan.None, zones: 0);
        IChecker checker = world.Checkers.First(one => one.Name == "requests-repeated");
        GetAutopilotHealthRequest read = new();
        world.RunFor(Duration.Seconds(10));
        ForwardedRequest forwarded = new(default, read) { Term = default };
        checker.Sent(0, Forge.Carry(default, default) with { Message = ServerMessage.Of(forwarded) });
        world.RunFor(Duration.Seconds(3));
        Forge.Caught(checker, () => checker.Replied(new(0, read, new ErrorReply(ServerErrorKind.NoLeader, ""))));
    }

    // Goal: a session is reported as kept only if it is open, and as gone only if it is not.
    [Fact]
    public void A_false_reply_about_a_session_is_detected()
    {
        Caught("session-answers", new KeepSessionRequest(new(1)), new DoneReply());
        LogIndex session = _world.Ask<SessionReply>(_leader, new OpenSessionRequest(Duration.Seconds(9))).Session;
        Caught("session-answers", new KeepSessionRequest(session),
            new ErrorReply(ServerErrorKind.SessionGone, "") { Reason = ReasonCode.SessionNotOpen });
    }

    // Goal: what a server says about its configuration, itself and its autopilot is compared with the world.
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

    // Goal: a leader reports the members as it has heard them, and a follower as the leader has told it.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_false_member_is_detected(bool asksLeader)
    {
        Misreport(static member => member with { Status = NodeStatus.Failed });
        _world.Kill(_world.Next(Follower));
        _world.Restart(_world.Next(Follower));
        _world.RunFor(Duration.Seconds(5));
        Misreport(static member => member with { Version = "9.9.9" });
        _world.Kill(Follower);
        _world.RunFor(Duration.Seconds(9));
        Misreport(static member => member with { Status = NodeStatus.Alive });

        void Misreport(Func<AgentMember, AgentMember> falsify)
        {
            _world.Falsify = (_, reply) => (AgentReply)reply with
            {
                Members = [.. ((AgentReply)reply).Members.Select(one => one.Id.Value == FollowerId ? falsify(one) : one)],
            };
            Caught("member-reports", () => _world.Request(asksLeader ? _leader : _world.Next(Follower), new GetAgentRequest()));
        }
    }

    // Goal: a roster must continue one that its leader has sent, and contain the configuration.
    [Theory]
    [InlineData(0UL)]
    [InlineData(7UL)]
    public void A_false_roster_is_detected(ulong since)
    {
        Envelope request = Forge.Carry(default, default) with
        {
            Message = ServerMessage.Of(new StatsRequest(0) { Roster = new(since, 8, []) }),
        };
        ViolationException violation =
            Assert.Throws<ViolationException>(() => _world.Replies!.OffersStats(_world.At(_leader), request));
        Assert.Contains(since == 0 ? "must include" : "not of term", violation.Message, StringComparison.Ordinal);
    }

    // Goal: a server that answers has neither failed nor returned, and one that is silent must be reported.
    [Fact]
    public void A_false_or_missing_report_of_a_failure_is_detected()
    {
        FailureReports reports = _world.Replies!.Failures;
        ServerEvent returned = new(ServerEventKind.Membership, "", new(FollowerId), _world.Status(_leader).Term)
        {
            Code = new(EventAction.Contact, EventPhase.Done),
        };
        Forge.Caught(reports, () => reports.Raised(_leader, returned));
        Forge.Caught(reports, () =>
            reports.Raised(_leader, returned with { Code = new(EventAction.Contact, EventPhase.Failed, ReasonCode.Silent) }));
        Forge.Caught(reports, () => reports.Asks(_world.At(_leader), new ServerId("silent")));
    }

    // Goal: an operator who asks why there is no leader learns which voters are silent.
    [Fact]
    public void A_silent_voter_that_is_not_named_is_detected()
    {
        _world.Kill(Follower);
        _world.Kill(_world.Next(Follower));
        _world.RunFor(Duration.Seconds(3));
        Caught("true-answers", new GetAutopilotExplanationRequest(), Callers.NoLeader);
    }

    // Goal: a command that was lost with its leader has no unknown outcome, once the next leader has committed an entry.
    [Fact]
    public void A_lost_command_that_is_given_up_is_detected()
    {
        LostWritesResent checker = _world.Checkers.OfType<LostWritesResent>().Single();
        ForwardedRequest lost = new(default, new ProposeRequest(new byte[1])) { Term = _world.Status(_leader).Term };
        checker.Sent(Follower, Forge.Carry(default, default) with { To = new("lost"), Message = ServerMessage.Of(lost) });
        _world.Ask<TransferLeadershipReply>(
            _leader, new TransferLeadershipRequest(_world.Status(_world.Next(Follower)).Self.Value, null));
        _world.RunFor(Duration.Seconds(1));
        Forge.Caught(checker, () => checker.Replied(new(Follower, lost.Request, Callers.OutcomeUnknown)));
    }

    // Goal: a server that only an earlier leader has heard does not stay alive forever in the lists of the followers.
    [Fact]
    public void A_server_that_the_new_leader_does_not_know_is_not_alive()
    {
        SimWorld world = new(seed: 1, servers: 4);
        int leader = world.AwaitLeader();
        (int successor, int gone) = (world.Next(leader), world.Next(world.Next(leader)));
        world.RunFor(Duration.Seconds(5));
        ServerId id = world.Status(gone).Self;
        world.Kill(gone);
        world.Ask<DoneReply>(leader, new RemoveServerRequest(id.Value, null));
        world.Network.Rule = (from, _, sent) => from == leader && sent.Message.Body is StatsRequest ? Verdict.Drop : Verdict.Keep;
        world.RunFor(Duration.Milliseconds(200));
        world.Kill(successor);
        world.Restart(successor);
        world.RunFor(Duration.Milliseconds(500));
        world.Ask<TransferLeadershipReply>(leader, new TransferLeadershipRequest(world.Status(successor).Self.Value, null));
        world.RunFor(Duration.Seconds(10));
        Assert.Equal(
            NodeStatus.Left,
            world.Ask<AgentReply>(world.Next(gone), new GetAgentRequest()).Members.Single(member => member.Id == id).Status);
    }

    // Goal: a join counts exactly the servers that have accepted, and does not give up early.
    [Fact]
    public void A_false_join_is_detected()
    {
        Caught("join-answers", new JoinRequest([_nowhere]), new JoinReply(1, "", ""));
        Caught("join-answers", new JoinRequest([_world.AddressOf(Follower)]), new JoinReply(0, "no", ""));
        Caught("join-answers", new JoinRequest([_world.AddressOf(Follower)]), new JoinReply(1, "", "in progress"));
    }

    // Goal: a removal that is refused needs a cause, and must not have happened.
    [Fact]
    public void A_false_refusal_of_a_removal_is_detected()
    {
        ErrorReply refusal = new(ServerErrorKind.Refused, "");
        Caught("removal-answers", new RemoveServerRequest("unknown", null), refusal);
        Caught("removal-answers", new RemoveServerRequest(FollowerId, null) { OnlyFailed = true },
            new ErrorReply(ServerErrorKind.NotFound, ""));
        Caught("removal-answers", new RemoveServerRequest(FollowerId, null), refusal);
    }

    // Goal: a leader must not remove a live server if all that it was asked for is a force-leave.
    [Fact]
    public void A_force_leave_of_a_live_server_is_detected()
    {
        RemoveServerRequest request = new(FollowerId, null);
        _world.Replies!.Handles(_world.At(_leader), ServerInput.Requested(999, request with { OnlyFailed = true }));
        _world.Node(_leader).Handle([ServerInput.Requested(999, request)], _world.At(_leader).TimeAt(_world.Timeline.Now));
        Assert.Contains("must spare", Caught("removal-answers", () => { }), StringComparison.Ordinal);
    }

    // Goal: a transfer is refused only for a cause, and its result names the server that was asked for.
    [Fact]
    public void A_false_transfer_is_detected()
    {
        Caught("transfer-answers", new TransferLeadershipRequest(FollowerId, null), new ErrorReply(ServerErrorKind.NotFound, ""));
        Caught("transfer-answers", new TransferLeadershipRequest(FollowerId, null), new ErrorReply(ServerErrorKind.Refused, ""));
        Caught<TransferLeadershipReply>("transfer-answers", new TransferLeadershipRequest(null, null), moved =>
            moved with { To = moved.From, ToAddress = moved.FromAddress });
    }

    // Goal: a wait does not end before its index is applied or its time is up.
    [Fact]
    public void An_early_end_of_a_wait_is_detected() =>
        Caught("wait-answers", new WaitForIndexRequest(new(1)), new WatchReply(LogIndex.Zero, []));

    // Goal: a leader that has to stop must hand over, any server must stop in time, and none may stop without a request.
    [Fact]
    public void A_disorderly_stop_is_detected()
    {
        Assert.Contains("does not transfer", Caught("orderly-stops", () => Pretend(_leader)), StringComparison.Ordinal);
        Assert.Contains("still runs", Caught("orderly-stops", () => Pretend(Follower)), StringComparison.Ordinal);
        string unasked = Caught("orderly-stops", () =>
            _world.Node(Follower).Handle([ServerInput.StopRequested()], _world.At(Follower).TimeAt(_world.Timeline.Now)));
        Assert.Contains("without being asked", unasked, StringComparison.Ordinal);

        void Pretend(int server) => _world.Replies!.Handles(_world.At(server), ServerInput.StopRequested());
    }

    // Goal: after the faults, a reply that would be possible under faults is no longer accepted.
    [Fact]
    public void A_member_that_stays_unknown_is_detected()
    {
        _world.Falsify = (_, reply) => reply is AgentReply agent ? agent with { Leader = default } : reply;
        Caught("calm-answers", _world.Replies!.Calm.Check);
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
        _world.Falsify = (_, reply) => falsify((TReply)reply);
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
