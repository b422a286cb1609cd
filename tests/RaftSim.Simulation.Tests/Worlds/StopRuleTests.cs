using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that neither an operator who follows the stop rule nor autopilot loses the quorum.</summary>
public sealed partial class StopRuleTests
{
    [Theory]
    [InlineData("crash", "does not respond")]
    [InlineData("full disk", "has a full disk")]
    [InlineData("no free space", "has a full disk")]
    [InlineData("hung disk", "has a disk that does not complete a sync")]
    [InlineData("hung state machine", "has not applied the committed entries")]
    [InlineData("stopping", "is stopping")]
    [InlineData("no entries", "has not caught up")]
    [InlineData("no leader", "does not hear from the leader")]
    public void A_voter_that_cannot_help_to_commit_does_not_count(string fault, string reason)
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int leader = world.AwaitLeader();
        int asked = world.Next(leader);
        int faulty = world.Next(asked);
        Assert.Equal(
            new(StopVerdictKind.Safe, "2 of 3 voters would be available, and the quorum is 2"), Check(world, asked, leader));
        switch (fault)
        {
            case "crash":
                world.Kill(faulty);
                break;
            case "full disk":
                AlterStats(world, faulty, static reply => reply with { IsDiskFull = true });
                break;
            case "no free space":
                AlterStats(world, faulty, static reply => reply with { FreeBytes = 0 });
                break;
            case "hung disk":
                world.RunFor(Duration.Seconds(1));
                HangDisk(world, faulty);
                break;
            case "hung state machine":
                HangStateMachine(world, faulty);
                break;
            case "stopping":
                world.Parts.Clients.Hosts[faulty].Post(ServerInput.StopAnnounced());
                break;
            case "no entries":
                world.StallBulk(leader, faulty, isStalled: true);
                world.Commit(leader, "x");
                break;
            default:
                world.CutLink(leader, faulty);
                world.RunFor(Duration.Seconds(2));
                break;
        }

