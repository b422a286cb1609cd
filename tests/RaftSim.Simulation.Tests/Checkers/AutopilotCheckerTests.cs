using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>
/// Tests the checkers with forged autopilots that break the rules. Source: docs/reference/AUTOPILOT.md, decision 4.
/// </summary>
public sealed class AutopilotCheckerTests
{
    private static readonly Duration Timeout = Duration.Seconds(5);
    private static readonly AutopilotConfig Config = AutopilotConfig.Default;

    private readonly CommitHistory _history = new();
    private readonly SettingsHistory _settings;
    private readonly Contacts _contacts;
    private readonly HealthAccuracy _health;
    private readonly AutopilotModel _model;
    private readonly AutopilotSafety _safety;
    private readonly ServerRegistry _registry;
    private IReadOnlyDictionary<string, string> _tags = SortedTags.Empty;
    private readonly Forge _leader = new(0);
    private Duration _now = Duration.Seconds(100);
    private AutopilotState? _state;
    private ServerAddress? _movedTo;
    private bool _checksHealth = true;

    public AutopilotCheckerTests()
    {
        _settings = new SettingsHistory(_history, new LastObservedIndex());
        _contacts = new Contacts(_ => new LiveServerState(new(_now.Nanos), new(_now.Nanos), 1, Timeout, _state))
        {
            EffectiveAddress = (_, server) => server.Id.Value is "id2" ? _movedTo ?? server.Address : server.Address,
        };
        _health = new HealthAccuracy(_settings, _contacts);
        _registry = new ServerRegistry(number => new ServerMetadata(number, "0.1.0", _tags));
        _model = new AutopilotModel(_settings, _contacts, _registry);
        _safety = new AutopilotSafety(_model, _settings, _contacts, _health, _registry);
        Lead(Config);
    }

    [Fact]
    public void A_removal_within_the_rules_passes()
    {
        Configure(Members([0, 1, 2]));
        Pass(Timeout * 2, heard: [1]);
        Remove(2, Members([0, 1]));
    }

    [Fact]
    public void A_removal_of_a_live_server_is_detected()
    {
        Configure(Members([0, 1, 2]));
        Pass(Timeout, heard: [1]);
        Assert.Contains("was in contact", Caught(_safety, () => Remove(2, Members([0, 1]))), StringComparison.Ordinal);
        Pass(Timeout * 2, heard: [1, 2]);
        Assert.Contains("was in contact", Caught(_safety, () => Remove(2, Members([0, 1]))), StringComparison.Ordinal);
    }

    [Fact]
    public void A_leader_that_removes_itself_is_detected()
    {
        Configure(Members([0, 1, 2]));
        Pass(Timeout * 2, heard: [1, 2]);
        Assert.Contains("is the leader", Caught(_safety, () => Remove(0, Members([1, 2]))), StringComparison.Ordinal);
    }

    [Fact]
    public void A_removal_that_the_settings_forbid_is_detected()
    {
        Configure(Members([0, 1, 2]));
        Set(Config with { CleanupDeadServers = false });
        Pass(Timeout * 2, heard: [1]);
        Caught(_safety, () => Remove(2, Members([0, 1])));
        Set(Config with { MinQuorum = 3 });
        Caught(_safety, () => Remove(2, Members([0, 1])));
    }

    [Fact]
    public void A_removal_that_leaves_no_live_majority_is_detected()
    {
        Configure(Members([0, 1, 2, 3, 4]));
        Pass(Timeout * 2, heard: [1]);
        Assert.Contains(
            "of the 4 voters left only 2", Caught(_safety, () => Remove(4, Members([0, 1, 2, 3]))), StringComparison.Ordinal);
        Configure(Members([0, 1]));
        Pass(Timeout * 2);
        Caught(_safety, () => Remove(1, Members([0])));
    }

