using RaftSim.DotNext;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests which response confirms a read (dissertation §6.4).</summary>
[Deterministic]
public sealed class PendingReadsTests
{
    [Fact]
    public async Task Reads_share_one_request_and_a_read_that_arrives_during_it_needs_the_next_one()
    {
        await using EngineHost host = EngineHost.WithNode();
        (MemberReplicators all, StubMember second, _) = StubMember.Follow(host, term: 1);
        PendingReads reads = new(all);
        reads.Add(1);
        reads.Add(2);
        _ = second.SendAsync();
        reads.Add(3);
        Assert.Empty(reads.TakeConfirmed());

        await second.RespondAsync(term: 1);
        Assert.Equal([1, 2], reads.TakeConfirmed());
        Assert.Empty(reads.TakeConfirmed());

        await Task.WhenAll(second.SendAsync(), second.RespondAsync(term: 1));
        Assert.Equal([3], reads.TakeConfirmed());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_failed_request_or_a_higher_term_confirms_no_read(bool fails)
    {
        await using EngineHost host = EngineHost.WithNode();
        (MemberReplicators all, StubMember second, StubMember third) = StubMember.Follow(host, term: 1);
        PendingReads reads = new(all);
        reads.Add(1);

        await Task.WhenAll(second.SendAsync(), fails ? second.TimeOutAsync() : second.RespondAsync(term: 2));
        Assert.Empty(reads.TakeConfirmed());

        await Task.WhenAll(third.SendAsync(), third.RespondAsync(term: 1));
        Assert.Equal([1], reads.TakeConfirmed());
    }
}
