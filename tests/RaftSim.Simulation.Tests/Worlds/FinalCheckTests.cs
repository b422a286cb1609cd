using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that the final checks pass correct state machines and stories, and still fail similar wrong ones.</summary>
public sealed class FinalCheckTests
{
    private const string Fatal = "fatal";
    private const string New = "new";

    private static readonly int _seeds = Repeats.Of(quick: 3, full: 100);
    private static readonly Workload _keys = WorkloadOf(Key);
    private static readonly Workload _malformed = WorkloadOf(static _ => Malformed);
    private static readonly SimOptions _options = new() { StateMachine = static () => new Counting(), Workload = _keys };

    private static byte[] Malformed => "{"u8.ToArray();

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    [InlineData(50)]
    public void A_workload_may_have_some_malformed_commands(ulong percent) => AssertAllChecked(
        _options with { Workload = WorkloadOf(random => random.Below(100) < percent ? Malformed : Key(random)) }, Write);

    [Fact]
    public void A_short_workload_may_send_only_its_malformed_commands()
    {
        // Each seed refuses the first 100 commands of its generator, which are more than the story sends.
        HashSet<ulong> refused = [];
        Workload workload = WorkloadOf(random =>
        {
            ulong number = random.Below(ulong.MaxValue);
            return refused.Contains(number) || (refused.Count < 100 && refused.Add(number)) ? Malformed : Key(random);
        });

        SimCampaign campaign = Run(_options with { Workload = workload }, world =>
        {
            refused.Clear();
            Write(world);
        });

        Assert.Equal((ulong)_seeds, campaign.Unchecked["replicas, because no command was applied"]);
    }

    [Fact]
    public void A_flood_of_malformed_commands_may_come_between_valid_ones() => AssertCompared(_options, static world =>
    {
        Write(world);
        Write(world.WithWorkload(_malformed));
        Write(world.WithWorkload(_keys));
    });

    [Fact]
    public void A_custom_client_may_have_a_placeholder_for_the_commands() =>
        AssertCompared(_options with { Workload = _malformed with { Caller = static () => new SendsKeys() } }, Write);

    [Fact]
    public void A_story_with_only_invalid_commands_fails_until_it_proposes_a_valid_one()
    {
        SimOptions options = _options with { Workload = _malformed };

        AssertEachSeedFails("refuses 1000 commands in a row .*propose one valid command", options, Write);
        AssertCompared(options, static world =>
        {
            world.Propose(world.AwaitLeader(), Json("a"));
            Write(world);
        });
    }

    [Fact]
    public void Commands_may_wait_for_the_last_upgrade() => AssertNoWriteIsAcknowledged(
        new()
        {
            StateMachine = static () => new Versioned(0), UpgradedStateMachine = static () => new Versioned(1),
            Workload = WorkloadOf(static _ => Json(New)),
        },
        static world =>
        {
            world.UpgradeStateMachine(0);
            world.UpgradeStateMachine(1);
            Write(world);
        });

    [Fact]
    public void A_story_without_a_quorum_may_have_malformed_commands() => AssertNoWriteIsAcknowledged(
        _options with { Workload = WorkloadOf(static random => random.Below(2) == 0 ? Malformed : Key(random)) },
        static world =>
        {
            int leader = world.AwaitLeader();
            world.Kill(world.Next(leader));
            world.Kill(world.Next(world.Next(leader)));
            world.StartWorkload();
            world.RunFor(Duration.Seconds(2));
        });

    [Fact]
    public void A_failed_command_that_the_story_has_not_sent_is_not_applied()
    {
        bool isOver = false;
        Workload workload = WorkloadOf(random => isOver ? Json(Fatal) : Key(random));

        AssertAllChecked(new() { StateMachine = static () => new Versioned(0), Workload = workload }, world =>
        {
            isOver = false;
            Write(world);
            isOver = true;
        });
    }

    [Fact]
    public void A_command_whose_version_is_never_reached_is_not_applied() => AssertAllChecked(
        new()
        {
            StateMachine = static () => new Versioned(0),
            Workload = WorkloadOf(static random => random.Below(4) == 0 ? Json(New) : Key(random)),
        },
        Write);

