using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recovery;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests worlds whose state machines keep their state on disk.</summary>
public sealed class StateOnDiskTests
{
    private static readonly Workload _counts =
        Workload.Of(_ => "add"u8.ToArray(), _ => "count"u8.ToArray()) with { Gap = Duration.Milliseconds(200) };

    [Theory]
    [InlineData(0)]
    [InlineData(1_500)]
    public void Servers_keep_their_invariants_under_all_faults(int syncMillis)
    {
        SimulationResult[] results =
        [
            .. FaultSeeds.Take(Repeats.Of(3, 300)).Select(seed => SimWorld
                .Swarm(seed, options => options with { StateMachine = () => new DiskTallyMachine(Millis(syncMillis)) })
                .Run(Duration.Seconds(30)).RequireSuccess()),
        ];

        Assert.Contains(results, static result => result.Judged.GetValueOrDefault("state-on-disk"));
    }

    [Fact]
    public void A_share_of_the_swarm_has_states_on_disk() => Assert.InRange(
        Enumerable.Range(1, 40).Count(static seed => SimWorld.Swarm((ulong)seed).StateMachine(0) is IDiskStateMachine), 3, 15);

    // A crash drops what was not persisted, even if Dispose would store it, and the restart applies only that again.
    [Fact]
    public void A_restart_applies_only_what_was_not_persisted()
    {
        SimWorld world = new(seed: 1, servers: 1, new SimOptions { StateMachine = () => new FileCounter(Storing.AlsoAtDispose) });
        world.AwaitLeader();
        world.Commit(0, "first");
        world.Commit(0, "second");
        world.RunFor(Duration.Seconds(3));
        world.Commit(0, "third");

        world.Crash(0);
        world.Restart(0);
        world.AwaitLeader();
        world.Commit(0, "fourth");

        FileCounter counter = (FileCounter)world.StateMachine(0);
        Assert.Equal((4, 2), (counter.Count, counter.Applied));
        world.CloseStateMachines();
        Assert.False(Directory.Exists(counter.Folder));
    }

    // No crash leaves a state ahead of the server's own log, which is all that the tools for a stopped server can see.
    [Fact]
    public void A_state_waits_for_its_own_log()
    {
        SimWorld world = new(seed: 1, servers: 3, new SimOptions { StateMachine = () => new DiskTallyMachine(Duration.Zero) });
        int leader = world.AwaitLeader();
        int follower = (leader + 1) % 3;
        world.StallDisk(follower, Duration.Seconds(60));
        world.Commit(leader, "in no file of the log");
        world.Commit(leader, "nor is this");
        world.RunFor(Duration.Seconds(3));
        world.Crash(follower);
        world.Isolate(follower);
        LogIndex stored = new OfflineDataDirectory(world.At(follower), SimEngine.Builtin, new(), new(1)).Reading.State.LastIndex;

        world.Restart(follower);
        world.RunFor(Duration.Seconds(3));

        Assert.Equal((LogIndex.Zero, stored), (world.Status(follower).LogStart.Index, world.Status(follower).LastIndex));
    }

    // Release 0.2.0 could leave a state that is ahead of the log. A server starts from it, and keeps the log until a stub
    // replaces it. So the tools can read the directory even if a full disk delays the stub.
    [Fact]
    public void A_log_that_the_state_has_overtaken_waits_for_the_stub()
    {
        SimWorld world = new(seed: 1, servers: 3, new SimOptions
        {
            StateMachine = () => new DiskTallyMachine(Duration.Zero),
            BuiltInCheckers = static made => new BuiltInCheckers(made.Parts).Basic(),
        });
        int leader = world.AwaitLeader(), follower = world.Next(leader);
        world.RunFor(Duration.Seconds(3));
        SimDisk earlier = new(new Prng(1), new SimDiskOptions(), static (_, _) => { });
        earlier.CloneFrom(world.At(follower).Disk, new Prng(1));
        LogIndex applied = world.Commit(leader, "only in the state of one follower");
        world.RunFor(Duration.Seconds(3));
        world.Crash(follower);
        world.At(follower).Disk.Wipe();
        world.At(follower).Disk.CloneFrom(earlier, new Prng(1));
        world.FillDisk(follower, isFull: true);

        world.Restart(follower);
        world.RunFor(Duration.Seconds(3));

        Assert.Equal(applied, world.Status(follower).LogStart.Index);
        Assert.Null(new OfflineDataDirectory(world.At(follower), SimEngine.Builtin, new(), new(1)).Reading.Damage);
        world.FillDisk(follower, isFull: false);
        world.Commit(leader, "written");
        world.Await(() => world.Status(follower).DurableIndex >= world.Committed, "a new entry on the follower's disk");
    }

