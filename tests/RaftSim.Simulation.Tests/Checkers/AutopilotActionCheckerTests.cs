using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>
/// Tests the checkers with forged autopilots that lose a quorum or failure tolerance, or move votes without a reason or in the
/// wrong order.
/// </summary>
public sealed class AutopilotActionCheckerTests
{
    private static readonly Duration Timeout = Duration.Seconds(5);

    private readonly CommitHistory _history = new();
    private readonly SettingsHistory _settings;
    private readonly Contacts _contacts;
    private readonly ServerRegistry _registry;
    private readonly AutopilotModel _model;
    private readonly AutopilotStepOrder _order;
    private readonly QuorumPreservation _quorum;
    private readonly TolerancePreservation _tolerance;
    private readonly VoterReplacement _replaced;
    private readonly Forge _leader = new(0);
    private readonly SortedDictionary<int, string> _versions = [];
    private readonly SortedDictionary<int, string> _zones = [];
    private Duration _now = Duration.Seconds(100);
    private AutopilotState? _state;
    private bool _tagsZones = true;
    private int _replica = -1;
    private IChecker[] _checkers;

    public AutopilotActionCheckerTests()
    {
        _settings = new SettingsHistory(_history, new LastObservedIndex());
        _contacts = new Contacts(_ => new LiveServerState(new(_now.Nanos), new(_now.Nanos), 1, Timeout, _state));
        _registry = new ServerRegistry(
            number => new ServerMetadata(number, _versions.GetValueOrDefault(number, "1.0"), SortedTags.Empty));
        _model = new AutopilotModel(_settings, _contacts, _registry);
        _quorum = new QuorumPreservation(_model, _contacts, _registry);
        _tolerance = new TolerancePreservation(_model);
        _replaced = new VoterReplacement(_model);
        _order = new AutopilotStepOrder(_model);
        _checkers = [_quorum, _tolerance];
        Observe(_leader.Say(term: 1, role: RaftRole.Leader));
        Observe(_leader.Commit(new InitializeAutopilotCommand(AutopilotConfig.Default) { Id = default, Time = default }));
        _contacts.RecordLeadership(0, new(1));
    }

    [Fact]
    public void A_promotion_that_loses_the_quorum_is_detected()
    {
        Register(1, 2, 3);
        Configure(Members([0, 1, 2], 3));
        Stop(2, 3);
        Pass(Timeout * 2, heard: 1);
        string why = Caught(_quorum, () => Act(EventAction.Promote, 3, Members([0, 1, 2, 3])));
        Assert.EndsWith("id3, and lost the quorum: 2 of 4 voters are available", why, StringComparison.Ordinal);
    }

    [Fact]
    public void A_missing_voter_that_is_not_recorded_is_detected()
    {
        RecordedVoterTarget recorded = new(_model);
        _checkers = [recorded];
        Register(1, 2);
        Configure(Members([0, 1, 2]));
        Show([0, 1, 2], unhealthy: 2);
        Act(EventAction.RemoveFailed, 2, new(Members([0, 1]).Servers) { Upgrade = new(3, "") });
        Configure(Members([0, 1, 2]));
        string why = Caught(recorded, () => Act(EventAction.RemoveFailed, 2, Members([0, 1])));
        Assert.EndsWith("must keep 2 voters, but it must keep 3", why, StringComparison.Ordinal);
    }

    [Fact]
    public void A_demotion_that_loses_the_quorum_is_detected()
    {
        Register(1, 2, 3, 4);
        Configure(Members([0, 1, 2, 3, 4]));
        Stop(3, 4);
        Pass(Timeout * 2, heard: 1);
        Act(EventAction.Demote, 4, Members([0, 1, 2, 3], 4));
        Caught(_quorum, () => Act(EventAction.Demote, 2, Members([0, 1, 3, 4], 2)));
    }

