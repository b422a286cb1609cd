using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the stop rule with transports that make trial connections, whose outcomes the tests choose.</summary>
public sealed partial class StopRuleTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_failure_in_one_direction_refuses_the_stop_whichever_server_is_asked(bool isReversed)
    {
        TrialWorld cluster = new(voters: 3);
        int[] order = cluster.LeaderFirst;
        (int from, int to) = isReversed ? (order[2], order[1]) : (order[1], order[2]);
        Assert.True(Check(cluster.World, from, order[0]).IsSafe);

        cluster.Failing.Add((from, to));

        string reason = "1 of 3 voters would be available, and the quorum is 2; "
            + $"s{from}.global cannot open a new connection to s{to}.global: rejected; {TrialResult.Remedy}";
        AssertEach(order, asked => Assert.Equal(StopVerdict.NotYet(reason), Check(cluster.World, asked, order[0])));
        Assert.True(Check(cluster.World, order[0], from).IsSafe);
        StopCheck hook = Prepare(cluster.World, from, order[0]) with { IsHook = true };
        Assert.Equal(
            new(StopVerdictKind.Warning, reason),
            cluster.World.Ask<AgentReply>(from, new GetAgentRequest { StopCheck = hook }).StopVerdict);
    }

    // Every set of failed pairs among the four voters that remain is a case.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Five_voters_may_lose_one_exactly_if_three_have_no_failed_pair(bool leaderStays)
    {
        TrialWorld cluster = new(voters: 5);
        int[] order = cluster.LeaderFirst;
        int[] remaining = leaderStays ? order[..4] : order[1..];
        (int One, int Other)[] pairs = [.. from one in remaining from other in remaining where one < other select (one, other)];

        AssertEach(Enumerable.Range(0, 1 << pairs.Length), set =>
        {
            cluster.Failing.Clear();
            cluster.Failing.AddRange(pairs.Where((_, i) => (set >> i & 1) == 1));
            bool hasQuorum = Array.Exists(remaining, spare =>
                spare != order[0] && cluster.Failing.TrueForAll(pair => pair.From == spare || pair.To == spare));

            Assert.Equal(hasQuorum, Check(cluster.World, order[set % 5], order.Except(remaining).Single()).IsSafe);
        });
    }

    [Fact]
    public void A_server_that_makes_no_trials_needs_none_but_a_failed_trial_to_it_counts()
    {
        TrialWorld cluster = new(voters: 3, withoutTrials: [0, 1]);
        cluster.Failing.AddRange([(0, 1), (1, 0), (0, 2)]);
        AssertEach([0, 1, 2], stopping => Assert.True(Check(cluster.World, 2, stopping).IsSafe));

        cluster.Failing.Add((2, 0));

        Assert.Equal(StopVerdictKind.NotYet, Check(cluster.World, 2, 1).Kind);
    }

    [Theory]
    [InlineData(3, "the quorum is 2$")]
    [InlineData(60, @"; s\d.global has not completed a new connection to s\d.global in time; repeat the check$")]
    public void The_check_waits_for_a_slow_trial_and_does_not_pass_without_it(int seconds, string reason)
    {
        TrialWorld cluster = new(voters: 3) { Latency = Duration.Seconds(seconds) };

        StopVerdict verdict = Check(cluster.World, 0, 0);

        Assert.Matches(reason, verdict.Reason);
        Assert.Equal(seconds == 3, verdict.IsSafe);
    }

    [Fact]
    public void A_failed_trial_explains_why_a_voter_does_not_respond()
    {
        TrialWorld cluster = new(voters: 3);
        int[] order = cluster.LeaderFirst;
        cluster.World.CutLink(order[1], order[2]);
        cluster.Failing.Add((order[1], order[2]));

        Assert.Contains(
            $"s{order[2]}.global does not respond; s{order[1]}.global cannot open a new connection to s{order[2]}.global",
            Check(cluster.World, order[1], order[0]).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void No_trial_goes_to_a_server_that_is_down()
    {
        TrialWorld cluster = new(voters: 3);
        int[] order = cluster.LeaderFirst;
        cluster.World.Kill(order[2]);
        cluster.Failing.AddRange([(order[0], order[2]), (order[1], order[2])]);

        Assert.EndsWith("does not respond", Check(cluster.World, order[0], order[1]).Reason, StringComparison.Ordinal);
        Assert.True(Check(cluster.World, order[0], order[2]).IsSafe);
        Assert.Empty(cluster.NotesAt(order[0]));
    }

    [Fact]
    public void A_server_that_is_about_to_be_promoted_needs_trials_too()
    {
        TrialWorld cluster = new(voters: 3, newcomers: 1);
        int[] order = cluster.LeaderFirst;
        Assert.True(Check(cluster.World, order[0], order[1]).IsSafe);

        cluster.Failing.Add((3, order[2]));

        Assert.Matches(
            "^autopilot is about to promote s3.global; then 2 of 4 .*; s3.global cannot open a new connection",
            Check(cluster.World, order[0], order[1]).Reason);
    }

    [Fact]
    public void A_read_replica_needs_trials_as_soon_as_it_has_restarted_without_that_role()
    {
        TrialWorld cluster = new(voters: 3, newcomers: 1, readReplica: 3);
        (SimWorld world, int[] order) = (cluster.World, cluster.LeaderFirst);
        cluster.Failing.Add((3, order[2]));
        Assert.True(Check(world, order[0], order[1]).IsSafe);
        world.RunFor(Duration.Seconds(5));
        Assert.Empty(cluster.NotesAt(order[0]));

        AutopilotState? before = world.Node(order[0]).AutopilotState;
        world.Await(() => !ReferenceEquals(before, world.Node(order[0]).AutopilotState), "a health check");
        world.Kill(3);
        world.At(3).Options = world.At(3).Options with { Meta = TrialWorld.TagsOf(isReadReplica: false) };
        world.Restart(3);

        Assert.Matches(
            "^autopilot is about to promote s3.global; then 2 of 4 .*; s3.global cannot open a new connection",
            Check(world, order[0], order[1]).Reason);
    }

    [Fact]
    public void Every_trial_and_its_repetitions_check_the_identity_unless_the_peer_makes_no_trials()
    {
        TrialWorld cluster = new(voters: 3, withoutTrials: [0]);
        cluster.Misrouted.AddRange([(1, 0), (2, 0), (1, 2)]);
        Assert.True(Check(cluster.World, 1, 2).IsSafe);

        AssertEach([0, 1, 2], asked => Assert.Contains(
            "s1.global cannot open a new connection to s2.global", Check(cluster.World, asked, 0).Reason,
            StringComparison.Ordinal));
        cluster.World.RunFor(Duration.Seconds(60));
        Assert.Single(cluster.NotesAt(1));
    }

    // That happens if the peer has not yet responded to the server that asks for the trial.
    [Fact]
    public void A_trial_that_has_passed_without_the_identity_is_repeated_with_it()
    {
        TrialWorld cluster = new(voters: 3);
        (SimWorld world, int[] order) = (cluster.World, cluster.LeaderFirst);
        cluster.Misrouted.Add((order[0], order[2]));
        world.CutLink(order[1], order[2]);
        world.Parts.Clients.After(Duration.Milliseconds(400), world.Heal);

        StopVerdict verdict = Check(world, order[1], order[1]);

        Assert.Contains((order[0], order[2]), cluster.PassedMisrouted);
        Assert.Contains(
            $"s{order[0]}.global cannot open a new connection to s{order[2]}.global", verdict.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void The_note_on_a_failure_lasts_until_the_repair_and_reading_it_starts_no_trial(int position)
    {
        TrialWorld cluster = new(voters: 3);
        int[] order = cluster.LeaderFirst;
        cluster.Failing.Add((order[position], order[2]));
        Assert.Equal((0, 0), (cluster.NotesAt(order[2]).Count, cluster.Started));

        Assert.False(Check(cluster.World, order[2], order[1 - position]).IsSafe);
        cluster.World.RunFor(Duration.Seconds(60));
        AssertEach(order, asked => Assert.StartsWith(
            $"s{order[position]} cannot open a new connection to s{order[2]}: rejected (tried ",
            Assert.Single(cluster.NotesAt(asked)), StringComparison.Ordinal));

        cluster.Failing.Clear();
        cluster.World.RunFor(Duration.Seconds(5));
        int started = cluster.Started;
        cluster.World.RunFor(Duration.Seconds(60));

        Assert.Equal((0, started), (cluster.NotesAt(order[2]).Count, cluster.Started));
    }

    [Fact]
    public void The_note_does_not_return_with_a_pruned_server()
    {
        TrialWorld cluster = new(voters: 3);
        int[] order = cluster.LeaderFirst;
        cluster.Failing.Add((order[0], order[2]));
        Assert.False(Check(cluster.World, order[0], order[1]).IsSafe);
        cluster.World.Kill(order[2]);
        cluster.World.RunFor(Duration.Seconds(60));
        Assert.Equal(2, cluster.World.At(order[0]).Status.Configuration.Members.Count);

        cluster.Failing.Clear();
        cluster.World.Restart(order[2]);
        cluster.World.RunFor(Duration.Seconds(60));

        Assert.Equal(3, cluster.World.At(order[0]).Status.Configuration.VoterCount);
        Assert.Empty(cluster.NotesAt(order[0]));
    }

    private sealed class TrialWorld
    {
        public TrialWorld(int voters, int newcomers = 0, int[]? withoutTrials = null, int? readReplica = null)
        {
            World = new(1, voters + newcomers, new SimOptions
            {
                Newcomers = newcomers,
                NewcomersJoin = true,
                EncodesMessages = true,
                Configure = (number, options) => options with
                {
                    Meta = TagsOf(number == readReplica),
                    StartTrial = withoutTrials?.Contains(number) == true ? null : (peer, _, disk) => Start(number, peer, disk),
                },
            });
            World.AwaitLeader();
            World.RunFor(Duration.Seconds(13));
            World.Admit();
            World.RunFor(Duration.Seconds(4));
            int leader = World.AwaitLeader();
            LeaderFirst = [.. Enumerable.Range(0, voters).OrderBy(server => server != leader)];
        }

        public SimWorld World { get; }

        public int[] LeaderFirst { get; }

        public List<(int From, int To)> Failing { get; } = [];

        /// <summary>The trials that reach another member, which only the identity shows.</summary>
        public List<(int From, int To)> Misrouted { get; } = [];

        public List<(int From, int To)> PassedMisrouted { get; } = [];

        public Duration Latency { get; init; } = Duration.Milliseconds(5);

        public int Started { get; private set; }

        public static SortedDictionary<string, string> TagsOf(bool isReadReplica) =>
            new(StringComparer.Ordinal) { [ServerTraits.NonVoterTag] = isReadReplica ? "1" : "0" };

        public IReadOnlyList<string> NotesAt(int asked) =>
            World.Ask<AutopilotExplanationReply>(asked, new GetAutopilotExplanationRequest()).Explanation.Notes;

        private void Start(int server, ServerId peer, DiskId? disk)
        {
            Started++;
            bool IsThis((int From, int To) pair) => pair.From == server && World.At(pair.To).Status.Self == peer;
            bool fails = Failing.Exists(IsThis) || (disk is not null && Misrouted.Exists(IsThis));
            PassedMisrouted.AddRange(fails ? [] : Misrouted.Where(IsThis));
            World.Parts.Clients.After(
                Latency, () => World.Parts.Clients.Hosts[server].Post(ServerInput.TrialCompleted(peer, fails ? "rejected" : "")));
        }
    }
}