        Assert.Equal(
            StopVerdict.NotYet($"1 of 3 voters would be available, and the quorum is 2; s{faulty}.global {reason}"),
            Check(world, asked, leader));
        Assert.True(Check(world, asked, faulty).IsSafe);
    }

    [Fact]
    public void A_voter_whose_disk_is_too_slow_for_an_election_does_not_count()
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int leader = world.AwaitLeader();
        int asked = world.Next(leader);
        Duration timeout = world.At(leader).Options.ElectionTimeout;

        AlterReport(world, world.Next(asked), report => report with { Sync = new(Duration.Zero, timeout) });

        AssertEach([leader, asked], stopping => Assert.Matches(
            "^1 of 3 voters .* too slow for an election$", Check(world, asked, stopping).Reason));
    }

    [Fact]
    public void A_voter_whose_certificate_has_expired_does_not_count()
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int asked = world.Next(world.AwaitLeader());
        int expired = world.Next(asked);

        AlterReport(world, expired, static report => report with { CertificateProblem = "its certificate has expired" });

        Assert.Equal(StopVerdictKind.NotYet, Check(world, asked, asked).Kind);
        Assert.True(Check(world, asked, expired).IsSafe);
    }

    [Fact]
    public void A_voter_that_crashes_during_the_check_does_not_count()
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int leader = world.AwaitLeader();
        int asked = world.Next(leader);
        Duration timeout = world.At(leader).Options.ElectionTimeout;
        StopCheck check = Prepare(world, asked, asked);

        // The leader delays the verdict until the last response of the other voter is older than an election timeout.
        Duration ready = world.Now + (timeout * 3 / 2);
        AlterStats(world, leader, reply => reply with { IsDiskFull = world.Now < ready });
        world.Parts.Clients.After(timeout / 4, () => world.Kill(world.Next(asked)));

        Assert.EndsWith("does not respond", Check(world, asked, check).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void No_voter_may_stop_while_the_members_or_the_leader_change()
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int asked = world.Next(world.AwaitLeader());
        StopCheck check = Prepare(world, asked, asked);
        AutopilotState ofFormerLeader = check.Health! with { Leader = world.Status(world.Next(asked)).Self };

        Assert.Equal(
            StopVerdict.Reconfiguring,
            Check(world, asked, check with { Raft = check.Raft with { Index = check.Raft.Commit.Next } }));
        Assert.Equal(
            StopVerdict.NotYet("the leader has not checked the servers' health yet"),
            Check(world, asked, check with { Health = ofFormerLeader }));
    }

    [Fact]
    public void A_quorum_of_followers_does_not_replace_a_leader_that_cannot_commit()
    {
        SimWorld world = World(1, voters: 5, newcomers: 0);
        int leader = world.AwaitLeader();
        int asked = world.Next(leader);

        AlterStats(world, leader, static reply => reply with { IsDiskFull = true });

        Assert.Equal(StopVerdict.NotYet($"the leader s{leader}.global has a full disk"), Check(world, asked, asked));
    }

    [Fact]
    public void The_leader_may_not_stop_while_a_voter_that_only_others_reach_could_succeed_it()
    {
        SimWorld world = World(1, voters: 5, newcomers: 0);
        int leader = world.AwaitLeader();
        int asked = world.Next(leader);

        world.CutLink(asked, world.Next(asked));

        Assert.Equal(
            StopVerdict.NotYet($"s{world.Next(asked)}.global may become the leader, but does not respond"),
            Check(world, asked, leader));
    }

    // The followers may still commit what it sends them.
    [Fact]
    public void A_leader_with_a_stalled_disk_may_not_stop_without_a_quorum_of_others()
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int leader = world.AwaitLeader();
        int asked = world.Next(leader);
        world.CutLink(asked, world.Next(asked));

        AlterStats(world, leader, static reply => reply with { Stats = reply.Stats with { IsDiskStalled = true } });

        Assert.Equal(StopVerdictKind.NotYet, Check(world, asked, leader).Kind);
    }

    [Fact]
    public void A_failed_voter_that_has_just_returned_is_needed_again()
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int leader = world.AwaitLeader();
        int back = world.Next(leader);
        StopCheck check = Prepare(world, leader, back);
        IEnumerable<AutopilotServerState> outdated = check.Health!.Servers.Select(one => one.Server.Id == check.Stopping[0]
            ? one with { Server = one.Server with { NodeStatus = NodeStatus.Failed } }
            : one);

        world.Kill(world.Next(back));

        Assert.Equal(
            StopVerdictKind.NotYet,
            Check(world, leader, check with { Health = check.Health with { Servers = [.. outdated] } }).Kind);
    }

    [Fact]
    public void Followers_need_each_other_only_if_the_leader_stops()
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int leader = world.AwaitLeader();
        int follower = world.Next(leader);
        Assert.True(Check(world, leader, leader).IsSafe);

        world.Block(follower, world.Next(follower));

        Assert.Matches(@"^1 of 3 voters .*; s\d.global cannot reach s\d.global$", Check(world, leader, leader).Reason);
        Assert.True(Check(world, leader, follower).IsSafe);
    }

    [Fact]
    public void The_leader_may_not_stop_while_a_voter_that_cannot_apply_could_succeed_it()
    {
        SimWorld world = World(1, voters: 5, newcomers: 0);
        int leader = world.AwaitLeader();
        int hung = world.Next(leader);
        HangStateMachine(world, hung);

        Assert.Equal(
            StopVerdict.NotYet($"s{hung}.global may become the leader, but has not applied the committed entries"),
            Check(world, leader, leader));
        Assert.True(Check(world, leader, leader, hung).IsSafe);
    }

    [Fact]
    public void Every_first_check_of_a_fault_free_cluster_under_load_is_safe()
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        for (int client = 0; client < 300; client++)
        {
            world.At(client % 3).ApplyMean = Duration.Milliseconds(500);
            Write(client % 3);
        }

        AssertEach(Enumerable.Range(0, 9), pair => Assert.Equal(StopVerdictKind.Safe, Check(world, pair / 3, pair % 3).Kind));

        void Write(int server) => world.Parts.Calls.CallAsClient(
            server, new ProposeRequest("x"u8.ToArray()),
            _ => world.Parts.Clients.After(Duration.Milliseconds(1), () => Write(server)));
    }

    [Fact]
    public void Servers_that_report_no_availability_block_a_stop()
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int reporting = world.Next(world.AwaitLeader());
        world.Network.Rewrite = (from, sent) => from != reporting && sent.Message.Body is StatsReply reply
            ? sent with { Message = ServerMessage.Of(new StatsReply(reply.Round, reply.Stats)) }
            : sent;

        Assert.NotEqual(StopVerdictKind.Safe, Check(world, reporting, reporting).Kind);
    }

    [Fact]
    public void The_repair_of_one_of_two_hung_disks_makes_nothing_worse()
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int leader = world.AwaitLeader();
        int hung = world.Next(leader);
        HangDisk(world, hung);
        HangDisk(world, world.Next(hung));

        // No client writes, so only a probe can find these disks.
        world.RunFor(Duration.Seconds(16));

        Assert.Equal(2, world.Node(leader).AutopilotState!.Servers.Count(static server => !server.Health.Healthy));
        Assert.Equal(StopVerdictKind.NoWorse, Check(world, hung, hung).Kind);
        Assert.Equal(StopVerdictKind.NotYet, Check(world, hung, leader).Kind);
    }

    [Fact]
    public void A_pruned_server_is_safe_to_stop_while_a_follower_replays_and_the_others_wait_for_its_return()
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int leader = world.AwaitLeader();
        int pruned = world.Next(leader);
        world.Kill(pruned);
        world.Await(() => world.Status(leader).Configuration.VoterCount == 2, "the pruning");
        HangStateMachine(world, world.Next(pruned));

        Assert.Equal(StopVerdictKind.Safe, Check(world, leader, pruned).Kind);
        Assert.Equal(StopVerdictKind.NotYet, Check(world, leader, leader).Kind);
    }

    [Theory]
    [InlineData(1, 0, true)]
    [InlineData(2, 0, true)]
    [InlineData(2, 1, false)]
    public void Waiting_cannot_help_one_or_two_voters_without_a_newcomer(int voters, int newcomers, bool areTooFew)
    {
        SimWorld world = World(1, voters, newcomers);
        world.RunFor(Duration.Seconds(2));

        Assert.Equal(areTooFew ? StopVerdictKind.TooFewServers : StopVerdictKind.NotYet, Check(world, 0, 0).Kind);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void Waiting_helps_at_every_step_of_an_upgrade_migration(int voters, bool hasZones)
    {
        SimWorld world = World(1, voters, newcomers: voters, hasZones);
        world.RunFor(Duration.Seconds(2));

        AssertNotYetUntilSafe(world, asked: voters, [.. Enumerable.Range(0, voters)]);
    }

    [Fact]
    public void Waiting_helps_until_a_dead_voter_is_pruned()
    {
        SimWorld world = World(1, voters: 4, newcomers: 0);
        int leader = world.AwaitLeader();
        int dead = world.Next(leader);
        world.Kill(dead);
        world.Await(() => world.Node(leader).AutopilotState is { Healthy: false }, "the failure");

        AssertNotYetUntilSafe(world, leader, [dead, world.Next(dead)]);
    }

    // The followers cannot reach each other, so only the leader can tell each of the other's reservation.
    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    [InlineData(500)]
    public void At_most_one_of_two_concurrent_reservations_succeeds(int offsetMilliseconds)
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int one = world.Next(world.AwaitLeader());
        int other = world.Next(one);
        world.CutLink(one, other);
        StopCheck[] checks = [Prepare(world, one, other), Prepare(world, other, one)];

        SimRequest first = world.Request(one, new GetAgentRequest { StopCheck = checks[0] with { Reserves = true } });
        world.RunFor(Duration.Milliseconds(offsetMilliseconds));
        SimRequest second = world.Request(other, new GetAgentRequest { StopCheck = checks[1] with { Reserves = true } });
        world.Await(() => first.Reply is not null && second.Reply is not null, "both verdicts");

        // A check that fails releases its reservation at once. That of the other expires.
        bool[] areSafe = [.. new[] { first, second }.Select(static request => ((AgentReply)request.Reply!).StopVerdict!.IsSafe)];
        Assert.Contains(false, areSafe);
        Assert.Equal([!areSafe[1], !areSafe[0]], [Check(world, one, other).IsSafe, Check(world, other, one).IsSafe]);
        world.RunFor(StopReservations.Lifetime);
        Assert.True(Check(world, one, other).IsSafe && Check(world, other, one).IsSafe);
    }

    [Fact]
    public void Hung_state_machines_do_not_block_each_others_repair()
    {
        SimWorld world = World(1, voters: 3, newcomers: 0);
        int leader = world.AwaitLeader();
        int follower = world.Next(leader);
        HangStateMachine(world, follower);
        HangStateMachine(world, world.Next(follower));
        Assert.Equal(StopVerdictKind.Safe, Check(world, leader, follower).Kind);
        Assert.Equal(StopVerdictKind.NotYet, Check(world, leader, leader).Kind);

        HangStateMachine(world, leader);

        Assert.Equal(StopVerdictKind.NoWorse, Check(world, leader, follower).Kind);
        Assert.Equal(StopVerdictKind.NoWorse, Check(world, leader, leader).Kind);
    }

    [Fact]
    public void A_pending_promotion_counts_against_the_quorum()
    {
        SimWorld world = World(2, voters: 1, newcomers: 1);
        world.RunFor(Duration.Seconds(5));

        Assert.Equal(Suffrage.NonVoter, world.SuffrageOf(1));
        Assert.Equal(
            StopVerdict.NotYet(
                "autopilot is about to promote s1.global; then 1 of 2 voters would be available, and the quorum is 2"),
            Check(world, 0, 1));
    }

    [Fact]
    public void A_voter_that_has_just_restarted_as_a_read_replica_does_not_count()
    {
        SimWorld world = World(2, voters: 3, newcomers: 0);
        int leader = world.AwaitLeader();
        int replica = world.Next(leader);
        AutopilotState? before = world.Node(leader).AutopilotState;
        world.Await(() => !ReferenceEquals(before, world.Node(leader).AutopilotState), "a health check");
        world.Kill(replica);
        world.At(replica).Options = world.At(replica).Options with
        {
            Meta = new SortedDictionary<string, string>(StringComparer.Ordinal) { [ServerTraits.NonVoterTag] = "1" },
        };
        world.Restart(replica);

        Assert.StartsWith(
            $"autopilot is about to demote s{replica}", Check(world, leader, leader).Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, 1, "will promote")]
    [InlineData(3, 3, "will demote")]
    public void Autopilot_does_not_rely_on_servers_that_have_just_crashed(int voters, int newcomers, string outlook)
    {
        SimWorld world = World(3, voters, newcomers);
        AutopilotExplanation explanation;
        do
        {
            world.RunFor(Duration.Milliseconds(200));
            Assert.True(world.Now < Duration.Seconds(120));
            explanation = world.Ask<AutopilotExplanationReply>(0, new GetAutopilotExplanationRequest()).Explanation;
        }
        while (explanation.NextRound - explanation.Time > Duration.Seconds(2)
            || !explanation.Servers.Any(server => server.Outlook.StartsWith(outlook, StringComparison.Ordinal)));

        foreach (int server in Enumerable.Range(voters, newcomers).Take(2))
        {
            world.Kill(server);
        }

        world.RunFor(Duration.Seconds(30));
        world.Commit(0, "x");
    }

    [Fact]
    [Extended]
    public void Stopping_whatever_the_rule_allows_keeps_the_quorum()
    {
        int[] verdicts = [0, 0];
        for (ulong seed = 1; seed <= 30; seed++)
        {
            Prng random = new(seed);
            SimWorld world = World(seed, voters: 3, newcomers: 1 + (int)random.Below(4), hasZones: random.Chance(1, 2));
            List<int> running = [.. Enumerable.Range(0, world.ServerCount)];
            world.RunFor(Duration.Seconds(1 + (long)random.Below(40)));
            for (int step = 0; step < 12; step++)
            {
                int[] stopping = [.. running.OrderBy(_ => random.NextUInt64()).Take(1 + (int)random.Below(2))];
                bool isSafe = Check(world, running[(int)random.Below((ulong)running.Count)], stopping).IsSafe;
                verdicts[isSafe ? 1 : 0]++;
                foreach (int server in isSafe ? stopping : [])
                {
                    world.Kill(server);
                    running.Remove(server);
                }

                world.RunFor(Duration.Milliseconds(50 + (long)random.Below(4_000)));
            }

            world.RunFor(Duration.Seconds(30));
            world.Commit(running[0], "x");
        }

        AssertEach(verdicts, static count => Assert.InRange(count, 30, int.MaxValue));
    }

    // The newcomers have a newer version, and have just been started. A seventh server is a read replica.
    private static SimWorld World(ulong seed, int voters, int newcomers, bool hasZones = false)
    {
        SimWorld world = new(seed, voters + newcomers, new SimOptions
        {
            Newcomers = newcomers,
            NewcomersJoin = true,
            Configure = (number, options) => options with
            {
                Version = number < voters ? "1.0.0" : "2.0.0",
                InitialAutopilot = AutopilotConfig.Default with { EnableRedundancyZones = hasZones },
                Meta = new SortedDictionary<string, string>(StringComparer.Ordinal)
                {
                    [ServerTraits.ZoneTag] = $"z{number % 3}",
                    [ServerTraits.NonVoterTag] = number == 6 ? "1" : "0",
                },
            },
        });
        world.AwaitLeader();
        world.RunFor(Duration.Seconds(13));
        world.Admit();
        return world;
    }

    private static void AssertNotYetUntilSafe(SimWorld world, int asked, int[] servers)
    {
        StopVerdict verdict = Check(world, asked, servers);
        do
        {
            Assert.True(verdict.Kind == StopVerdictKind.NotYet && world.Now < Duration.Seconds(180), $"{world.Now}: {verdict}");
            world.RunFor(Duration.Milliseconds(500));
            verdict = Check(world, asked, servers);
        }
        while (!verdict.IsSafe);
    }

    private static void AlterStats(SimWorld world, int server, Func<StatsReply, StatsReply> change) =>
        world.Network.Rewrite = (from, sent) => from == server && sent.Message.Body is StatsReply reply
            ? sent with { Message = ServerMessage.Of(change(reply)) }
            : sent;

    private static void AlterReport(SimWorld world, int server, Func<AvailabilityReport, AvailabilityReport> change) =>
        AlterStats(world, server, reply => reply.Availability is { } one ? reply with { Availability = change(one) } : reply);

    private static void HangDisk(SimWorld world, int server) => world.StallDisk(server, Duration.Seconds(3_600));

    private static void HangStateMachine(SimWorld world, int server)
    {
        world.At(server).ApplyMean = Duration.Seconds(3_600);
        world.Request(server, new ProposeRequest("x"u8.ToArray()));
        world.RunFor(Duration.Seconds(1));
    }

    private static StopVerdict Check(SimWorld world, int asked, params int[] servers) =>
        Check(world, asked, Prepare(world, asked, servers));

    private static StopVerdict Check(SimWorld world, int asked, StopCheck check) =>
        world.Ask<AgentReply>(asked, new GetAgentRequest { StopCheck = check }).StopVerdict!;

    private static StopCheck Prepare(SimWorld world, int asked, params int[] servers) => new(
        Array.ConvertAll(servers, server => world.At(server).Status.Self),
        world.Ask<RaftConfigurationReply>(asked, new GetRaftConfigurationRequest(false)),
        world.Ask<AutopilotHealthReply>(asked, new GetAutopilotHealthRequest()).State,
        world.Ask<AutopilotConfigReply>(asked, new GetAutopilotConfigRequest(false)).Config);
}