    // No false alarm if a server was heard recently, or runs although no server hears it, because it counts as
    // live. A quorum that is already lost cannot be lost again.
    [Fact]
    public void Available_servers_count_towards_the_quorum()
    {
        Register(1, 2, 3);
        Configure(Members([0, 1, 2], 3));
        Stop(3);
        Pass(Timeout * 2, heard: 3);
        Act(EventAction.Promote, 3, Members([0, 1, 2, 3]));
        Configure(Members([0, 1, 2], 3));
        Stop(1, 2);
        Pass(Timeout * 2);
        Act(EventAction.Promote, 3, Members([0, 1, 2, 3]));
    }

    [Fact]
    public void An_upgrade_that_demotes_too_early_is_detected()
    {
        Register(1, 2, 3, 4, 5);
        _versions[3] = _versions[4] = _versions[5] = "2.0";
        Configure(Members([0, 1, 2], 3, 4, 5));
        Show([0, 1, 2, 3, 4, 5]);
        string why = Caught(_tolerance, () => Act(EventAction.Demote, 2, Members([0, 1], 2, 3, 4, 5)));
        Assert.EndsWith("fell from 1 to 0, although it will be 1 in the end", why, StringComparison.Ordinal);
        Configure(Members([0, 1, 2, 3, 4, 5]));
        Act(EventAction.Demote, 2, Members([0, 1, 3, 4, 5], 2));
        Act(EventAction.Demote, 1, Members([0, 3, 4, 5], 1, 2));
    }

    // No false alarm if there are fewer newer servers, or some of them are dead. The final failure tolerance is
    // then lower, and so it may be lower on the way.
    [Fact]
    public void An_upgrade_to_fewer_servers_may_lower_the_tolerance()
    {
        Register(1, 2, 3, 4);
        _versions[3] = _versions[4] = "2.0";
        Configure(Members([0, 1, 2, 3, 4]));
        Show([0, 1, 2, 3, 4]);
        Act(EventAction.Demote, 2, Members([0, 1, 3, 4], 2));
        Act(EventAction.Demote, 1, Members([0, 3, 4], 1, 2));
    }

    // No false alarm if an old server gives up its vote to another one in its zone while an upgrade waits,
    // whatever the final state will be.
    [Fact]
    public void A_second_voter_of_a_zone_may_go_while_an_upgrade_waits()
    {
        Register(1, 2, 3, 4, 5);
        SetZones("a", "a", "b", "c", "a", "b");
        _versions[4] = _versions[5] = "2.0";
        Set(AutopilotConfig.Default with { EnableRedundancyZones = true });
        Configure(Members([0, 1, 2, 3], 4, 5));
        Show([0, 1, 2, 3, 4, 5]);
        Act(EventAction.Demote, 1, Members([0, 2, 3], 1, 4, 5));
    }

    // No false alarm if a newer server gives up its vote to another one in its zone, although older servers outside the
    // zones would add more failure tolerance: the newer ones already replace them.
    [Fact]
    public void A_second_newer_voter_of_a_zone_may_go_in_an_upgrade()
    {
        Register(1, 2, 3, 4, 5);
        SetZones("", "a", "b", "c", "a", "");
        _versions[1] = _versions[2] = _versions[3] = _versions[4] = "2.0";
        Set(AutopilotConfig.Default with { EnableRedundancyZones = true });
        Configure(Members([0, 1, 2, 3, 4], 5));
        Show([0, 1, 2, 3, 4, 5]);
        Act(EventAction.Demote, 1, Members([0, 2, 3, 4], 1, 5));
    }

    [Fact]
    public void A_move_within_zones_that_costs_too_much_is_detected()
    {
        Register(1, 2, 3);
        SetZones("a", "b", "c", "c");
        Set(AutopilotConfig.Default with { EnableRedundancyZones = true });
        Configure(Members([0, 1, 2, 3]));
        Show([0, 1, 2, 3]);
        Act(EventAction.Demote, 3, Members([0, 1, 2], 3));
        Configure(Members([0, 1, 2], 3));
        Caught(_tolerance, () => Act(EventAction.Demote, 1, Members([0, 2], 1, 3)));
    }

