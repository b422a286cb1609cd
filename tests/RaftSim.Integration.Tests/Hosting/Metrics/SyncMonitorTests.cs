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

    private static int WarningsAfter(IEnumerable<int> syncs)
    {
        FakeTimeProvider time = new();
        int warnings = 0;
        SyncMonitor monitor = new(time, TimeSpan.FromSeconds(1), static (_, _) => { }, _ => warnings++);
        foreach (int milliseconds in syncs)
        {
            using SyncMonitor.Measurement sync = monitor.Measure();
            time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        }

        return warnings;
    }
}
