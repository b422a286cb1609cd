using System.Collections.ObjectModel;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Wire;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the checker with forged autopilots that fail to act. Source: docs/reference/AUTOPILOT.md.</summary>
public sealed class AutopilotLivenessTests
{
    private const int Enough = 30;

    private static readonly AutopilotConfig Zones = AutopilotConfig.Default with { EnableRedundancyZones = true };

    private readonly CommitHistory _history = new();
    private readonly SettingsHistory _settings;
    private readonly ServerRegistry _registry;
    private readonly AutopilotModel _model;
    private readonly AutopilotLiveness _checker;
    private readonly Forge _leader = new(0);
    private readonly SortedDictionary<int, ServerSpec> _specs = [];
    private Duration _now = Duration.Seconds(100);
    private AutopilotState? _state;
    private WallTime _firstStateTime;
    private bool _isPassive;

    public AutopilotLivenessTests()
    {
        _settings = new SettingsHistory(_history, new LastObservedIndex());
        Contacts contacts = new(_ => new LiveServerState(new(_now.Nanos), new(_now.Nanos), 1, Duration.Seconds(5), _state));
        contacts.RecordLeadership(0, new(1));
        _registry = new ServerRegistry(number => ServerMetadata.Of(_specs[number].Of(number).Server));
        _model = new AutopilotModel(_settings, contacts, _registry);
        _checker = new AutopilotLiveness(_model, contacts, _ => _isPassive ? null : Duration.Seconds(10));
        Observe(_leader.Say(term: 1, role: RaftRole.Leader));
        Observe(_leader.Commit(new InitializeAutopilotCommand(AutopilotConfig.Default) { Id = default, Time = default }));
    }

    [Fact]
    public void A_stable_server_without_a_vote_is_detected()
    {
        SetServer(0, new ServerSpec(Votes: true));
        SetServer(1, new ServerSpec(SinceSeconds: 85));
        Configure(Members([0], 1));
        Assert.Contains("although id1 is stable", Caught(_checker, () => Show(Enough)), StringComparison.Ordinal);

        foreach (ServerSpec waiting in new ServerSpec[]
        {
            new(SinceSeconds: 10_000), new(IsHealthy: false, IsAlive: true), new(Version: ""), new(IsReplica: true),
        })
        {
            SetServer(1, waiting);
            Configure(Members([0], 1));
            Show(Enough);
        }
    }