    // No restore begins while a voter needs a snapshot, because it could get none until the restore has ended.
    [Fact]
    public void A_restore_waits_for_voters_that_need_a_snapshot()
    {
        SimWorld world = new(seed: 1, servers: 3, new SimOptions
        {
            StateMachine = () => new DiskTallyMachine(Duration.Zero),
            Configure = (_, options) => options with { SnapshotEntries = 5, TrailingEntries = 0, ReconciliationEnabled = false },
        });
        int leader = world.AwaitLeader();
        world.RunFor(Duration.Seconds(3));
        world.Crash(world.Next(leader));
        Enumerable.Range(0, 60).ToList().ForEach(_ => world.Commit(leader, "add"));
        world.RunFor(Duration.Seconds(3));

        RestoreSnapshotRequest begin = new(new(RestoreVerb.Begin) { Bytes = 100 }, "TallyMachine"u8.ToArray());
        ErrorReply refusal = world.Ask<ErrorReply>(leader, begin);

        Assert.Contains($"s{world.Next(leader)} may need a snapshot", refusal.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Storing.OneFile)]
    [InlineData(Storing.BesideLockedFile)]
    public void A_correct_store_passes_and_its_directories_are_deleted(Storing storing)
    {
        List<FileCounter> counters = [];
        ServiceTest<FileCounter> test = new(
            () =>
            {
                counters.Add(new FileCounter(storing));
                return counters[^1];
            },
            _counts);

        test.Run(Repeats.Of(2, 200), FaultSeeds.First);

        Assert.DoesNotContain(counters, static counter => Directory.Exists(counter.Folder));
    }

    [Theory]
    [InlineData(Storing.AtEveryCommand, "must be stored in one transaction")]
    [InlineData(Storing.OneCallLate, "although its state was durable")]
    public void A_persistence_bug_is_found(Storing storing, string explanation) => RequireFound(storing, explanation);

    // A crash between the changes of two files is found where the system reports their order.
    [FactOn(Systems.Linux)]
    public void A_checkpoint_in_a_second_file_is_found() => RequireFound(Storing.TwoFiles, "must be stored in one transaction");

    private static void RequireFound(Storing storing, string explanation)
    {
        Violation? found = Enumerable.Range(1, 20).Select(seed => new SimScenario
        {
            Seed = (ulong)seed,
            IsSwarm = true,
            Faults = FaultPlan.Of(FaultKind.CrashAtIo),
            Duration = Duration.Seconds(30),
        }.Run(adjust: options => options with { StateMachine = () => new FileCounter(storing), Workload = _counts }).Violation)
            .FirstOrDefault(static violation => violation is not null);

        Assert.Equal("state-on-disk", found?.Checker);
        Assert.Contains(explanation, found!.Explanation, StringComparison.Ordinal);
    }

    [Fact]
    public void Needless_work_and_lost_sessions_are_violations()
    {
        StatesOnDisk checker = new(new AppliedRestores());
        checker.Opened(0, new(5), default);
        checker.Persisted(0, new(9), new(Sessions: 2, default));

        Assert.Throws<ViolationException>(() => checker.Captured(0, new(9)));
        Assert.Throws<ViolationException>(() => checker.Restored(0, 1, new(5)));
        Assert.Throws<ViolationException>(() => checker.Opened(0, new(9), new(Sessions: 1, default)));
        checker.Opened(0, new(9), new(Sessions: 2, default));
    }

    [Fact]
    public void A_state_moves_from_memory_to_disk() => AssertEach(FaultSeeds.Take(Repeats.Of(2, 200)), static seed => SimWorld
        .Swarm(seed, static options => options with
        {
            StateMachine = static () => new TallyMachine(),
            UpgradedStateMachine = static () => new DiskTallyMachine(Duration.Zero),
        })
        .Run(Duration.Seconds(30)).RequireSuccess());

    // The other features of services keep their invariants with a state on disk, under all faults. In seed 11, a
    // follower needs a snapshot while the leader waits for a skip.
    [Theory]
    [InlineData("wakes and watches", 1)]
    [InlineData("upgrades", 1)]
    [InlineData("failed commands", 11)]
    public void A_feature_works_with_a_state_on_disk(string feature, int firstSeed) => AssertEach(
        FaultSeeds.Take(Repeats.Of(1, 200)),
        seed => SimWorld.Swarm(seed + (ulong)firstSeed - 1, options => DiskServices.Of(feature, options))
            .Runner.RunAndClose(Duration.Seconds(20)).RequireSuccess());

    private static Duration Millis(int count) => Duration.Milliseconds(count);
}
