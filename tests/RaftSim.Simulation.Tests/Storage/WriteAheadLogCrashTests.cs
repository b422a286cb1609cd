using RaftSim.Simulation.Tests.Scripts;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>
/// Tests the log and its snapshots on a disk that loses data that was not synced. After a crash at any moment, everything that
/// was reported durable is recovered: a complete snapshot, and the state after some batch, never a mixture.
/// </summary>
public sealed class WriteAheadLogCrashTests
{
    private static readonly SimDiskCrash[] Crashes =
        [SimDiskCrash.LoseAll, SimDiskCrash.KeepAll, SimDiskCrash.PointInTime, SimDiskCrash.Each, SimDiskCrash.Any];

    [Theory]
    [Seeds(quick: 1, full: 3)]
    public void Crash_at_every_operation_recovers_what_was_durable(ulong seed)
    {
        int operations = CrashAtEveryOperation(seed, takesSnapshots: false, tries: 6).Operations;

        Assert.True(operations > 50, $"a life of {operations} operations shows little");
    }

    [Theory]
    [Seeds(quick: 3, full: 3)]
    [Extended]
    public void Crash_at_every_operation_leaves_a_whole_snapshot_and_its_log(ulong seed)
    {
        (int operations, int shortened, int unreported) = CrashAtEveryOperation(seed, takesSnapshots: true, tries: 4);

        Assert.True(operations > 100, $"a life of {operations} operations shows little");
        Assert.True(shortened > 500, $"{shortened} logs without their beginning show little");
        Assert.True(unreported > 10, $"{unreported} snapshots that are whole but not reported show little");
    }

    // The second crash can tear the write that removes the torn end.
    [Theory]
    [Extended]
    [Seeds(quick: 1, full: 2)]
    public void Crash_at_every_operation_of_a_recovery_recovers_what_was_durable(ulong seed) =>
        CrashTwice(seed, takesSnapshots: false, stride: 1, static server => server.Startup());

    // The server crashes again while it opens, cleans up and continues to use a crashed directory.
    [Theory]
    [Seeds(quick: 1, full: 2)]
    [Extended]
    public void Crash_at_every_operation_of_an_opening_leaves_a_whole_snapshot_and_its_log(ulong seed) =>
        CrashTwice(seed, takesSnapshots: true, stride: 7, static server => server.ShortLife());

    [Fact]
    [Extended]
    public void Repeated_crashes_recover_what_was_durable()
    {
        SimDisk[] disks =
            [.. Enumerable.Range(100, 200).Select(seed => CrashRepeatedly((ulong)seed, takesSnapshots: false).Disk.Content)];

        Assert.True(Count(SimDiskFault.WriteTorn) > 20, "hardly a write was torn");
        Assert.True(Count(SimDiskFault.WriteLost) > 200, "hardly a write was lost");
        Assert.True(Count(SimDiskFault.NameLost) > 200, "hardly a name was lost");

        long Count(SimDiskFault fault) => disks.Sum(disk => (long)disk.Count(fault));
    }

    [Fact]
    public void Repeated_crashes_leave_a_whole_snapshot_and_its_log()
    {
        int shortened =
            Enumerable.Range(100, 100).Sum(seed => CrashRepeatedly((ulong)seed, takesSnapshots: true).Model.Shortened);

        Assert.True(shortened > 300, $"{shortened} logs without their beginning show little");
    }

    [Fact]
    [Extended]
    public void Reading_a_crashed_directory_shows_what_its_server_recovers()
    {
        int torn = 0;
        for (ulong seed = 500; seed < 700; seed++)
        {
            LogRig rig = new(seed);
            StorageWorkload server = new(rig, takesSnapshots: false);
            for (int life = 0; life < 6; life++)
            {
                rig.Hint = $"seed {seed}, life {life}";
                server.Run(server.LongLife(), rig.Script.Within(5, 85));
                rig.Crash(life % 2 == 0 ? SimDiskCrash.Each : SimDiskCrash.Any);
                torn += ReadAndStart(server).Segments.Count(static segment => segment.Rest > 0);
            }
        }

        Assert.True(torn > 15, $"{torn} torn tails show little");
    }

    // Frames that a crash leaves after the torn end of a log never connect to the frames that overwrite them. All
    // frames have the length of a sector here. One write contains several of them, the crash loses some and keeps later
    // ones, and then one more is written.
    [Fact]
    public void Data_after_a_torn_tail_never_reappears()
    {
        // With its surrounding headers, this payload fills a sector.
        const int Bytes = 438;
        const int Batches = 6;
        int shorter = 0;
        for (ulong seed = 2_000; seed < 2_100; seed++)
        {
            LogRig rig = new(seed);
            rig.Open();
            for (int i = 0; i < Batches; i++)
            {
                rig.Append(rig.Model.NextEntry(rig.Script.Filler(Bytes)));
            }

            rig.Disk.Step();
            rig.Disk.Step();
            rig.Crash(SimDiskCrash.Each, unreported: 1);
            rig.Open();
            shorter += rig.Model.Last.Entries.Length < Batches ? 1 : 0;
            rig.Append(rig.Model.NextEntry(rig.Script.Filler(Bytes)));
            rig.Settle();
            rig.AssertNothingIsLost();
        }

        Assert.True(shorter > 20, $"an end was torn in {shorter} of 100 cases");
    }

