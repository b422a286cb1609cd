using Microsoft.Extensions.Time.Testing;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests when a disk is reported as slow, with an election timeout of one second.</summary>
[Deterministic]
public sealed class SyncMonitorTests
{
    [Theory]
    [InlineData(300, 6, 0)]
    [InlineData(300, 7, 1)]
    [InlineData(249, 100, 0)]
    [InlineData(2_000, 1, 1)]
    [InlineData(2_000, 30, 1)]
    [InlineData(2_000, 31, 2)]
    public void Slow_syncs_in_a_row_cause_one_warning_a_minute(int milliseconds, int count, int expected) =>
        Assert.Equal(expected, WarningsAfter(Enumerable.Repeat(milliseconds, count)));

    [Fact]
    public void Slow_syncs_between_fast_ones_cause_no_warning() => Assert.Equal(0, WarningsAfter([1_500, 1, 1_500, 1, 1_500]));

    // The disk's thread may resume before or after the loop.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_pause_of_the_process_during_a_sync_causes_no_warning(bool hasLoopResumed)
    {
        StallMonitor stalls = new();
        stalls.ExpectIteration(default);
        if (hasLoopResumed)
        {
            stalls.BeginIteration(MonoTime.Never, new(Duration.Seconds(15).Nanos));
        }

        Assert.Equal(0, WarningsAfter([15_000], stalls));
    }

    private static int WarningsAfter(IEnumerable<int> syncs, StallMonitor? stalls = null)
    {
        FakeTimeProvider time = new();
        int warnings = 0;
        SyncMonitor monitor = new(new(time), stalls ?? new(), TimeSpan.FromSeconds(1), static (_, _) => { }, _ => warnings++);
        foreach (int milliseconds in syncs)
        {
            using SyncMonitor.Measurement sync = monitor.Measure();
            time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        }

        return warnings;
    }
}