    // While zones are enabled, removing the last server of a zone is detected even if the server is dead, because
    // the zone would be forgotten. The removal is fine if another server is in the same zone, or if the zone of another
    // server is unknown.
    [Fact]
    public void A_removal_of_the_last_server_of_a_zone_is_detected()
    {
        Configure(Members([0, 1], 2));
        AutopilotState zoned = WithZones(StateOf(2), "a", "b", "c");
        _checksHealth = false;
        Set(Config with { EnableRedundancyZones = true });
        Pass(Timeout * 2, heard: [1]);
        _state = zoned;
        Assert.Contains("the last server of zone c", Caught(_safety, () => Remove(2, Members([0, 1]))), StringComparison.Ordinal);
        _state = WithZones(zoned, "a", "c", "c");
        Remove(2, Members([0, 1]));
        _state = WithZones(zoned, "a", "", "c");
        Remove(2, Members([0, 1]));
        _state = zoned;
        Set(Config);
        Remove(2, Members([0, 1]));
    }

    [Fact]
    public void A_premature_promotion_is_detected()
    {
        Configure(Members([0, 1], 2));
        Compute(StateOf(2, behind: 300));
        Pass(Duration.Seconds(6), heard: [1, 2]);
        Compute(StateOf(2));
        Pass(Duration.Seconds(6), heard: [1, 2]);
        Assert.Contains("healthy for only 6s", Caught(_safety, () => Promote(2)), StringComparison.Ordinal);
        Configure(Members([0, 1], 2));
        Pass(Duration.Seconds(4), heard: [1, 2]);
        Promote(2);
    }

    // No false alarm if an autopilot that has just started promotes a healthy server at once.
    [Fact]
    public void A_newly_started_autopilot_promotes_at_once()
    {
        Configure(Members([0, 1], 2));
        Compute(StateOf(2));
        Promote(2);
        Configure(Members([0, 1], 2));
        Compute(StateOf(2, behind: 300));
        _contacts.RecordResponse(0, new("id1"), new(1, 1), new("s1:1"));
        Pass(Duration.Seconds(20), heard: [1, 2]);
        Caught(_safety, () => Promote(2));
    }

