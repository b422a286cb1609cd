using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>Tests the part of a batch in which a custom engine stores its own state.</summary>
public sealed class EngineStateTests
{
    private readonly Prng _prng = new(1);
    private readonly SimDisk _disk;
    private WriteAheadLog _log = null!;
    private ulong _wake;
    private ulong _durable;

    public EngineStateTests() => _disk = new(_prng, new(), (wake, _) => _wake = wake);

    [Fact]
    public void An_engine_starts_over_with_a_lower_term_and_its_latest_state_wins()
    {
        Open();
        Write(new(1, new ClusterId(7, 8), new HardState(new(2), default), null, Entry(1)));
        Write(new(2, null, default(HardState), null, default) { RestartAt = default(LogPosition), EngineState = [1] });
        Write(new(3, null, null, null, default) { EngineState = [2, 3] });

        RecoveredState state = Open();

        Assert.Equal((new ClusterId(7, 8), default, LogIndex.Zero), (state.Cluster, state.HardState, state.LastIndex));
        Assert.Equal([2, 3], state.EngineState!);
    }

    [Fact]
    public void The_term_does_not_decrease_otherwise()
    {
        Open();
        Write(new(1, null, new HardState(new(2), default), null, default));
        LogBatch lower = new(2, null, default(HardState), null, default);

        Assert.Throws<InvariantException>(() => _log.Append(lower with { EngineState = [1] }));
        Assert.Throws<InvariantException>(() => _log.Append(lower with { RestartAt = default(LogPosition) }));
    }

    [Fact]
    public void Entries_are_read_back_from_a_log_that_has_started_over()
    {
        Open();
        Write(new(1, null, null, null, Entry(1, bytes: 1)));
        Write(new(2, null, null, null, Entry(1, bytes: 2)) { RestartAt = default(LogPosition), EngineState = [1, 2, 3] });
        for (int start = 0; start < 2; start++)
        {
            _log.ReadPage(new(1), new(1));
            Run();
            Assert.Equal(2, Assert.Single(_log.TakePage()!).Payload.Length);
            Open();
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
        for (int point = 0; !isDone; point++)
        {
            _disk.Wipe();
            Open();
            Write(Numbered(1));
            for (byte number = 2; number <= 6; number++)
            {
                _log.Append(Numbered(number));
            }

            _log.Flush();
            for (int operation = 0; operation < point && Step(); operation++)
            {
                _log.Release(new(_durable));
            }

            isDone = _disk.InFlight == 0;
            for (int start = 0; start < 2; start++)
            {
                _disk.CrashImmediately(_prng, crash);
                RecoveredState state = Open();
                Assert.InRange(state.LastIndex.Value, _durable, 6UL);
                Assert.Equal([(byte)state.LastIndex.Value], state.EngineState!);
                _log.Release(state.LastIndex);
                Run();
            }
        }

        Assert.Equal([LogFormat.NameOf(3)], _disk.Files);

        static LogBatch Numbered(byte number) => new(number, null, null, null, Entry(number)) { EngineState = [number] };
    }

    private static ReadOnlyMemory<LogEntry>[] Entry(ulong index, int bytes = 1_200) =>
        [new LogEntry[] { new(new(index), new(1), EntryKind.Command, new byte[bytes]) }];

    private RecoveredState Open()
    {
        _log = new(_disk, LogRig.Options with { SegmentBytes = 4_096 });
        _log.Open();
        Run();
        return _log.Recovered;
    }

    private void Write(in LogBatch batch)
    {
        _log.Append(batch);
        _log.Flush();
        Run();
    }

    private void Run()
    {
        while (Step())
        {
        }
    }

    private bool Step()
    {
        if (!_disk.TryComplete(_wake, out DiskCompletion completion))
        {
            return false;
        }

        _log.Complete(completion);
        while (_log.TryTakeEvent(out WriteAheadLogEvent logEvent))
        {
            Assert.True(logEvent.Kind != WriteAheadLogEventKind.Failed, logEvent.Text);
            if (logEvent.Kind == WriteAheadLogEventKind.Durable)
            {
                _durable = logEvent.Sequence;
            }
        }

        return true;
    }
}
