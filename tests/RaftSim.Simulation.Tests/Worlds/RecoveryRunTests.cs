using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recovery;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the recovery of a membership on copies of simulated directories, and its checker.</summary>
public sealed class RecoveryRunTests
{
    [Fact]
    public void A_survivor_becomes_a_cluster_again()
    {
        SimWorld world = Formed();
        long events = world.Events;
        RecoveredIndexes recoveries = new(world.Parts);
        for (ulong key = 1; key <= 8; key++)
        {
            Assert.True(new RecoveryRun(world.Parts, recoveries, new Draw(key)).TryRun(key % 2 == 0 ? [0] : [1, 3]));
        }

        Assert.Equal(events, world.Events);
        Assert.Equal(5, world.Status(0).Configuration.VoterCount);
    }

    [Fact]
    public void A_single_voter_is_recovered_only_at_a_new_address()
    {
        SimWorld world = new(seed: 2, servers: 1);
        world.AwaitLeader();
        RecoveredIndexes recoveries = new(world.Parts);
        bool[] done =
            [.. Enumerable.Range(1, 12).Select(key => new RecoveryRun(world.Parts, recoveries, new((ulong)key)).TryRun([0]))];
        Assert.Contains(true, done);
        Assert.Contains(false, done);
    }

    // Its dropped entries are only in the log, in a snapshot, or in a state on disk.
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_server_with_dropped_entries_stays_out_until_it_is_wiped(bool compacts, bool isOnDisk)
    {
        SimWorld world = new(seed: 1, servers: 3, new SimOptions
        {
            StateMachine = () => isOnDisk ? new DiskTallyMachine(Duration.Zero) : new TallyMachine(),
            Configure = (_, options) => compacts ? options with { SnapshotEntries = 10, TrailingEntries = 2 } : options,
        });
        world.AwaitLeader();
        world.RunFor(Duration.Seconds(1));
        world.Crash(0);
        world.StartWorkload();
        world.RunFor(Duration.Seconds(8));
        using StringWriter trace = new();
        world.Trace = trace;
        RecoveredIndexes recoveries = new(world.Parts);

        for (ulong key = 1; key <= 6; key++)
        {
            Assert.True(new RecoveryRun(world.Parts, recoveries, new Draw(key)).TryRun([0]));
        }

        string[] lines = trace.ToString().Split('\n');
        int returns = lines.Count(static line => line.EndsWith("returns with its old disk", StringComparison.Ordinal));
        int refusals = lines.Count(static line => line.EndsWith("stays out until its disk is wiped", StringComparison.Ordinal));
        Assert.InRange(returns, 1, 6);
        Assert.Equal(returns, refusals);
    }

    [Theory]
    [InlineData("accepts", "is accepted although it keeps a further server")]
    [InlineData("refuses", "is refused: no")]
    [InlineData("keeps all", "the recovery has written")]
    [InlineData("does not vote", "the recovery has gone from term")]
    [InlineData("writes no entry", "reported as done is missing")]
    public void A_wrong_plan_is_reported(string bug, string expected)
    {
        SimWorld world = Formed();
        RecoveryRun run = new(world.Parts, new RecoveredIndexes(world.Parts), new Draw(1)) { Plan = Plan };
        ViolationException violation = Assert.Throws<ViolationException>(() => run.TryRun([0]));
        Assert.Equal("recovery", violation.Checker);
        Assert.Contains(expected, violation.Message, StringComparison.Ordinal);

        PlannedRecovery? Plan(IOfflineLog log, IReadOnlyList<ServerAddress> listed, WallTime now, Prng prng, out string problem)
        {
            MembershipRecovery? plan =
                MembershipRecovery.Plan(log.Reading, bug is "accepts" ? [listed[0]] : listed, now, prng, out _);
            problem = "no";
            return plan is null || bug is "refuses" ? null : new(Spoil(plan, bug), plan.IsMajority);
        }
    }

    [Fact]
    public void Two_recoveries_that_give_out_the_same_indexes_are_reported()
    {
        SimWorld world = Formed();
        RecoveredIndexes recoveries = new(world.Parts);
        WallTime date = recoveries.Date;
        Assert.True(Recover());

        ViolationException violation = Assert.Throws<ViolationException>(() => Recover());
        Assert.Contains("but others have seen", violation.Message, StringComparison.Ordinal);

        bool Recover() => new RecoveryRun(world.Parts, recoveries, new Draw(1))
        {
            Plan = (log, listed, _, prng, out problem) => log.Plan(listed, date, prng, out problem),
        }.TryRun([0]);
    }

    private static LogBatch Spoil(MembershipRecovery plan, string bug)
    {
        Configuration written = bug is "keeps all" ? plan.Before : plan.After;
        LogEntry[] entry =
            [plan.Raise, new(plan.Index, plan.Term, EntryKind.Configuration, Wire.WireCodec.Configurations.Encode(written))];
        ReadOnlyMemory<LogEntry>[] entries = bug is "writes no entry" ? [] : [entry];
        ServerId vote = bug is "does not vote" ? default : plan.Self.Id;
        return new LogBatch(1, null, new HardState(plan.Term, vote), null, entries);
    }

    private static SimWorld Formed()
    {
        SimWorld world = new(seed: 1, servers: 5);
        world.Propose(world.AwaitLeader(), "kept"u8.ToArray());
        world.RunFor(Duration.Seconds(1));
        return world;
    }
}
