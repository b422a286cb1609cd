using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the checkers of autopilot's events, explanations and stats, with forgeries in a calm world.</summary>
public sealed class AutopilotReportTests
{
    private const string Both = "will not remove failed server s; will remove failed server s in the next round";

    private readonly SimWorld _world = new(seed: 1, options: new SimOptions
    {
        Configure = static (_, options) => options with { InitialAutopilot = options.InitialAutopilot with { MinQuorum = 3 } },
    });

    private readonly int _leader;
    private readonly ServerId _follower;

    public AutopilotReportTests()
    {
        _leader = _world.AwaitLeader();
        _world.RunFor(Duration.Seconds(5));
        _follower = _world.Status(_world.Next(_leader)).Self;
    }

    // Goal: an event is reported at once if it tells nothing new, ends an action that has not begun, or gives no reason.
    [Theory]
    [InlineData(EventAction.JudgeHealth, EventPhase.Done)]
    [InlineData(EventAction.Promote, EventPhase.Done)]
    [InlineData(EventAction.Demote, EventPhase.Failed)]
    [InlineData(EventAction.RemoveFailed, EventPhase.Refused)]
    public void A_false_event_is_detected(EventAction action, EventPhase phase) =>
        Caught("autopilot-events", "not true", () => Raise<AutopilotEvents>(_follower, new(action, phase)));

    // Goal: a state must agree with the events before it, and an action that has begun must end.
    [Theory]
    [InlineData(EventAction.JudgeHealth, EventPhase.Failed, false, "is healthy")]
    [InlineData(EventAction.JudgeHealth, EventPhase.Done, true, "the cluster's health")]
    [InlineData(EventAction.Promote, EventPhase.Issued, false, "has ended")]
    public void A_missing_event_is_detected(EventAction action, EventPhase phase, bool isOfCluster, string words) =>
        Caught("autopilot-events", words, () => Raise<AutopilotEvents>(isOfCluster ? default : _follower, new(action, phase)));

    // Goal: a dead server that is kept is reported exactly once, and a live one is not reported as kept.
    [Theory]
    [InlineData(false, 1, "has no cause")]
    [InlineData(true, 2, "repeats a refusal")]
    [InlineData(true, 0, "has not reported why")]
    public void A_wrong_number_of_refusals_is_detected(bool isDead, int refusals, string words)
    {
        if (isDead)
        {
            _world.Kill(_world.Next(_leader));
        }

        _world.RunFor(Duration.Seconds(22));
        Caught("autopilot-events", words, () =>
        {
            if (refusals == 0)
            {
                // The checker forgets what it was told.
                Raise<RefusalsTold>(default, new(EventAction.Lead, EventPhase.Done));
            }

            for (int i = 0; i < refusals; i++)
            {
                Raise<RefusalsTold>(_follower, new(EventAction.RemoveFailed, EventPhase.Refused, ReasonCode.MinQuorum));
            }
        });
    }

    // Goal: in a healthy cluster of voters, every outlook except "nothing to do" is false.
    [Theory]
    [InlineData("will promote s in the next round")]
    [InlineData("will be promoted once it is healthy")]
    [InlineData("will demote s in the next round")]
    [InlineData("will remove failed server s in the next round")]
    [InlineData("will transfer leadership to s in the next round")]
    [InlineData("promoting s")]
    [InlineData("kept s")]
    public void A_false_outlook_is_detected(string outlook) =>
        Explained(outlook, said => said with { Servers = [.. said.Servers.Select(one => one with { Outlook = outlook })] });

    // Goal: an action is not both foreseen and ruled out.
    [Fact]
    public void An_outlook_that_contradicts_itself_is_detected()
    {
        _world.Kill(_world.Next(_leader));
        _world.RunFor(Duration.Seconds(10));
        Explained("will not", said => said with
        {
            Servers = [.. said.Servers.Select(one => one.Id == _follower ? one with { Outlook = Both } : one)],
        });
    }

    // Goal: an explanation must not invent a problem.
    [Fact]
    public void A_false_problem_is_detected() => Explained("can act", static said => said with { Problem = "none" });

    // Goal: an explanation says when the latest state was computed.
    [Fact]
    public void A_false_time_is_detected() =>
        Explained("latest state", static said => said with { StateTime = said.FirstStateTime });

    // Goal: past events keep their times.
    [Fact]
    public void A_false_history_is_detected() => Explained(
        "wrong time", static said => said with { Events = [.. said.Events.Select(one => one with { Time = said.Time })] });

    // Goal: a round of stats must have a new number, or a late answer would count for it.
    [Fact]
    public void An_old_number_of_a_round_is_detected() => Caught("stats-rounds", "begins round 1", () => Ask(1));

    // Goal: rounds keep their distance.
    [Fact]
    public void Rounds_in_quick_succession_are_detected() => Caught("stats-rounds", "three rounds", () =>
    {
        Ask(ulong.MaxValue - 2);
        Ask(ulong.MaxValue - 1);
        Ask(ulong.MaxValue);
    });

    // Goal: a state has the answers of its own round, and waits for them.
    [Theory]
    [InlineData(1, "to another round")]
    [InlineData(0, "without waiting")]
    public void A_state_without_the_answers_of_its_round_is_detected(long later, string words) =>
        Caught("stats-rounds", words, () =>
        {
            AutopilotState state = _world.Node(_leader).AutopilotState!;
            AutopilotServerState one = state.Find(_follower)!;
            Ask(ulong.MaxValue);
            _world.RunFor(Duration.Milliseconds(1));
            one = one with { Stats = one.Stats with { LastContact = one.Stats.LastContact + new Duration(later) } };
            Checker<StatsRounds>().Judge(_leader, state with { Servers = [one] }, _world.Status(_leader));
        });

    private T Checker<T>() => _world.Checkers.OfType<T>().Single();

    private void Ask(ulong round) => Checker<StatsRounds>().Sent(
        _leader, Forge.Carry(default, default) with { To = _follower, Message = ServerMessage.Of(new StatsRequest(round)) });

    private void Raise<T>(ServerId subject, EventCode code)
        where T : IChecker
    {
        ServerEventKind kind = code.Action == EventAction.JudgeHealth ? ServerEventKind.HealthChanged : ServerEventKind.Autopilot;
        Checker<T>().Raised(_leader, new(kind, "forged", subject, _world.Status(_leader).Term) { Code = code });
    }

    private void Explained(string words, Func<AutopilotExplanation, AutopilotExplanation> falsify)
    {
        _world.Falsify = (_, reply) => new AutopilotExplanationReply(falsify(((AutopilotExplanationReply)reply).Explanation));
        Caught("explanations", words, () => _world.Request(_leader, new GetAutopilotExplanationRequest()));
    }

    // A forgery fails at once, or when the world goes on.
    private void Caught(string checker, string words, Action forge)
    {
        Exception thrown = Assert.ThrowsAny<Exception>(() =>
        {
            forge();
            _world.RunFor(Duration.Seconds(15));
        });
        Assert.Equal(checker, (thrown as ViolationException)?.Checker ?? _world.Result.Violation?.Checker);
        Assert.Contains(words, thrown.Message, StringComparison.Ordinal);
    }
}
