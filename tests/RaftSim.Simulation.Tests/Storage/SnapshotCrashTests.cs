using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>
/// Tests a log and its snapshots on a disk that loses data that was not synced. After a crash at any moment, a complete
/// snapshot and the log after it contain everything that was reported durable.
/// </summary>
public sealed class SnapshotCrashTests
{
    private static readonly SimDiskCrash[] _crashes =
        [SimDiskCrash.LoseAll, SimDiskCrash.KeepAll, SimDiskCrash.PointInTime, SimDiskCrash.Each, SimDiskCrash.Any];

    public static TheoryData<ulong> OpeningSeeds => Repeats.AreFull ? [4, 5] : [4];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Extended]
    public void Crash_at_every_operation_leaves_a_whole_snapshot_and_its_log(ulong seed)
    {
        int crashAt = 0;
        int shortened = 0;
        int untold = 0;
        for (bool goesOn = true; goesOn; crashAt++)
        {
            foreach (SimDiskCrash crash in _crashes)
            {
                int tries = crash is SimDiskCrash.LoseAll or SimDiskCrash.KeepAll ? 2 : 4;
                for (int unheard = 0; unheard < tries; unheard++)
                {
                    SnapshotLogRig rig = new(seed) { CrashRandom = new Prng(seed).Derive((ulong)unheard) };
                    rig.Hint = $"seed {seed}, crash {crash} behind operation {crashAt} and {unheard % 3} unheard";
                    goesOn = rig.Live(rig.Life(), crashAt);
                    for (int i = 0; i < unheard % 3; i++)
                    {
                        rig.CarryOutUnreported();
                    }

                    rig.Crash(crash);
                    LiveOn(rig);
                    shortened += rig.Model.Shortened;
                    untold += rig.Model.Unreported;
                }
            }
        }

        Assert.True(crashAt > 100, $"a life of {crashAt} operations shows little");
        Assert.True(shortened > 500, $"{shortened} logs without their beginning show little");
        Assert.True(untold > 10, $"{untold} snapshots whole but not told show little");
    }

    // The same holds if the server crashes again while it opens, cleans up and continues to use a crashed directory.
    [Theory]
    [MemberData(nameof(OpeningSeeds))]
    [Extended]
    public void Crash_at_every_operation_of_an_opening_leaves_a_whole_snapshot_and_its_log(ulong seed)
    {
        int recoveries = 0;
        bool lives = true;
        for (int crashAt = (int)seed; lives; crashAt += 7)
        {
            foreach (SimDiskCrash crash in _crashes)
            {
                int again = 0;
                for (bool goesOn = true; goesOn; again++)
                {
                    SnapshotLogRig rig = new(seed) { CrashRandom = new Prng(seed).Derive((ulong)again) };
                    rig.Hint = $"seed {seed}, crash {crash} behind operation {crashAt}, again behind {again}";
                    lives = rig.Live(rig.Life(), crashAt);
                    rig.Crash(SimDiskCrash.Each);
                    goesOn = rig.Live(Reopening(rig), rig.Delivered + again);
                    rig.Crash(crash);
                    LiveOn(rig);
                    recoveries++;
                }
            }
        }

        Assert.True(recoveries > 1000, $"{recoveries} recoveries show little");
    }

    [Fact]
    public void Repeated_crashes_leave_a_whole_snapshot_and_its_log()
    {
        int shortened = 0;
        for (ulong seed = 100; seed < 200; seed++)
        {
            SnapshotLogRig rig = new(seed);
            for (int life = 0; life < 8; life++)
            {
                rig.Hint = $"seed {seed}, life {life}";
                rig.Live(life % 2 == 0 ? rig.Life() : Reopening(rig), rig.Delivered + (int)rig.Script.Below(200));
                rig.Crash(SimDiskCrash.Any);
            }

            rig.Hint = $"seed {seed}, at last";
            LogReading reading = rig.Read();
            Assert.True(reading.Damage is null, $"{rig.Hint}: {reading.Damage}");
            rig.Start();
            rig.Run();
            Assert.True(reading.Snapshot?.Snapshot == rig.Model.Finished, $"{rig.Hint}: {reading.Snapshot} was read");
            rig.Crash(SimDiskCrash.Any);
            LiveOn(rig);
            shortened += rig.Model.Shortened;
        }

        Assert.True(shortened > 300, $"{shortened} logs without their beginning show little");
    }

    private static IEnumerable<bool> Reopening(SnapshotLogRig rig)
    {
        rig.Start();
        while (!rig.IsOpened)
        {
            yield return true;
        }

        foreach (bool moment in rig.GoOn())
        {
            yield return moment;
        }
    }

    // Starts the server after a crash and lets it continue. Everything that is durable by then must survive a power
    // failure that loses all other data.
    private static void LiveOn(SnapshotLogRig rig)
    {
        rig.Start();
        rig.Run();
        Assert.True(rig.IsOpened, $"{rig.Hint}: not opened");
        rig.Live(rig.GoOn());
        AssertOneSnapshot(rig);
        ulong sequence = rig.Model.Last.Sequence;
        StoredSnapshot? finished = rig.Model.Finished;

        rig.Crash(SimDiskCrash.LoseAll);
        rig.Start();
        rig.Run();
        Assert.True(rig.IsOpened, $"{rig.Hint}: not opened the second time");
        Assert.True(sequence == rig.Model.Last.Sequence, $"{rig.Hint}: batch {sequence} is lost");
        Assert.True(finished == rig.Model.Finished, $"{rig.Hint}: {finished} is lost");
        AssertOneSnapshot(rig);
    }

    private static void AssertOneSnapshot(SnapshotLogRig rig)
    {
        string[] files = [.. rig.Snapshots];
        Assert.True(
            files.Length == (rig.Model.Finished is null ? 0 : 1), $"{rig.Hint}: {string.Join(' ', files)} are there");
    }
}
