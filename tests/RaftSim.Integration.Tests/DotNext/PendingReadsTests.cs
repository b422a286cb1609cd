using RaftSim.DotNext;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests which round of heartbeats confirms a read (dissertation §6.4).</summary>
[Deterministic]
public sealed class PendingReadsTests
{
    private readonly List<TaskCompletionSource<bool>> _rounds = [];
    private readonly PendingReads _reads;

    public PendingReadsTests() => _reads = new(() =>
    {
        _rounds.Add(new());
        return _rounds[^1].Task;
    });

    [Fact]
    public void Reads_share_one_round_and_are_confirmed_once()
    {
        Assert.Empty(_reads.TakeConfirmed());
        _reads.Add(1);
        _reads.Add(2);
        Assert.Empty(_reads.TakeConfirmed());
        Assert.Empty(_reads.TakeConfirmed());

        Assert.Single(_rounds).SetResult(true);

        Assert.Equal([1, 2], _reads.TakeConfirmed());
        Assert.Empty(_reads.TakeConfirmed());
        Assert.Single(_rounds);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_read_that_arrives_during_a_round_needs_the_next_one(bool isCheckedMeanwhile)
    {
        _reads.Add(1);
        Assert.Empty(_reads.TakeConfirmed());
        _reads.Add(2);
        Assert.Empty(isCheckedMeanwhile ? _reads.TakeConfirmed() : []);

        _rounds[0].SetResult(true);
        Assert.Equal([1], _reads.TakeConfirmed());
        Assert.Empty(_reads.TakeConfirmed());

        _rounds[1].SetResult(true);
        Assert.Equal([2], _reads.TakeConfirmed());
    }

    [Fact]
    public void The_reads_of_a_failed_round_are_retried()
    {
        _reads.Add(1);
        Assert.Empty(_reads.TakeConfirmed());
        _reads.Add(2);

        _rounds[0].SetResult(false);
        Assert.Empty(_reads.TakeConfirmed());

        _rounds[1].SetResult(true);
        Assert.Equal([1, 2], _reads.TakeConfirmed());
    }
}
