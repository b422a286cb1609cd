namespace RaftSim.Simulation.Tests.Storage;

/// <summary>
/// Tests the log on a disk that loses data that was not synced. After a crash at any moment, everything that was
/// reported durable is recovered, and the recovered state is the state after some batch, never a mixture.
/// </summary>
public sealed class WriteAheadLogCrashTests
{
    private static readonly SimDiskCrash[] Crashes =
        [SimDiskCrash.LoseAll, SimDiskCrash.KeepAll, SimDiskCrash.PointInTime, SimDiskCrash.Each];

    public static TheoryData<ulong> LifeSeeds => Repeats.AreFull ? [1, 2, 3] : [1];

    public static TheoryData<ulong> RecoverySeeds => Repeats.AreFull ? [4, 5] : [4];

    [Theory]
    [MemberData(nameof(LifeSeeds))]
    public void Crash_at_every_operation_recovers_what_was_durable(ulong seed)
    {
        int crashAt = 0;
        for (bool goesOn = true; goesOn; crashAt++)
        {
            foreach (SimDiskCrash crash in Crashes)
            {
                for (int unheard = 0; unheard < 6; unheard++)
                {
                    LogRig rig = new(seed) { CrashRandom = new Prng(seed).Derive((ulong)unheard) };
                    rig.Hint = $"seed {seed}, crash {crash} behind operation {crashAt} and {unheard % 3} unheard";
                    goesOn = Live(rig, 12, crashAt);
                    for (int i = 0; i < unheard % 3; i++)
                    {
                        rig.CarryOutUnreported();
                    }

                    rig.Crash(crash);
                    LiveOn(rig);
                }
            }
        }

        Assert.True(crashAt > 50, $"a life of {crashAt} operations shows little");
    }

    // The same holds for another crash while a crashed log is being recovered, which can tear the write that
    // removes the torn end.
    [Theory]
    [MemberData(nameof(RecoverySeeds))]
    public void Crash_at_every_operation_of_a_recovery_recovers_what_was_durable(ulong seed)
    {
        int recoveries = 0;
        for (int crashAt = 0; crashAt < 60; crashAt++)
        {
            foreach (SimDiskCrash crash in Crashes)
            {
                int again = 0;
                for (bool goesOn = true; goesOn; again++)
                {
                    LogRig rig = new(seed) { CrashRandom = new Prng(seed).Derive((ulong)again) };
                    rig.Hint = $"seed {seed}, crash {crash} behind operation {crashAt}, again behind {again}";
                    Live(rig, 12, crashAt);
                    rig.Crash(SimDiskCrash.Each);
                    rig.Start();
                    goesOn = Steps(rig, again);
                    rig.Crash(crash);
                    LiveOn(rig);
                    recoveries++;
                }
            }
        }

        Assert.True(recoveries > 1000, $"{recoveries} recoveries show little");
    }

    [Fact]
    public void Repeated_crashes_recover_what_was_durable()
    {
        ulong[] faults = new ulong[(int)SimDiskFault.Wipe + 1];
        for (ulong seed = 100; seed < 300; seed++)
        {
            LogRig rig = new(seed);
            for (int life = 0; life < 8; life++)
            {
                rig.Hint = $"seed {seed}, life {life}";
                Live(rig, 10, (int)rig.Script.Below(80) + rig.Delivered);
                Assert.Null(rig.Failure);
                rig.Crash(SimDiskCrash.Any);
            }

            rig.Hint = $"seed {seed}, at last";
            LiveOn(rig);
            for (int fault = 0; fault < faults.Length; fault++)
            {
                faults[fault] += rig.Disk.Count((SimDiskFault)fault);
            }
        }

        Assert.True(faults[(int)SimDiskFault.WriteTorn] > 20, "hardly a write was torn");
        Assert.True(faults[(int)SimDiskFault.WriteLost] > 200, "hardly a write was lost");
        Assert.True(faults[(int)SimDiskFault.NameLost] > 200, "hardly a name was lost");
    }

    // Frames that a crash leaves after the torn end of a log never connect to the frames that overwrite them. All
    // frames have the length of a sector here. One write contains several of them, the crash loses some and keeps later
    // ones, and then one more is written.
    [Fact]
    public void Data_after_a_torn_tail_never_reappears()
    {
        // With its surrounding headers, this payload fills a sector.
        const int Bytes = 438;
        int shorter = 0;
        for (ulong seed = 2_000; seed < 2_100; seed++)
        {
            LogRig rig = new(seed) { Hint = $"seed {seed}" };
            rig.StartAndRun();
            for (int i = 0; i < 6; i++)
            {
                rig.AppendEven(Bytes);
            }

            int appended = rig.Model.Batches;
            Assert.True(Steps(rig, 2));
            rig.CarryOutUnreported();
            rig.Crash(SimDiskCrash.Each);
            rig.StartAndRun();
            shorter += rig.Model.Batches < appended ? 1 : 0;
            rig.AppendEven(Bytes);
            rig.Run();
            rig.Crash(SimDiskCrash.LoseAll);
            rig.StartAndRun();
            rig.Model.IsComplete(rig.Log.Recovered, rig.Hint);
        }

        Assert.True(shorter > 20, $"an end was torn in {shorter} of 100 cases");
    }

    // After a failed sync, the log reports nothing as durable. If only the process restarts, the lost pages are
    // still in the cache, and the log makes them durable before it builds on them (fsyncgate, M07).
    [Fact]
    public void Failed_operations_are_final_and_a_restart_trusts_no_lost_page()
    {
        int failures = 0;
        for (ulong seed = 1000; seed < 1400; seed++)
        {
            LogRig rig = new(seed, new() { SyncFailuresPerMillion = 30_000, FailuresPerMillion = 3_000 });
            for (int life = 0; life < 8; life++)
            {
                rig.Hint = $"seed {seed}, life {life}";
                Live(rig, 10, (int)rig.Script.Below(80) + rig.Delivered);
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

    // The life of a server: opens the log and appends batches at any time, until the given number of operations has
    // been reported. Returns false if the life ends earlier.
    private static bool Live(LogRig rig, int batches, int until)
    {
        if (rig.Delivered == until)
        {
            return true;
        }

        rig.Start();
        while (!rig.IsOpened && rig.Failure is null)
        {
            if (!rig.Step() || rig.Delivered == until)
            {
                return true;
            }
        }

        for (int i = 0; i < batches; i++)
        {
            if (i % 3 == 0)
            {
                rig.Probe();
            }

            rig.Append();
            for (ulong steps = rig.Script.Below(7); steps > 0 && rig.Step(); steps--)
            {
                if (rig.Delivered == until)
                {
                    return true;
                }
            }
        }

        while (rig.Step())
        {
            if (rig.Delivered == until)
            {
                return true;
            }
        }

        return false;
    }

    private static bool Steps(LogRig rig, int steps)
    {
        for (int i = 0; i < steps; i++)
        {
            if (!rig.Step())
            {
                return false;
            }
        }

        return true;
    }

    // Recovers the log after a crash and continues. Everything that is durable by then must survive a power failure
    // that loses all other data.
    private static void LiveOn(LogRig rig)
    {
        rig.StartAndRun();
        Assert.True(rig.IsOpened, $"{rig.Hint}: {rig.Failure}");
        for (int i = 0; i < 3; i++)
        {
            rig.Append();
        }

        rig.Run();
        rig.Crash(SimDiskCrash.LoseAll);
        rig.StartAndRun();
        Assert.True(rig.IsOpened, $"{rig.Hint}, the second time: {rig.Failure}");
        rig.Model.IsComplete(rig.Log.Recovered, rig.Hint);
    }
}
