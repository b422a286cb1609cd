using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft;

/// <summary>
/// Which entries are on disk, which are being written, and which messages depend on them. Dissertation figure 3.1 and
/// §10.2.1.
/// </summary>
public sealed class DurabilityTrackerTests
{
    [Fact]
    public void A_completion_covers_all_earlier_batches_and_never_goes_back()
    {
        var durability = new DurabilityTracker(new LogIndex(3));
        for (ulong last = 4; last <= 6; last++)
        {
            Assert.Equal(last - 3, durability.Issue(new LogIndex(last)));
        }

        Assert.True(durability.Complete(2));
        Assert.Equal(5UL, durability.DurableIndex.Value);
        Assert.False(durability.Complete(1));
        Assert.False(durability.Complete(2));
        Assert.Equal((5UL, 2UL), (durability.DurableIndex.Value, durability.Durable));
        Assert.Throws<InvariantException>(() => durability.Complete(4));
    }

    // The completion of a batch whose entries were replaced does not count for the new entries. etcd issue 1690.
    [Fact]
    public void A_completion_of_overwritten_entries_is_ignored()
    {
        var durability = new DurabilityTracker(new LogIndex(1));
        durability.Issue(new LogIndex(5));
        durability.Truncated(new LogIndex(3));
        Assert.Equal(3UL, durability.TruncateFrom?.Value);
        durability.Issue(new LogIndex(5));
        Assert.Null(durability.TruncateFrom);

        durability.Complete(1);
        Assert.Equal(2UL, durability.DurableIndex.Value);
        durability.Complete(2);
        Assert.Equal(5UL, durability.DurableIndex.Value);
    }

    [Fact]
    public void Unwritten_entries_are_dropped_without_a_truncation()
    {
        var durability = new DurabilityTracker(new LogIndex(3));
        durability.Truncated(new LogIndex(4));
        Assert.Null(durability.TruncateFrom);

        durability.Truncated(new LogIndex(3));
        durability.Truncated(new LogIndex(2));
        Assert.Equal(
            (2UL, 2UL, 1UL),
            (durability.TruncateFrom?.Value, durability.FirstUnwritten.Value, durability.DurableIndex.Value));
    }

    [Fact]
    public void Messages_wait_for_the_batch_that_they_depend_on()
    {
        var durability = new DurabilityTracker(new LogIndex(3));
        Assert.Equal((0UL, 0UL), (durability.HardStateBarrier, durability.EntriesBarrier(new LogIndex(3))));

        durability.HardStateChanged();
        Assert.Equal(
            (1UL, 1UL, 1UL),
            (durability.HardStateBarrier, durability.EntriesBarrier(new LogIndex(3)),
                durability.EntriesBarrier(new LogIndex(4))));
        Assert.False(durability.HardStateIsDurable);

        durability.Issue(new LogIndex(4));
        durability.Issue(new LogIndex(5));
        Assert.Equal(
            (1UL, 2UL, 3UL),
            (durability.HardStateBarrier, durability.EntriesBarrier(new LogIndex(4)),
                durability.EntriesBarrier(new LogIndex(6))));
        durability.HardStateChanged();
        Assert.Equal((3UL, 3UL), (durability.HardStateBarrier, durability.EntriesBarrier(new LogIndex(4))));

        durability.Issue(new LogIndex(5));
        durability.Complete(3);
        Assert.True(durability.HardStateIsDurable);
        Assert.False(durability.HasWork(new LogIndex(5)));
        Assert.True(durability.HasWork(new LogIndex(6)));
    }

    [Fact]
    public void Any_number_of_batches_may_be_in_progress()
    {
        var durability = new DurabilityTracker(LogIndex.Zero);
        for (ulong i = 1; i <= 100; i++)
        {
            durability.Issue(new LogIndex(i));
            if (i % 3 == 0)
            {
                durability.Complete(i / 2);
                Assert.Equal(i / 2, durability.DurableIndex.Value);
            }
        }
    }
}
