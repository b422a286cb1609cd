using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>Tests the part of a batch in which a custom engine stores its own state.</summary>
public sealed class EngineStateTests
{
    private LogRig _rig = Opened(seed: 1);

    [Fact]
    public void An_engine_starts_over_with_a_lower_term_and_its_latest_state_wins()
    {
        Write(new(1, new ClusterId(7, 8), new HardState(new(2), default), null, Entry(1)));
        Write(new(2, null, default(HardState), null, default) { RestartAt = default(LogPosition), EngineState = [1] });
        Write(new(3, null, null, null, default) { EngineState = [2, 3] });

        _rig.Open();

        RecoveredState state = _rig.Log.Recovered;
        Assert.Equal((new ClusterId(7, 8), default, LogIndex.Zero), (state.Cluster, state.HardState, state.LastIndex));
        Assert.Equal([2, 3], state.EngineState!);
    }

    [Fact]
    public void The_term_does_not_decrease_otherwise()
    {
        Write(new(1, null, new HardState(new(2), default), null, default));
        LogBatch lower = new(2, null, default(HardState), null, default);

        Assert.Throws<InvariantException>(() => _rig.Log.Append(lower with { EngineState = [1] }));
        Assert.Throws<InvariantException>(() => _rig.Log.Append(lower with { RestartAt = default(LogPosition) }));
    }

    [Fact]
    public void Entries_are_read_back_from_a_log_that_has_started_over()
    {
        Write(new(1, null, null, null, Entry(1, bytes: 1)));
        Write(new(2, null, null, null, Entry(1, bytes: 2)) { RestartAt = default(LogPosition), EngineState = [1, 2, 3] });
        for (int start = 0; start < 2; start++)
        {
            _rig.Log.ReadPage(new(1), new(1));
            _rig.Settle();
            Assert.Equal(2, Assert.Single(_rig.Log.TakePage()!).Payload.Length);
            _rig.Open();
        }
    }

    // A new segment has no batch at first, so the previous one must stay although a snapshot covers all its entries.
    [Theory]
    [InlineData(SimDiskCrash.LoseAll)]
    [InlineData(SimDiskCrash.KeepAll)]
    [InlineData(SimDiskCrash.Each)]
    [InlineData(SimDiskCrash.Tear)]
    public void The_state_survives_a_release_and_a_crash_at_any_operation(SimDiskCrash crash)
    {
        bool isDone = false;
        for (ulong point = 0; !isDone; point++)
        {
            _rig = Opened(seed: point);
            Write(Numbered(1));
            for (byte number = 2; number <= 6; number++)
            {
                _rig.Queue(Numbered(number));
            }

            _rig.Log.Flush();
            for (ulong operation = 0; operation < point && !_rig.Disk.IsIdle; operation++)
            {
                _rig.Disk.Step();
                _rig.Release(_rig.Model.Durable.End);
            }

            isDone = _rig.Disk.IsIdle;
            for (int start = 0; start < 2; start++)
            {
                _rig.Disk.Crash(crash);
                _rig.Open();
                RecoveredState state = _rig.Log.Recovered;
                Assert.Equal([(byte)state.LastIndex.Value], state.EngineState!);
                _rig.Release(state.LastIndex);
                _rig.Settle();
            }
        }

        Assert.Equal([LogFormat.NameOf(3)], _rig.Disk.Content.Files);

        static LogBatch Numbered(byte number) => new(number, null, null, null, Entry(number)) { EngineState = [number] };
    }

    private static ReadOnlyMemory<LogEntry>[] Entry(ulong index, int bytes = 1_200) =>
        [new LogEntry[] { new(new(index), new(1), EntryKind.Command, new byte[bytes]) }];

    private static LogRig Opened(ulong seed)
    {
        LogRig rig = new(seed, LogRig.DefaultOptions with { SegmentBytes = 4 << 10 });
        rig.Open();
        return rig;
    }

    private void Write(LogBatch batch)
    {
        _rig.Queue(batch);
        _rig.Settle();
    }
}
