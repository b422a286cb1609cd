using FsCheck;
using FsCheck.Fluent;
using RaftSim.Runtime;
using RaftSim.Storage;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

public sealed class FaultyDiskTests : IDisposable
{
    private readonly ScratchDirectory _directory = new();

    public void Dispose() => _directory.Delete();

    [Fact]
    public async Task A_power_loss_keeps_synced_bytes_and_keeps_loses_or_tears_the_others()
    {
        const int Bytes = 4_096;
        SortedSet<string> outcomes = new(StringComparer.Ordinal);
        FileId file = new("a");
        for (ulong seed = 0; seed < 40; seed++)
        {
            string directory = Path.Combine(_directory.Path, $"{seed}");
            FaultyDisk faults = new(new(seed), copiesOnWrite: false);
            using (FileDisk first = new(directory, static _ => { }) { Intercept = faults.Intercept })
            {
                first.Submit(new(1, DiskOpKind.Create, file));
                first.Submit(new(2, DiskOpKind.Write, file, Data: Enumerable.Repeat((byte)1, Bytes).ToArray()));
                first.Submit(new(3, DiskOpKind.Sync, file));
                first.Submit(new(4, DiskOpKind.SyncDirectory));
            }

            Task held = faults.HoldSyncsAsync();
            FileDisk disk = new(directory, static _ => { }) { Intercept = faults.Intercept };
            disk.Submit(new(5, DiskOpKind.Write, file, Offset: Bytes, Data: Enumerable.Repeat((byte)2, Bytes).ToArray()));
            disk.Submit(new(6, DiskOpKind.Sync, file));
            disk.Submit(new(7, DiskOpKind.Delete, file));
            await held.DefaultTimeout();
            await faults.LosePowerAsync(directory, Task.Run(disk.Dispose)).DefaultTimeout();

            byte[] survived = await File.ReadAllBytesAsync(Path.Combine(directory, file.Name));
            Assert.Equal(Bytes, survived.AsSpan(0, Bytes).Count((byte)1));
            outcomes.Add(survived.AsSpan().Count((byte)2) switch { 0 => "lost", Bytes => "kept", _ => "torn" });
        }

        Assert.Equal(["kept", "lost", "torn"], outcomes);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(0, false)]
    public void Hung_disks_are_generated_with_the_weight_of_slow_syncs(int weight, bool isGenerated)
    {
        FaultScheduleGenerator generator = new() { Weights = { [FaultStepKind.SlowSync] = weight } };

        FaultSchedule[] schedules = generator.ToGenerator(new() { IsRealTime = true }).Sample(50, new Rnd(1, 7), 10);

        Assert.Equal(isGenerated, schedules.Any(static one => $"{one}".Contains(", 60000)", StringComparison.Ordinal)));
    }
}