    // No false alarm for a non-voter that has not reported its zone yet. It may belong to any zone, so it is not
    // expected to get a vote.
    [Fact]
    public void Servers_of_unknown_zones_are_expected_to_add_no_votes()
    {
        Register(1, 2, 3, 4, 5, 6);
        SetZones("a", "a", "b", "b");
        _versions[4] = _versions[5] = _versions[6] = "";
        Set(AutopilotConfig.Default with { EnableRedundancyZones = true });
        Configure(Members([0, 1, 2, 3, 4], 5, 6));
        Show([0, 1, 2, 3, 4, 5, 6]);
        Act(EventAction.Demote, 3, Members([0, 1, 2, 4], 3, 5, 6));
    }

    // No false alarm if a voter that has been silent since the last state is demoted. It counts as dead, so its
    // vote is no loss.
    [Fact]
    public void A_silent_voter_may_go()
    {
        Register(1, 2, 3);
        Configure(Members([0, 1, 2], 3));
        Show([0, 1, 2, 3]);
        Pass(Timeout * 2, 1, 3);
        Act(EventAction.Demote, 2, Members([0, 1], 2, 3));
    }

    private void SetZones(params string[] zones)
    {
        for (int server = 0; server < zones.Length; server++)
        {
            _zones[server] = zones[server];
        }
    }

