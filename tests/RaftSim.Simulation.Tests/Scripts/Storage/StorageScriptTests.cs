using RaftSim.Storage;
using Xunit.Sdk;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Runs the scripts for logs, snapshot files and data directories, and tests their checks.</summary>
public sealed class StorageScriptTests
{
    // A server and the tool refuse each broken rule by its file and offset, and accept each valid directory.
    [Theory]
    [Seeds]
    public void Directories_are_forged(ulong seed) => Forgeries.Run(new(seed));

    // No batch is lost, or waits although it fits.
    [Theory]
    [Seeds]
    public void A_log_is_written_to_a_disk_that_is_often_full(ulong seed) =>
        new RandomLogScript(seed, copiesOnWrite: false).Run();

    // The same holds where every write needs space.
    [Theory]
    [Seeds]
    public void A_log_is_written_to_a_copy_on_write_disk(ulong seed) => new RandomLogScript(seed, copiesOnWrite: true).Run();

    // Space is preallocated, and the log does not keep in memory what it has written or read.
    [Theory]
    [Seeds]
    public void A_log_has_large_segments(ulong seed) => new LargeLogScript(seed).Run();

    [Theory]
    [Seeds]
    public void Snapshots_are_interrupted_at_each_step(ulong seed) => InterruptedSnapshots.Run(new(seed));

    // The copy is the same, a cut-off one is refused, and each source and sink is disposed once.
    [Theory]
    [Seeds]
    public void A_state_is_copied_outside_of_a_server(ulong seed) => new StateStreams(new(seed)).Run();

    // The server stops with the cause, and starts when that is gone.
    [Theory]
    [Seeds]
    public void A_server_starts_with_an_unusable_snapshot(ulong seed) =>
        new UnusableStateScript(new(seed), null).SpoilSnapshot();

    // The same holds for a state on disk.
    [Theory]
    [Seeds]
    public void A_server_starts_with_an_unusable_state_on_disk(ulong seed) =>
        new UnusableStateScript(new(seed), Duration.Zero).SpoilState();

    [Fact]
    public void A_wrong_verdict_on_a_directory_is_detected()
    {
        ForgedDirectory directory = new(new Prng(1));
        LogDamage corruption = directory.Batch("does not know", (byte)128);
        ForgeryAssertions verdicts = new(directory);
        verdicts.RequireRefusal(corruption, isAtStart: true);
        Assert.Throws<TrueException>(() => verdicts.RequireRefusal(corruption with { Offset = 0 }, isAtStart: true));
        Assert.Throws<TrueException>(() => verdicts.RequireRefusal(corruption with { Rule = "too long" }, isAtStart: true));
        Assert.Throws<TrueException>(verdicts.RequireAcceptance);
    }

    [Fact]
    public void A_busy_loop_is_detected()
    {
        SteppedDisk disk = new(new Prng(1));
        disk.Completed = _ => disk.Submit(new(0, DiskOpKind.List));
        disk.Submit(new(0, DiskOpKind.List));
        Assert.Throws<TrueException>(disk.Settle);
    }

    [Fact]
    public void A_footprint_counts_each_array_once()
    {
        byte[] shared = new byte[100];
        List<ReadOnlyMemory<byte>> held = [shared.AsMemory(0, 1), shared.AsMemory(1, 1), new byte[5]];
        Assert.Equal(105, Footprint.Of(held));
    }
}