    [Fact]
    public void A_workload_is_not_listed_as_refused_if_its_generator_has_valid_commands()
    {
        bool isOver = false;
        SimOptions options = _options with
        {
            UpgradedStateMachine = static () => new Retiring(), Workload = WorkloadOf(_ => Json(isOver ? New : "a")),
        };

        SimCampaign campaign = Run(options, world =>
        {
            isOver = false;
            world.AwaitLeader();
            world.StartWorkload();
            for (int server = 0; server < world.ServerCount; server++)
            {
                world.RunFor(Duration.Seconds(3));
                world.UpgradeStateMachine(server);
            }

            world.RunFor(Duration.Seconds(3));
            Assert.Contains(world.Requests, static sent => sent.Reply is ErrorReply { Reason: ReasonCode.CommandRefused });
            isOver = true;
        });

        Assert.DoesNotContain(campaign.Unchecked.Keys, static listed => listed.StartsWith("writes", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Entries_have_unique_ids_and_indexes_after_a_restore(bool usesIndex, bool callsRun)
    {
        SimOptions options = new() { StateMachine = () => new Journal(usesIndex), Workload = _keys };
        SimWorld other = new(seed: 1_000, options: options);
        for (int i = 0; i < 5; i++)
        {
            Write(other);
        }

        SavedPartReply archive = other.Ask<SavedPartReply>(other.AwaitLeader(), new SaveSnapshotRequest(Stale: false));

        AssertCompared(options, world =>
        {
            Restore(world, archive);
            if (callsRun)
            {
                Assert.Null(world.WithFaults(FaultPlan.None).Run(Duration.Seconds(1)).Violation);
            }
            else
            {
                Write(world);
            }
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_service_test_has_unique_ids_and_indexes_after_a_restore(bool usesIndex) =>
        AssertServicePasses(() => new Journal(usesIndex), FaultPlan.Of(FaultKind.Restore));

    [Fact]
    public void A_query_may_return_a_dictionary_in_a_story() =>
        AssertAllChecked(_options with { StateMachine = static () => new Shelf() }, Write);

    [Fact]
    public void A_query_may_return_a_dictionary_in_a_service_test() =>
        AssertServicePasses(static () => new Shelf(), FaultPlan.None);

    [Fact]
    public void The_results_of_commands_are_compared_as_bytes() => AssertEachSeedFails(
        "same-answers.*command",
        _options with { StateMachine = static () => new Shelf { RepliesWithState = true } },
        static world =>
        {
            Write(world);
            Write(world);
        });

    [Fact]
    public void A_load_that_reverses_a_queue_fails()
    {
        AssertAllChecked(_options with { StateMachine = static () => new Line(isReversed: false) }, Write);
        AssertEachSeedFails(
            "same-answers.*query", _options with { StateMachine = static () => new Line(isReversed: true) }, Write);
    }

    [Theory]
    [InlineData("""[{"a":1,"b":{"c":2,"d":3}}]""", """[{"b":{"d":3,"c":2},"a":1}]""", true)]
    [InlineData("""{"a":1,"b":2}""", """{"a":2,"b":1}""", false)]
    [InlineData("""{"a":[1,2]}""", """{"a":[2,1]}""", false)]
    [InlineData("{a,b}", "{b,a}", false)]
    public void Query_results_may_differ_only_in_the_order_of_members(string one, string other, bool areSame)
    {
        Assert.Equal(areSame, ResultDeterminism.Same(ResultOf(one), ResultOf(other)));

        static QueryResult ResultOf(string text) => new(Encoding.UTF8.GetBytes(text), Error: "");
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 0)]
    [InlineData(2, 0)]
    [InlineData(3, 1)]
    public void Only_what_no_seed_has_checked_is_a_warning(int uncheckedSeeds, int expected)
    {
        List<string> warnings = [];
        StoryRunner runner = new(Story, servers: 3, _options) { Warn = warnings.Add };

        runner.Run(seeds: 3, firstSeed: 1);

        Assert.Equal(
            Enumerable.Repeat("no seed of the story has checked replicas, because no command was applied", expected), warnings);

        // The second seed has another reason than the others.
        void Story(SimWorld world)
        {
            if (world.Seed > (ulong)uncheckedSeeds)
            {
                Write(world);
            }
            else if (world.Seed == 2)
            {
                world.CloseStateMachines();
            }
        }
    }

    private static byte[] Json(string text) => Encoding.UTF8.GetBytes($"\"{text}\"");

    private static byte[] Key(Prng random) => Json($"k{random.Below(8)}");

    private static Workload WorkloadOf(Func<Prng, byte[]> command) =>
        Workload.Of(command, static _ => Json("all")) with { Gap = Duration.Milliseconds(25), ReadsPerMille = 200 };

    private static void Write(SimWorld world)
    {
        world.WaitForHealth(static health => health.FailureTolerance == 1);
        world.StartWorkload();
        world.RunFor(Duration.Seconds(1));
        world.StopWorkload();
        world.RunFor(Duration.Seconds(1));
    }

    private static void Restore(SimWorld world, SavedPartReply archive)
    {
        world.WaitForHealth(static health => health.FailureTolerance == 1);
        LogIndex name = Step(new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(archive.StateMachine));
        Step(new(RestoreVerb.Write, name), archive.Content);
        Step(new(RestoreVerb.Verify, name, 1), default);
        Step(new(RestoreVerb.Commit, name, 1), default);

        LogIndex Step(RestoreStep step, ReadOnlyMemory<byte> part) =>
            world.Ask<CommandReply>(world.AwaitLeader(), new RestoreSnapshotRequest(step, part)).Index;
    }

    private static SimCampaign Run(SimOptions options, Action<SimWorld> story) =>
        SimWorld.RunSeeds(story, options: options, seeds: _seeds);

    private static void AssertAllChecked(SimOptions options, Action<SimWorld> story) =>
        Assert.Empty(Run(options, story).Unchecked);

    private static void AssertCompared(SimOptions options, Action<SimWorld> story) =>
        Assert.Equal((ulong)_seeds, Run(options, story).Judged[ResultDeterminism.Name]);

    private static void AssertNoWriteIsAcknowledged(SimOptions options, Action<SimWorld> story) =>
        Assert.Equal((ulong)_seeds, Run(options, story).Unchecked["writes, because no write of the workload was acknowledged"]);

    private static void AssertServicePasses(Func<Shelf> machine, FaultPlan faults)
    {
        ServiceTest<Shelf> test = new(machine, _keys with { Gap = Duration.Milliseconds(100) })
        {
            Faults = faults, Duration = Duration.Seconds(10),
        };

        // Only some restores shift the indexes.
        Assert.NotEqual(0UL, test.Run(Repeats.Of(quick: 6, full: 100)).Judged[ResultDeterminism.Name]);
    }

    private static void AssertEachSeedFails(string pattern, SimOptions options, Action<SimWorld> story) =>
        AssertEach(Enumerable.Range(1, _seeds), seed =>
        {
            string message = Assert.Throws<SimulationFailedException>(
                () => SimWorld.RunSeeds(story, options: options, seeds: 1, firstSeed: (ulong)seed)).Message;
            File.Delete(message.Split("timeline: ")[^1]);
            Assert.Matches(pattern, message);
        });

    // Its query does not depend on the order of the dictionary.
    private class Counting : Shelf
    {
        protected override Dictionary<string, int> Query(string query) => new() { ["count"] = State.Count };
    }

    // It throws if an id comes twice, or if an index does not grow.
    private sealed class Journal(bool usesIndex) : Counting
    {
        protected override Dictionary<string, int> Apply(string command, in AppliedEntry entry)
        {
            if (usesIndex)
            {
                Assert.True((int)entry.Index.Value > State.GetValueOrDefault("index"), "the index has not grown");
                State["index"] = (int)entry.Index.Value;
            }

            State.Add(usesIndex ? $"{entry.Index}" : $"{entry.Command.Incarnation} {entry.Command.Sequence}", 1);
            return [];
        }
    }

    private sealed class Versioned(int version) : Counting
    {
        public override int CodeVersion => version;

        protected override int RequiredVersion(string command) => command is New ? 1 : 0;

        protected override Dictionary<string, int> Apply(string command, in AppliedEntry entry) =>
            command is Fatal || RequiredVersion(command) > version
                ? throw new InvalidOperationException($"cannot apply {command}")
                : base.Apply(command, entry);
    }

    private sealed class Retiring : Counting
    {
        public override int CodeVersion => 1;

        protected override void ValidateCommand(string command) => ArgumentOutOfRangeException.ThrowIfNotEqual(command, New);
    }

    private sealed class Line(bool isReversed)
        : TypedStateMachine<List<string>, string, int, string, List<string>>(ShelfJson.Default, [])
    {
        protected override int Apply(string command, in AppliedEntry entry)
        {
            State.Add(command);
            return State.Count;
        }

        protected override List<string> Query(string query) => State;

        protected override void Load(ReadOnlyMemory<byte> state)
        {
            base.Load(state);
            if (isReversed)
            {
                State.Reverse();
            }
        }
    }

    private sealed class SendsKeys : ISimCaller
    {
        public void Act(SimWorld world, int server, Prng random) => world.Propose(server, Key(random));
    }
}