    private void Register(params int[] servers)
    {
        _registry.Observe(_leader.Say());
        foreach (int server in servers)
        {
            _registry.Observe(new Forge(server).Say(term: 1));
        }
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void A_vote_that_is_not_replaced_is_detected(int upgraded, bool isWrong)
    {
        _checkers = [_replaced];
        Register(1, 2, 3);
        Show([0, 1, 2]);
        Configure(Members([0, 1, 2]));
        for (int i = 0; i < upgraded; i++)
        {
            _versions[i < 2 ? i : 3] = "1.1";
        }

        _tagsZones = false;
        Configure(Members([0, 1, 2, 3]));
        Show([0, 1, 2, 3]);
        Configuration left = Members([0, 1, 3], 2);
        if (isWrong)
        {
            string why = Caught(_replaced, () => Act(EventAction.Demote, 2, left));
            Assert.EndsWith("2 healthy newer servers vote, and 3 voted before the upgrade", why, StringComparison.Ordinal);
        }
        else
        {
            Act(EventAction.Demote, 2, left);
        }
    }

    // No false alarm if older servers got votes during an upgrade and have just restarted as newer ones. The leader
    // has not heard their new version yet, and as many newer servers vote as before the upgrade.
    [Fact]
    public void Voters_of_an_upgrade_that_seems_to_continue_are_not_counted()
    {
        _checkers = [_replaced];
        _tagsZones = false;
        Register(1, 2, 3, 4, 5);
        Show([0, 1, 2]);
        Configure(Members([0, 1, 2]));
        _versions[3] = _versions[4] = _versions[5] = "0.9";
        Configure(Members([0, 1, 2, 3, 4, 5]));
        Show([0, 1, 2, 3, 4, 5]);
        _versions.Clear();
        Act(EventAction.Demote, 5, Members([0, 1, 2, 3, 4], 5));
        Act(EventAction.Demote, 4, Members([0, 1, 2, 3], 4, 5));
    }

    // No false alarm if an operator gives up a voter that autopilot has removed before. It then needs no replacement.
    [Fact]
    public void A_voter_that_was_abandoned_after_its_removal_is_not_counted()
    {
        _checkers = [_replaced];
        _tagsZones = false;
        Register(1, 2, 3, 4);
        Show([0, 1, 2, 3, 4]);
        Configure(Members([0, 1, 2, 3, 4]));
        _versions[0] = _versions[1] = _versions[2] = "1.1";
        Act(EventAction.RemoveFailed, 4, With(Members([0, 1, 2, 3]), 4));
        Configure(Members([0, 1, 2, 3]));
        Show([0, 1, 2, 3]);
        Act(EventAction.Demote, 3, Members([0, 1, 2], 3));

        static Configuration With(Configuration configuration, int absent) =>
            new(configuration.Servers) { Absent = [new(new($"id{absent}"), new(1, (ulong)absent)) { IsMissed = true }] };
    }

    [Theory]
    [InlineData("b", true, true)]
    [InlineData("c", true, false)]
    [InlineData("c", false, true)]
    public void A_zone_that_loses_its_voter_is_detected(string zone, bool hasZones, bool isWrong)
    {
        Register(1, 2, 3);
        SetZones("a", zone, "c", "c");
        Set(AutopilotConfig.Default with { EnableRedundancyZones = hasZones });
        Configure(Members([0, 1, 2], 3));
        Show([0, 1, 2, 3]);
        _checkers = [_replaced];
        Exception? found = Record.Exception(() => Act(EventAction.Demote, 1, Members([0, 2], 1, 3)));
        Assert.Equal(isWrong, found is ViolationException);
    }

    [Fact]
    public void A_demotion_without_a_cause_is_detected()
    {
        _checkers = [_replaced];
        Register(1, 2);
        Show([0, 1, 2]);
        Assert.Contains("no other server replaces it", Caught(_replaced, Demote), StringComparison.Ordinal);
        Set(AutopilotConfig.Default with { EnableRedundancyZones = true });
        Demote();
        Set(AutopilotConfig.Default);
        _replica = 2;
        Show([0, 1, 2]);
        Demote();

        void Demote()
        {
            Configure(Members([0, 1, 2]));
            Act(EventAction.Demote, 2, Members([0, 1], 2));
        }
    }

    [Fact]
    public void A_promotion_without_a_cause_is_detected()
    {
        _checkers = [_replaced];
        Register(1, 2, 3);
        SetZones("a", "b", "c", "a");
        Set(AutopilotConfig.Default with { EnableRedundancyZones = true });
        Assert.Contains("no lost zone", Caught(_replaced, () => Promote()), StringComparison.Ordinal);
        Promote(unhealthy: 2);
        _versions[3] = "2.0";
        Assert.Contains("too few to take over", Caught(_replaced, () => Promote()), StringComparison.Ordinal);

        void Promote(int unhealthy = -1)
        {
            Configure(Members([0, 1, 2], 3));
            Show([0, 1, 2, 3], unhealthy);
            Act(EventAction.Promote, 3, Members([0, 1, 2, 3]));
        }
    }

    [Fact]
    public void A_demotion_out_of_turn_is_detected()
    {
        _checkers = [_order];
        Register(1, 2, 3, 4, 5);
        _versions[3] = _versions[4] = _versions[5] = "2.0";
        Configure(Members([0, 1, 2, 3, 4], 5));
        Show([0, 1, 2, 3, 4, 5]);
        string why = Caught(_order, () => Act(EventAction.Demote, 2, Members([0, 1, 3, 4], 2, 5)));
        Assert.EndsWith("although id5 is stable and has no vote", why, StringComparison.Ordinal);
        Configure(Members([0, 1, 2, 3, 4, 5]));
        Show([0, 1, 2, 3, 4, 5], unhealthy: 1);
        why = Caught(_order, () => Act(EventAction.Demote, 2, Members([0, 1, 3, 4, 5], 2)));
        Assert.EndsWith("although id1 is unhealthy and still votes", why, StringComparison.Ordinal);
        Configure(Members([0, 1, 2, 3, 4, 5]));
        Act(EventAction.Demote, 1, Members([0, 2, 3, 4, 5], 1));
    }

    // Of an odd number of voters the unhealthy one goes before its successor is promoted, and of an even number after.
    [Theory]
    [InlineData(3, EventAction.Demote, false)]
    [InlineData(3, EventAction.Promote, true)]
    [InlineData(4, EventAction.Demote, true)]
    [InlineData(4, EventAction.Promote, false)]
    public void The_number_of_voters_decides_what_comes_first(int count, EventAction action, bool isWrong)
    {
        _checkers = [_order];
        Register(1, 2, 3, 4);
        SetZones("a", "b", "c", "d", "b");
        Set(AutopilotConfig.Default with { EnableRedundancyZones = true });
        int[] voters = [.. Enumerable.Range(0, count)];
        Configure(Members(voters, 4));
        Show([.. voters, 4], unhealthy: 1);
        Exception? found = Record.Exception(() => Act(
            action,
            action == EventAction.Demote ? 1 : 4,
            action == EventAction.Demote ? Members([.. voters.Except([1])], 1, 4) : Members([.. voters, 4])));
        Assert.Equal(isWrong, found is ViolationException);
    }

    [Theory]
    [InlineData(new[] { 0, 2, 3 }, 2, null)]
    [InlineData(new[] { 0, 1, 2, 3 }, 2, "other older servers still vote")]
    [InlineData(new[] { 0, 1, 2, 3 }, 1, "that server runs no newer version")]
    [InlineData(new[] { 0, 2 }, 2, "id3 is stable and has no vote")]
    public void Leadership_moves_last(int[] voters, int successor, string? why)
    {
        _checkers = [_order];
        Register(1, 2, 3);
        _versions[2] = _versions[3] = "2.0";
        Configure(Members(voters, [.. Enumerable.Range(2, 2).Except(voters)]));
        Show([0, 1, 2, 3]);
        _model.Raised(0, Forge.Issued(EventAction.TransferLeadership, successor));
        ServerObservation seen = _leader.Say();
        Exception? found =
            Record.Exception(() => Observe(WithStatus(seen, seen.Now with { TransferTarget = new($"id{successor}") })));
        Assert.Equal(why, found?.Message.Split("although ")[^1]);
        Assert.True(_order.HasJudged);
    }

    private void Stop(params int[] servers)
    {
        foreach (int server in servers)
        {
            _registry.Stopped(server);
        }
    }

    private void Pass(Duration span, params int[] heard)
    {
        _now += span;
        foreach (int server in heard)
        {
            _contacts.RecordResponse(0, new($"id{server}"), new(1, (ulong)server), new($"s{server}:1"));
        }
    }

    // Sets the leader's state, in which the given servers are alive and stable.
    private void Show(int[] servers, int unhealthy = -1) => _state = new AutopilotState
    {
        FirstStateTime = new(0),
        Servers =
        [
            .. servers.Select(server => new AutopilotServerState
            {
                Server = new AutopilotServer
                {
                    Id = new($"id{server}"),
                    Version = _versions.GetValueOrDefault(server, "1.0"),
                    NodeStatus = NodeStatus.Alive,
                    Meta = server switch
                    {
                        _ when server == _replica => TagsOf(ServerTraits.NonVoterTag, "1"),
                        _ when _tagsZones => TagsOf(ServerTraits.ZoneTag, _zones.GetValueOrDefault(server, "none")),
                        _ => SortedTags.Empty,
                    },
                },
                Health = new(server != unhealthy, new(0)),
            }),
        ],
    };

    private void Act(EventAction action, int server, Configuration after)
    {
        _model.Raised(0, Forge.Issued(action, server));
        Configure(after);
    }

    private void Set(AutopilotConfig config) => Observe(_leader.Commit(config, _settings));

    private void Configure(Configuration configuration) => Observe(_leader.Commit(configuration));

    private void Observe(in ServerObservation observation)
    {
        _history.Record(observation);
        _settings.Observe(observation);
        _registry.Observe(observation);
        _model.Observe(observation);
        foreach (IChecker checker in _checkers)
        {
            checker.Observe(observation);
        }
    }
}
