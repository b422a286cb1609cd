using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the warnings about the table of idempotency keys.</summary>
[Deterministic]
public sealed class KeyTableMonitorTests
{
    [Fact]
    public void The_leader_warns_before_and_when_the_table_is_full_and_repeats_that_rarely()
    {
        ListeningLogger logger = new();
        KeyTableMonitor monitor = new(logger, "s1", static term => term.Value == 2);

        Assert.Empty(Check(minute: 0, count: 100, term: 1));
        Assert.Empty(Check(minute: 0, count: 79));
        Assert.Contains("is nearly full, with 80 of 100", Check(minute: 0, count: 80), StringComparison.Ordinal);
        Assert.Empty(Check(minute: 1, count: 99));
        Assert.Contains("is full, with 100 of 100", Check(minute: 2, count: 100), StringComparison.Ordinal);
        Assert.Empty(Check(minute: 6, count: 99));
        Assert.Empty(Check(minute: 6, count: 100));
        Assert.Contains("is full", Check(minute: 7, count: 100), StringComparison.Ordinal);

        string Check(int minute, int count, ulong term = 2)
        {
            int before = logger.Lines.Count;
            AppliedEntry entry = new()
            {
                Term = new(term), ClusterTime = TimeSpan.FromMinutes(minute), Key = new(1, Duration.Zero, KeysMax: 100, 0),
            };
            monitor.Check(entry, count);
            return string.Concat(logger.Lines.Skip(before));
        }
    }
}
