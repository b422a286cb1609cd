using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the clock that leaves out a server's own stalls. Times are in milliseconds.</summary>
public sealed class ListeningClockTests
{
    private readonly ListeningClock _clock = new();

    [Theory]
    [InlineData(0, 1_050, 1_050)]
    [InlineData(0, 1_500, 1_050)]
    [InlineData(1_500, 1_600, 0)]
    [InlineData(1_500, 2_100, 100)]
    [InlineData(0, 9_000, 7_100)]
    [InlineData(4_000, 9_000, 5_000)]
    public void Only_delays_beyond_the_tolerance_are_left_out(int since, int now, int expected)
    {
        _clock.RecordDelay(At(1_000), At(2_000));
        _clock.RecordDelay(At(3_000), At(4_000));
        _clock.RecordDelay(At(5_000), At(5_050));

        Assert.Equal(Duration.Milliseconds(expected), _clock.Elapsed(At(since), At(now)));
    }

    [Fact]
    public void Overlapping_delays_are_left_out_once()
    {
        _clock.RecordDelay(At(200), At(300));
        _clock.RecordDelay(At(400), At(500));
        _clock.RecordDelay(At(100), At(600));
        _clock.RecordDelay(At(500), At(1_000));

        Assert.Equal(Duration.Milliseconds(150), _clock.Elapsed(At(0), At(1_000)));
    }

    [Fact]
    public void Only_the_latest_stalls_are_kept()
    {
        for (int second = 0; second < 1_000; second++)
        {
            _clock.RecordDelay(At(second * 1_000), At((second + 1) * 1_000));
        }

        Assert.Equal(Duration.Seconds(5), _clock.Elapsed(At(900_000), At(1_000_000)));
        Assert.Equal(Duration.Seconds(100), _clock.Elapsed(At(0), At(100_000)));
    }

    [Fact]
    public void A_stall_postpones_the_timeout_of_a_snapshot_download()
    {
        SnapshotFetch fetch = new(new("s1"), default, Duration.Seconds(1), At(0)) { Listening = _clock };

        _clock.RecordDelay(At(950), At(16_000));

        Assert.Equal(At(25_000), fetch.AbortAt);
    }

    [Fact]
    public void A_stall_does_not_count_against_the_disk()
    {
        WatchedDisk disk = new(new HungDisk(), _clock, Duration.Seconds(1));
        disk.Submit(default);
        disk.PollStall(At(0));

        _clock.RecordDelay(At(950), At(16_000));

        Assert.Equal(Duration.Seconds(2), disk.PollStall(At(17_000)));
    }

    private static MonoTime At(int milliseconds) => new(Duration.Milliseconds(milliseconds).Nanos);

    private sealed class HungDisk : IDisk
    {
        public void Submit(in DiskOp op)
        {
        }
    }
}
