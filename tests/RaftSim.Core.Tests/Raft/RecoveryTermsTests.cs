using RaftSim.Raft;
using static RaftSim.Core.Tests.Raft.SingleServer;

namespace RaftSim.Core.Tests.Raft;

/// <summary>Tests the rules of <see cref="RecoveryTerms"/> in the built-in engine.</summary>
public sealed class RecoveryTermsTests
{
    private const ulong Recovered = RecoveryTerms.Gap + 2;

    [Theory]
    [InlineData(2, false)]
    [InlineData(Recovered - 1, true)]
    public void A_stale_term_is_rejected_unless_it_lies_before_a_recovery(ulong stale, bool isAnswered)
    {
        TestServer server = Follower(terms: [Recovered], term: Recovered);

        server.Step(PreVote(2, stale, 9, 1));
        server.Step(Vote(2, stale, 9, 1));
        server.Step(Heartbeat(2, stale));
        server.Step(Append(2, stale, 1, 1));

        Assert.Equal(isAnswered ? 4 : 0, server.TakeSent().Length);
    }

    [Theory]
    [InlineData(2, RaftRole.Follower)]
    [InlineData(Recovered, RaftRole.PreCandidate)]
    public void A_server_with_the_term_of_a_recovery_campaigns_only_with_its_entry(ulong lastTerm, RaftRole expected)
    {
        TestServer server = Follower(terms: [lastTerm], term: Recovered);

        server.Sleep(Duration.Seconds(60));

        Assert.Equal(expected, server.Status.Role);
    }

    // The follower has the terms 1, 2, 2, 3, 3, of which four are committed.
    [Theory]
    [InlineData(3, 2, new[] { Recovered }, true)]
    [InlineData(4, Recovered, new ulong[0], true)]
    [InlineData(2, 2, new ulong[] { 2, 2, Recovered }, true)]
    [InlineData(5, 2, new ulong[0], true)]
    [InlineData(2, 2, new ulong[] { 2 }, false)]
    [InlineData(4, 3, new[] { Recovered }, false)]
    [InlineData(5, Recovered, new ulong[0], false)]
    [InlineData(1, 1, new ulong[] { 2, 2, 3, Recovered }, false)]
    public void Only_a_contradiction_of_committed_entries_shows_that_they_were_replaced(
        ulong previous, ulong previousTerm, ulong[] terms, bool isReplaced)
    {
        AssertEach([false, true], isCompacted =>
        {
            TestServer server = WithCommittedEntries(isCompacted);

            server.Step(Append(3, Recovered, previous, previousTerm, commit: 0, terms));
            server.Flush();

            Assert.Equal(isReplaced, ((IConsensus)server.Node).HasReplacedEntries);
            Assert.Equal(isReplaced ? 0 : 1, server.TakeSent().Length);
        });
    }

    [Theory]
    [InlineData(3, true)]
    [InlineData(5, false)]
    public void A_snapshot_of_the_recovered_cluster_is_fetched_only_if_it_is_ahead(ulong index, bool isReplaced)
    {
        TestServer server = WithCommittedEntries(isCompacted: true);

        server.Step(Append(3, Recovered, index, Recovered) with { Kind = RaftMessageKind.Snapshot });
        server.Flush();

        Assert.Equal(isReplaced, ((IConsensus)server.Node).HasReplacedEntries);
        Assert.Equal(isReplaced, server.Offer is null);
        Assert.Empty(server.TakeSent());
    }

    private static TestServer WithCommittedEntries(bool isCompacted)
    {
        TestServer server = Follower(
            terms: [2, 2, 3, 3], term: 3, configure: static options => options with { TrailingEntries = 0 });
        server.Step(Heartbeat(2, 3, commit: 4));
        if (isCompacted)
        {
            server.TakeSnapshot();
        }

        server.TakeSent();
        return server;
    }
}