    [Fact]
    public void A_zone_that_is_left_without_a_healthy_voter_is_detected()
    {
        SetServer(0, new ServerSpec(Votes: true, Zone: "a"));
        SetServer(1, new ServerSpec(Votes: true, Zone: "b"));
        SetServer(2, new ServerSpec(Zone: "b"));
        Set(Zones);
        Configure(Members([0, 1], 2));
        Show(Enough);
        SetServer(1, new ServerSpec(Votes: true, IsHealthy: false, Zone: "b"));
        Assert.Contains("zone b has no healthy voter", Caught(_checker, () => Show(Enough)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_lost_zone_without_a_substitute_is_detected()
    {
        SetServer(0, new ServerSpec(Votes: true, Zone: "a"));
        SetServer(1, new ServerSpec(Votes: true, IsHealthy: false, Zone: "b"));
        SetServer(2, new ServerSpec(Zone: "a"));
        Set(Zones);
        Configure(Members([0, 1], 2));
        Assert.Contains("zone b is lost and has no substitute", Caught(_checker, () => Show(Enough)), StringComparison.Ordinal);

        SetServer(2, new ServerSpec(Votes: true, Zone: "a"));
        SetServer(3, new ServerSpec(Zone: "a"));
        Set(Zones with { CleanupDeadServers = false });
        Configure(Members([0, 1, 2], 3));
        Show(Enough);
    }

    // No false alarm after a change of members, contacts, settings or leader: autopilot gets the full time again.
    [Fact]
    public void A_change_restarts_the_deadline()
    {
        const int Some = 8;
        SetServer(0, new ServerSpec(Votes: true));
        SetServer(1, new ServerSpec());
        Configure(Members([0], 1));
        Show(Some);
        Configure(Members([0], 1));
        Show(Some);
        Raise(Forge.Issued(EventAction.Contact, 1) with { Code = new(EventAction.Contact, EventPhase.Done) });
        Show(Some);
        Set(AutopilotConfig.Default with { MinQuorum = 3 });
        Show(Some);
        Observe(_leader.Say(term: 2, role: RaftRole.Follower));
        Observe(_leader.Say(term: 3, role: RaftRole.Leader));
        Show(Some);
        Configuration pending = Members([0], 1);
        LogEntry entry = new(
            _leader.Log.LastIndex.Next, new(3), EntryKind.Configuration, WireCodec.Configurations.Encode(pending));
        Observe(_leader.Say(configuration: pending, append: [entry]));
        Show(Enough);
        Observe(_leader.Say(commit: _leader.Log.LastIndex.Value));
        Caught(_checker, () => Show(Enough));
    }

    // No false alarm if autopilot has omitted its round during a short wait for the skip of a failed command.
    [Fact]
    public void A_pause_between_two_states_restarts_the_deadline()
    {
        const int Some = 8;
        SetServer(0, new ServerSpec(Votes: true));
        SetServer(1, new ServerSpec());
        Configure(Members([0], 1));
        Show(Some);
        _isPassive = true;
        _checker.RecordStep(0);
        _isPassive = false;
        Show(Some);

        _checker.RecordStep(0);

        Caught(_checker, () => Show(Some));
    }

    // A vote that is given in the same step in which it becomes due counts as checked. A vote that was not due does not.
    [Theory]
    [InlineData(0, true)]
    [InlineData(95, false)]
    public void A_vote_that_is_given_at_once_counts_as_checked(int sinceSeconds, bool isDue)
    {
        SetServer(0, new ServerSpec(Votes: true));
        Configure(Members([0], 1));
        Show(1);
        SetServer(1, new ServerSpec(SinceSeconds: sinceSeconds));
        Compute();
        Raise(Forge.Issued(EventAction.Promote, 1));
        Configure(Members([0, 1]));
        Assert.Equal(isDue, _checker.HasJudged);
    }

    // The autopilot of a new leader must promote healthy servers at once, until it has run long enough to know
    // which ones are stable.
    [Fact]
    public void A_new_leader_does_not_wait_for_stability()
    {
        SetServer(0, new ServerSpec(Votes: true));
        SetServer(1, new ServerSpec(SinceSeconds: 10_000));
        Configure(Members([0], 1));
        Show(Enough);
        Set(AutopilotConfig.Default with { ServerStabilizationTime = Duration.Seconds(60) });
        _firstStateTime = new(_now.Nanos);
        Caught(_checker, () => Show(Enough));
    }

    // No false alarm if autopilot tries a promotion again in each round because Raft refuses it, as the server
    // has not caught up. The same holds for a demotion before it, because a failure ends the round.
    [Theory]
    [InlineData(EventAction.Promote)]
    [InlineData(EventAction.Demote)]
    public void A_promotion_that_Raft_keeps_refusing_is_no_violation(EventAction action)
    {
        SetServer(0, new ServerSpec(Votes: true));
        SetServer(1, new ServerSpec());
        Configure(Members([0], 1));
        for (int round = 0; round < Enough; round++)
        {
            Show(4);
            Raise(Forge.Issued(action, 1));
        }

        Raise(Forge.Issued(EventAction.Demote, 2));
        Caught(_checker, () => Show(Enough));
    }

    // No false alarm if newer servers wait in an upgrade until there are enough of them. Then their votes are
    // due. If upgrades are disabled, they are due at once.
    [Fact]
    public void Newer_servers_must_be_promoted_when_there_are_enough()
    {
        SetServer(0, new ServerSpec(Votes: true));
        SetServer(1, new ServerSpec(Votes: true));
        SetServer(2, new ServerSpec(Version: "2.0"));
        Configure(Members([0, 1], 2));
        Show(Enough);
        SetServer(3, new ServerSpec(Version: "2.0"));
        Configure(Members([0, 1], 2, 3));
        Caught(_checker, () => Show(Enough));
        SetServer(3, new ServerSpec(Version: ""));
        Configure(Members([0, 1], 2, 3));
        Show(Enough);
        Set(AutopilotConfig.Default with { DisableUpgradeMigration = true });
        Caught(_checker, () => Show(Enough));
    }

    // No false alarm if only a read replica runs the newest version. The upgrade then waits for other servers with that
    // version.
    [Fact]
    public void Votes_wait_for_the_version_of_a_replica()
    {
        Set(Zones);
        SetServer(0, new ServerSpec(Votes: true, Zone: "a"));
        SetServer(1, new ServerSpec(Zone: "a", Version: "2.0"));
        SetServer(2, new ServerSpec(Version: "3.0", IsReplica: true));
        Configure(Members([0], 1, 2));
        Show(Enough);
        SetServer(2, new ServerSpec(Version: "2.0", IsReplica: true));
        Configure(Members([0], 1, 2));
        Caught(_checker, () => Show(Enough));
    }

    [Fact]
    public void A_dead_server_that_is_not_removed_is_detected()
    {
        SetServer(0, new ServerSpec(Votes: true));
        SetServer(1, new ServerSpec(IsHealthy: false));
        Configure(Members([0], 1));
        Show(11);
        Assert.Equal("dead-removed", Assert.Throws<ViolationException>(() => Show(1)).Checker);
    }

    // A voter that autopilot removed is due its vote when it returns in a newer version, even if the leader has
    // recorded nothing. One that an operator removed or gave up is not, nor is one whose removal was not observed.
    [Theory]
    [InlineData("autopilot", true)]
    [InlineData("operator", false)]
    [InlineData("both", false)]
    [InlineData("another leader", false)]
    public void Missing_voters_are_counted_without_the_record(string removedBy, bool isDue)
    {
        SetServer(0, new ServerSpec(Votes: true));
        SetServer(1, new ServerSpec(Votes: true));
        SetServer(2, new ServerSpec(Votes: true));
        Configure(Members([0, 1, 2]));
        Show(1);
        bool isMissed = removedBy is "autopilot" or "both";
        if (isMissed)
        {
            Raise(Forge.Issued(EventAction.RemoveFailed, 2));
        }

        Observe(_leader.Say(role: removedBy is "another leader" ? RaftRole.Follower : RaftRole.Leader));
        Configure(new(Members([0, 1]).Servers) { Absent = [new(new("id2"), new(1, 2)) { IsMissed = isMissed }] });
        if (removedBy is "both")
        {
            Configure(Members([0, 1]));
        }

        Observe(_leader.Say(role: RaftRole.Leader));
        SetServer(2, new ServerSpec(Version: "2.0"));
        Configure(Members([0, 1], 2));
        if (isDue)
        {
            Assert.Contains("voters are missing", Caught(_checker, () => Show(Enough)), StringComparison.Ordinal);
        }
        else
        {
            Show(Enough);
        }
    }

    // No false alarm if more servers voted during an upgrade than before it. They need no replacement, whatever the
    // leader has recorded.
    [Fact]
    public void Voters_that_an_upgrade_adds_do_not_count()
    {
        SetServer(0, new ServerSpec(Votes: true));
        SetServer(1, new ServerSpec(Votes: true));
        Configure(Members([0, 1]));
        SetServer(2, new ServerSpec(Votes: true, Version: "2.0"));
        Configure(Members([0, 1, 2]));
        Raise(Forge.Issued(EventAction.RemoveFailed, 2));
        Configure(Members([0, 1]));
        SetServer(2, new ServerSpec(Version: "2.0"));
        Configure(Members([0, 1], 2));
        Show(Enough);
        Configure(new(Members([0, 1], 2).Servers) { Upgrade = new(3, "2.0") });
        Show(Enough);
    }

    [Fact]
    public void A_count_that_is_too_high_is_detected()
    {
        SetServer(0, new ServerSpec(Votes: true));
        SetServer(1, new ServerSpec(Version: "2.0"));
        Configure(Members([0], 1));
        Show(1);
        Raise(Forge.Issued(EventAction.Promote, 1));
        Configure(new(Members([0, 1]).Servers) { Upgrade = new(3, "2.0") });
        SetServer(1, new ServerSpec(Votes: true, Version: "2.0"));
        Assert.Equal("upgrade-ends", Assert.Throws<ViolationException>(() => Show(Enough)).Checker);
    }

    // No false alarm if the leader counts again after it has promoted servers beside a voter that it had not heard.
    // That voter could have belonged to an earlier upgrade.
    [Fact]
    public void A_voter_of_unknown_version_leaves_the_count_open()
    {
        ModelMember old = new(new("id0"), "1.0", "", IsReadReplica: false) { IsVoter = true };
        ModelMember newer = old with { Id = new("id1"), Version = "2.0" };
        Assert.Equal([1, 3], [MostWith("2.0"), MostWith("")]);

        int MostWith(string version) => new ModelCluster(
            [old, newer, old with { Id = new("id2"), Version = version }], old.Id, AutopilotConfig.Default, new(1, 1, "1.0 2.0"))
            .VoterTarget.Max;
    }

    // The commit of an admission begins a round of removals at once.
    [Fact]
    public void A_dead_server_that_outlasts_an_admission_is_detected()
    {
        SetServer(0, new ServerSpec(Votes: true));
        SetServer(1, new ServerSpec(IsHealthy: false));
        Configure(Members([0], 1));
        Show(1);
        SetServer(2, new ServerSpec(IsReplica: true));
        Raise(Forge.Issued(EventAction.AddServer, 2) with { Kind = ServerEventKind.Membership });
        Configuration pending = Members([0], 1, 2);
        LogEntry entry = new(
            _leader.Log.LastIndex.Next, new(1), EntryKind.Configuration, WireCodec.Configurations.Encode(pending));
        Observe(_leader.Say(configuration: pending, append: [entry]));
        Observe(_leader.Say(commit: _leader.Log.LastIndex.Value));
        Assert.Contains("after an admission", Assert.Throws<ViolationException>(() => Show(1)).Message, StringComparison.Ordinal);
    }

    private void Raise(ServerEvent raised)
    {
        _model.Raised(0, raised);
        _checker.Raised(0, raised);
    }

    private void SetServer(int server, ServerSpec part)
    {
        _specs[server] = part;
        _registry.Observe(new Forge(server).Say(term: 1));
    }

    // Shows the given number of the leader's states to the checker, each computed again.
    private void Show(int states)
    {
        for (int i = 0; i < states; i++)
        {
            _now += Duration.Seconds(1);
            Compute();
            RaftStatus status = _leader.Say().Now;
            ComputedState shown = new(0, _state!, _settings.AsOf(status.Commit)!, status, _leader.Log);
            _checker.Check(shown, _model.Describe(shown));
        }
    }

    private void Compute() => _state = new AutopilotState
    {
        FirstStateTime = _firstStateTime,
        Servers = [.. _specs.Select(static part => part.Value.Of(part.Key))],
    };

    private void Set(AutopilotConfig config) => Observe(_leader.Commit(config, _settings));

    private void Configure(Configuration configuration) => Observe(_leader.Commit(configuration));

    private void Observe(in ServerObservation observation)
    {
        _history.Record(observation);
        _settings.Observe(observation);
        _model.Observe(observation);
        _checker.Observe(observation);
    }

    private sealed record ServerSpec(
        bool Votes = false, bool IsHealthy = true, string Zone = "", string Version = "1.0", bool IsReplica = false,
        int SinceSeconds = 0, bool IsAlive = false)
    {
        public AutopilotServerState Of(int server) => new()
        {
            Server = new AutopilotServer
            {
                Id = new($"id{server}"),
                Version = Version,
                Meta = Tags,
                NodeStatus = IsHealthy || IsAlive ? NodeStatus.Alive : NodeStatus.Failed,
            },
            State = (Votes, server) switch { (_, 0) => RaftState.Leader, (true, _) => RaftState.Voter, _ => RaftState.NonVoter },
            Health = new(IsHealthy, new(Duration.Seconds(SinceSeconds).Nanos)),
        };

        private ReadOnlyDictionary<string, string> Tags
        {
            get
            {
                SortedDictionary<string, string> tags = new(StringComparer.Ordinal);
                if (Zone.Length > 0)
                {
                    tags[ServerTraits.ZoneTag] = Zone;
                }

                if (IsReplica)
                {
                    tags[ServerTraits.NonVoterTag] = "1";
                }

                return new(tags);
            }
        }
    }
}