    [Fact]
    public void A_promotion_of_a_replica_is_detected()
    {
        Configure(Members([0, 1], 2));
        Compute(StateOf(2));
        Promote(2);
        _tags = TagsOf(ServerTraits.NonVoterTag, "1");
        Register(2);
        Configure(Members([0, 1], 2));
        Assert.Contains("is a read replica", Caught(_safety, () => Promote(2)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_demotion_in_an_upgrade_leaves_a_majority_and_the_leader()
    {
        Configure(Members([0, 1, 2]));
        Act(EventAction.Demote, 2, Members([0, 1], 2));
        Configure(Members([0, 1, 2]));
        Caught(_safety, () => Act(EventAction.Demote, 0, Members([1, 2], 0)));
        Configure(Members([0, 1, 2]));
        Pass(Timeout * 2, heard: [2]);
        Caught(_safety, () => Act(EventAction.Demote, 2, Members([0, 1], 2)));
    }

    [Fact]
    public void An_incorrect_state_is_detected()
    {
        Configure(Members([0, 1], 2));
        AutopilotState good = StateOf(2);
        AssertRejected(good with { Healthy = false });
        AssertRejected(good with { FailureTolerance = 1 });
        AssertRejected(good with { Voters = [new("id1"), new("id0")] });
        AssertRejected(good with { Leader = new("id1") });
        AssertRejected(good with { Servers = [.. good.Servers.Take(2)] });
        AssertRejected(With(good, one => one with { Health = new(true, new(_now.Nanos + 1)) }));
        AssertRejected(With(good, one => one with { Health = new(false, new(_now.Nanos)) }) with { Healthy = false });
        AssertRejected(With(good, one => one with { Stats = one.Stats with { LastIndex = new(1) } }));
        AssertRejected(With(good, one => one with { Stats = one.Stats with { LastContact = Duration.Milliseconds(7) } }));
        AssertRejected(With(good, one => one with { State = RaftState.Voter }));
        AutopilotState stalled = With(good, one => one with { Stats = one.Stats with { StalledFor = Timeout } });
        AssertRejected(With(stalled, one => one with { Health = new(false, new(_now.Nanos)) }) with { Healthy = false });
        AssertRejected(With(good, one => one with { Server = one.Server with { NodeStatus = NodeStatus.Failed } }));
        AssertRejected(With(good, one => one with { Server = one.Server with { Address = new("elsewhere:1") } }));
        Compute(good);
    }

    [Fact]
    public void A_moved_server_is_failed_only_while_its_new_address_is_silent()
    {
        Configure(Members([0, 1], 2));
        _movedTo = new("moved:1");
        Pass(Timeout * 2, heard: [1, 2]);
        Compute(Failed());

        _contacts.RecordResponse(0, new("id2"), new(1, 2), _movedTo.Value);

        Assert.Contains("lists servers", Caught(_health, () => Compute(Failed())), StringComparison.Ordinal);

        AutopilotState Failed() => With(StateOf(2) with { Healthy = false }, one => one with
        {
            Server = one.Server with { NodeStatus = NodeStatus.Failed },
            Health = one.Health with { Healthy = false },
        });
    }

    [Fact]
    public void An_unjustified_reset_of_StableSince_is_detected()
    {
        Configure(Members([0, 1], 2));
        AutopilotState first = StateOf(2);
        Compute(first);
        Pass(Duration.Seconds(1), heard: [1, 2]);
        AssertRejected(With(first, one => one with { Health = new(true, new(_now.Nanos)) }));
        _state = first;
        Compute(StateOf(2));
    }

    // No false alarm if a server is removed in the same step as a state is computed, right after it, and later
    // comes back. It then counts as new. This holds for the leader's first state and for later ones.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_server_that_leaves_right_after_a_state_is_new_when_it_returns(bool isFirst)
    {
        Configure(Members([0, 1], 2));
        if (!isFirst)
        {
            Compute(StateOf(2));
        }

        Pass(Duration.Seconds(1), heard: [1, 2]);
        _state = StateOf(2);
        Configure(Members([0, 1]));
        Configure(Members([0, 1], 2));
        Pass(Duration.Seconds(1), heard: [1, 2]);
        Compute(With(StateOf(2), one => one with { Health = new(true, new(_now.Nanos)) }));
    }

    // No false alarm if one server came back before a new state, and another leaves in the step of that state.
    [Fact]
    public void Servers_that_leave_before_and_with_a_state_are_distinguished()
    {
        Configure(Members([0, 1], 2));
        Compute(StateOf(2));
        Pass(Duration.Seconds(1), heard: [1, 2]);
        Configure(Members([0, 1]));
        Configure(Members([0, 1], 2));
        Pass(Duration.Seconds(1), heard: [1, 2]);
        _state = With(StateOf(2), one => one with { Health = new(true, new(_now.Nanos)) });
        Configure(Members([0], 2));
    }

    [Fact]
    public void A_report_from_before_this_leader_is_detected()
    {
        Configure(Members([0, 1], 2));
        AutopilotState state = StateOf(2);
        Observe(_leader.Say(role: RaftRole.Follower));
        Observe(_leader.Say(term: 2, role: RaftRole.Leader));
        Assert.Contains("did not report", Caught(_health, () => Compute(state)), StringComparison.Ordinal);
    }

    [Fact]
    public void An_answer_with_an_old_state_is_detected()
    {
        Configure(Members([0, 1], 2));
        AutopilotState first = StateOf(2);
        GetAutopilotHealthRequest early = Ask();
        Compute(first);
        Pass(Duration.Seconds(1), heard: [1, 2]);
        Compute(StateOf(2, behind: 300));
        GetAutopilotHealthRequest late = Ask();
        Answer(early, first);
        Assert.Contains("no leader had it", Caught(_health, () => Answer(late, first)), StringComparison.Ordinal);
    }

    private void Register(int server) => _registry.Observe(new Forge(server).Say(term: 1));

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void An_answer_that_changes_a_part_of_the_state_is_detected(int part)
    {
        Configure(Members([0, 1], 2));
        AutopilotState state = StateOf(2);
        Compute(state);
        Answer(Ask(), state);
        AutopilotState[] wrong =
        [
            state with { OptimisticFailureTolerance = 1 },
            state with { ReadReplicas = [new("id2")] },
            state with { RedundancyZones = [new("a", [], [], 0)] },
            state with { Upgrade = new() { Status = UpgradeStatus.Demoting } },
            WithZones(state, "a", "b", "c"),
        ];
        Assert.Contains("no leader had it", Caught(_health, () => Answer(Ask(), wrong[part])), StringComparison.Ordinal);
    }

    private void AssertRejected(AutopilotState state) => Caught(_health, () => Compute(state));

    private static AutopilotState With(AutopilotState state, Func<AutopilotServerState, AutopilotServerState> change) =>
        state with { Servers = [.. state.Servers.Take(2), change(state.Servers[2])] };

    // Servers 0 and 1 vote and are healthy. The given server does not vote, and may lag. All of them report now.
    private AutopilotState StateOf(int nonVoter, ulong behind = 0)
    {
        ServerStats end = new(Duration.Zero, _leader.Log.TermAt(_leader.Log.LastIndex), _leader.Log.LastIndex);
        ServerStats far = end with { LastIndex = new(end.LastIndex.Value + 1_000) };
        ServerStats own = behind == 0 ? end with { LastContact = Duration.Milliseconds(3) } : far with { LastTerm = new(9) };
        WallTime now = new(_now.Nanos);
        _health.RecordStats(new("id1"), end);
        _health.RecordStats(new($"id{nonVoter}"), own);
        return new AutopilotState
        {
            FirstStateTime = _state?.FirstStateTime ?? now,
            Healthy = behind == 0,
            FailureTolerance = 0,
            Leader = new("id0"),
            Voters = [new("id0"), new("id1")],
            Servers =
            [
                One(0, RaftState.Leader, end, true), One(1, RaftState.Voter, end, true),
                One(nonVoter, RaftState.NonVoter, own, behind == 0),
            ],
        };

        AutopilotServerState One(int number, RaftState state, ServerStats stats, bool isHealthy) => new()
        {
            Server = new AutopilotServer
            {
                Id = new($"id{number}"), Address = new($"s{number}:1"), NodeStatus = NodeStatus.Alive,
            },
            State = state,
            Stats = stats,
            Health = new(isHealthy, _state?.Servers.FirstOrDefault(one => one.Server.Id.Value == $"id{number}") is { } old
                && old.Health.Healthy == isHealthy ? old.Health.StableSince : now),
        };
    }

    // Sets the zone of each server. An empty zone means that the server has not reported anything yet.
    private static AutopilotState WithZones(AutopilotState state, params string[] zones) => state with
    {
        Servers =
        [
            .. state.Servers.Zip(zones, static (one, zone) => one with
            {
                Server = one.Server with { Version = zone.Length > 0 ? "1.0" : "", Meta = TagsOf(ServerTraits.ZoneTag, zone) },
            }),
        ],
    };

    private void Compute(AutopilotState state)
    {
        _state = state;
        _health.CheckLeader(0, _leader.Say().Now, _leader.Log);
    }

    private void Pass(Duration span, params int[] heard)
    {
        _now += span;
        foreach (int server in heard)
        {
            _contacts.RecordResponse(0, new($"id{server}"), new(1, (ulong)server), new($"s{server}:1"));
        }
    }

    private void Remove(int server, Configuration left) => Act(EventAction.RemoveFailed, server, left);

    private void Promote(int server) => Act(EventAction.Promote, server, Members([0, 1, server]));

    private void Act(EventAction action, int server, Configuration after)
    {
        _model.Raised(0, Forge.Issued(action, server));
        Configuration before = _leader.Say().Now.Configuration;
        try
        {
            Configure(after);
        }
        finally
        {
            Configure(before);
        }
    }

    private GetAutopilotHealthRequest Ask()
    {
        GetAutopilotHealthRequest request = new();
        _health.Requested(0, request);
        return request;
    }

    private void Answer(ServerRequest request, AutopilotState state)
    {
        _health.Replied(new(0, request, new AutopilotHealthReply(state)));
        _health.CheckLeader(0, _leader.Say().Now, _leader.Log);
    }

    private void Lead(AutopilotConfig config)
    {
        Observe(_leader.Say(term: 1, role: RaftRole.Leader));
        Observe(_leader.Commit(new InitializeAutopilotCommand(config) { Id = default, Time = default }));
    }

    private void Set(AutopilotConfig config) => Observe(_leader.Commit(config, _settings));

    private void Configure(Configuration configuration) => Observe(_leader.Commit(configuration));

    private void Observe(in ServerObservation observation)
    {
        _history.Record(observation);
        _settings.Observe(observation);
        _model.Observe(observation);
        if (_checksHealth)
        {
            _health.Observe(observation);
        }

        _safety.Observe(observation);
    }
}
