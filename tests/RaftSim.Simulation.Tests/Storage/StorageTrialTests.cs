using RaftSim.Conformance;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Stores;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>Tests the trials of storage, and their judges.</summary>
public sealed class StorageTrialTests
{
    public static TheoryData<int> EveryTrial => [.. Enumerable.Range(0, StorageTrials.All.Length)];

    // Goal: the product keeps its promises in every trial.
    [Theory]
    [MemberData(nameof(EveryTrial))]
    public void Storage_keeps_its_promises(int trial)
    {
        for (int seed = 1; seed <= Repeats.Of(5, 300); seed++)
        {
            StorageTrials.All[trial].Run(new Prng((ulong)seed));
        }
    }

    // Goal: a trial that fails ends the world that has run it, and is named.
    [Fact]
    public void A_follower_that_does_not_catch_up_fails_the_world()
    {
        Trial trial = new("a follower is cut off", static random =>
        {
            ProbedCluster cluster = new(random, 3);
            cluster.World.Isolate(2);
            cluster.Write(1);
            cluster.RequireCaughtUp(ProbedCluster.Soon);
        });
        StorageTrials trials = new(new SimWorld(seed: 1));
        Violation found = Assert.Throws<SimulationFailedException>(() => trials.Run(trial)).Result!.Violation!;
        Assert.Equal("storage-trials", found.Checker);
        Assert.Contains("a follower is cut off: a server does not catch up", found.Explanation, StringComparison.Ordinal);
    }

    // Goal: a refusal must name the exact place and the rule, and a damaged folder does not pass as a valid one.
    [Fact]
    public void A_wrong_verdict_on_a_folder_is_detected()
    {
        ForgedFolder folder = new(new Prng(1));
        LogDamage damage = folder.Batch("does not know", (byte)32);
        FolderVerdicts verdicts = new(folder);
        verdicts.RequireRefusal(damage, isAtStart: true);
        Assert.Throws<ViolationException>(() => verdicts.RequireRefusal(damage with { Offset = 0 }, isAtStart: true));
        Assert.Throws<ViolationException>(() => verdicts.RequireRefusal(damage with { Rule = "too long" }, isAtStart: true));
        Assert.Throws<ViolationException>(verdicts.RequireAcceptance);
    }

    // Goal: a disk that is used in a busy loop is detected.
    [Fact]
    public void A_busy_loop_is_detected()
    {
        BenchDisk disk = new(new Prng(1));
        disk.Completed = _ => disk.Submit(new(0, DiskOpKind.List));
        disk.Submit(new(0, DiskOpKind.List));
        Assert.Throws<ViolationException>(disk.Settle);
    }

    // Goal: an array counts once and with its whole length, even if only slices of it are held.
    [Fact]
    public void A_footprint_counts_each_array_once()
    {
        byte[] shared = new byte[100];
        List<ReadOnlyMemory<byte>> held = [shared.AsMemory(0, 1), shared.AsMemory(1, 1), new byte[5]];
        Assert.Equal(105, Footprint.Of(held));
    }
}