    // After a failed sync, the log reports nothing as durable. If only the process restarts, the lost pages are
    // still in the cache, and the log makes them durable before it builds on them (fsyncgate).
    [Fact]
    public void Failed_operations_are_final_and_a_restart_trusts_no_lost_page()
    {
        int failures = 0;
        for (ulong seed = 1000; seed < 1400; seed++)
        {
            LogRig rig = new(seed, disk: new() { SyncFailuresPerMillion = 30_000, FailuresPerMillion = 3_000 });
            rig.MayFail = true;
            StorageWorkload server = new(rig, takesSnapshots: false);
            for (int life = 0; life < 8; life++)
            {
                rig.Hint = $"seed {seed}, life {life}";
                server.Run(server.LongLife(), rig.Script.Within(1, 80));
                if (rig.Failure is not null)
                {
                    failures++;
                    Assert.Contains("simulated input/output error", rig.Failure, StringComparison.Ordinal);
                }

                if (rig.Script.Chance(1, 2))
                {
                    rig.Disk.Kill(rig.CrashRandom);
                }
                else
                {
                    rig.Crash(SimDiskCrash.Any);
                }
            }
        }

        Assert.True(failures > 300, $"{failures} failures show little");
    }

    private static (int Operations, int Shortened, int Unreported) CrashAtEveryOperation(
        ulong seed, bool takesSnapshots, int tries)
    {
        int crashAt = 0;
        int shortened = 0;
        int unreported = 0;
        for (bool goesOn = true; goesOn; crashAt++)
        {
            foreach (SimDiskCrash crash in Crashes)
            {
                // These two kinds leave less to chance.
                int attempts = crash is SimDiskCrash.LoseAll or SimDiskCrash.KeepAll ? tries / 2 : tries;
                for (int attempt = 0; attempt < attempts; attempt++)
                {
                    LogRig rig = new(seed) { CrashRandom = new Prng(seed).Derive((ulong)attempt) };
                    rig.Hint = $"seed {seed}, crash {crash} after operation {crashAt}, attempt {attempt}";
                    StorageWorkload server = new(rig, takesSnapshots);
                    goesOn = server.Run(server.LongLife(), crashAt);
                    rig.Crash(crash, unreported: attempt % 3);
                    AssertRecovers(server);
                    shortened += rig.Model.Shortened;
                    unreported += server.Unreported;
                }
            }
        }

        return (crashAt, shortened, unreported);
    }

    private static void CrashTwice(
        ulong seed, bool takesSnapshots, int stride, Func<StorageWorkload, IEnumerable<bool>> secondLife)
    {
        int recoveries = 0;
        bool lives = true;
        for (int crashAt = (int)seed % stride; lives; crashAt += stride)
        {
            foreach (SimDiskCrash crash in Crashes)
            {
                bool goesOn = true;
                for (int again = 0; goesOn; again++)
                {
                    LogRig rig = new(seed) { CrashRandom = new Prng(seed).Derive((ulong)again) };
                    rig.Hint = $"seed {seed}, crash after operation {crashAt}, and {crash} after {again} more";
                    StorageWorkload server = new(rig, takesSnapshots);
                    lives = server.Run(server.LongLife(), crashAt);
                    rig.Crash(SimDiskCrash.Each);
                    goesOn = server.Run(secondLife(server), again);
                    rig.Crash(crash);
                    AssertRecovers(server);
                    recoveries++;
                }
            }
        }

        Assert.True(recoveries > 1000, $"{recoveries} recoveries show little");
    }

    private static LogRig CrashRepeatedly(ulong seed, bool takesSnapshots)
    {
        LogRig rig = new(seed);
        StorageWorkload server = new(rig, takesSnapshots);
        for (int life = 0; life < 8; life++)
        {
            rig.Hint = $"seed {seed}, life {life}";
            bool isShort = takesSnapshots && life % 2 == 1;
            server.Run(isShort ? server.ShortLife() : server.LongLife(), rig.Script.Within(0, takesSnapshots ? 200 : 80));
            rig.Crash(SimDiskCrash.Any);
        }

        rig.Hint = $"seed {seed}, at last";
        ReadAndStart(server);
        rig.Crash(SimDiskCrash.Any);
        AssertRecovers(server);
        return rig;
    }

    // Reading a crashed directory changes nothing, and shows what the server then recovers.
    private static LogReading ReadAndStart(StorageWorkload server)
    {
        LogRig rig = server.Rig;
        LogReading[] readings = [rig.Read(), rig.Read()];
        server.Run(server.Startup());
        AssertEach(readings, reading =>
        {
            Assert.True(reading.Damage is null, $"{rig.Hint}: {reading.Damage}");
            Assert.True(rig.Model.Last.Matches(reading.State), $"{rig.Hint}: the reader does not find {rig.Model.Last}");
            Assert.Equal((rig.Log.Recovered.LogStart, server.Finished), (reading.State.LogStart, reading.Snapshot?.Snapshot));
        });
        return readings[0];
    }

    // Starts the server after a crash and lets it continue. Everything that is durable by then must survive a power failure.
    private static void AssertRecovers(StorageWorkload server)
    {
        LogRig rig = server.Rig;
        server.Run(server.ShortLife());
        AssertOneSnapshot();
        (ulong Batch, StoredSnapshot? Snapshot) before = (rig.Model.Last.Sequence, server.Finished);

        rig.Crash(SimDiskCrash.LoseAll);
        server.Run(server.Startup());

        Assert.True(before == (rig.Model.Last.Sequence, server.Finished), $"{rig.Hint}: of {before}, something is lost");
        AssertOneSnapshot();

        void AssertOneSnapshot()
        {
            FileId[] files =
                [.. rig.Disk.Content.Files.Where(static file => file.Name.StartsWith("snapshot-", StringComparison.Ordinal))];
            Assert.True(files.Length == (server.Finished is null ? 0 : 1), $"{rig.Hint}: {string.Join(' ', files)} are there");
        }
    }
}
