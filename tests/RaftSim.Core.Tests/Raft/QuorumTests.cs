using FsCheck;
using FsCheck.Fluent;
using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft;

public sealed class QuorumTests
{
    // The value reached by a majority is the largest for which more than half of the values are at least as
    // large. §3.5.
    [Fact]
    public void The_quorum_agrees_with_counting() => Prop.ForAll(
        ArbMap.Default.ArbFor<NonEmptyArray<byte>>(),
        values =>
        {
            LogIndex[] indexes = values.Get.Select(v => new LogIndex(v)).ToArray();
            LogIndex naive = indexes.Where(v => indexes.Count(w => w >= v) * 2 > indexes.Length).Max();
            return Quorum.Reached(indexes.AsSpan()) == naive;
        }).Check(Config.QuickThrowOnFailure.WithQuietOnSuccess(true).WithMaxTest(5000).WithReplay(1, 7));

    // Any two majorities of the same servers overlap, and smaller groups need not. §3.2.
    [Fact]
    public void Majorities_overlap_and_are_as_small_as_can_be()
    {
        for (int voters = 1; voters < 100; voters++)
        {
            Assert.True(2 * Quorum.Of(voters) > voters);
            Assert.True(2 * (Quorum.Of(voters) - 1) <= voters);
        }
    }

    [Fact]
    public void A_quorum_of_zero_voters_is_refused() =>
        Assert.Throws<InvariantException>(() => Quorum.Reached(Span<LogIndex>.Empty));

    // An election is won by a majority of voters, each counted once, in any order. §3.4.
    [Fact]
    public void Votes_agree_with_counting() => Prop.ForAll(
        ArbMap.Default.ArbFor<byte[]>(), ArbMap.Default.ArbFor<byte>(), ArbMap.Default.ArbFor<byte>(),
        (votes, voterCount, nonVoterCount) =>
        {
            int voters = voterCount % 8;
            int all = voters + (nonVoterCount % 4);
            var tally = new VoteTally();
            tally.Begin(new Configuration(Enumerable.Range(1, all)
                .Select(i => TestCluster.Configured(i, i <= voters ? Suffrage.Voter : Suffrage.NonVoter)).ToArray()));
            foreach (byte vote in votes)
            {
                tally.Grant(TestCluster.Id((vote % 12) + 1));
            }

            int granted = votes.Select(v => (v % 12) + 1).Distinct().Count(i => i <= voters);
            return tally.IsWon == (granted * 2 > voters);
        }).Check(Config.QuickThrowOnFailure.WithQuietOnSuccess(true).WithMaxTest(2000).WithReplay(1, 7));

    [Fact]
    public void A_new_election_starts_without_votes()
    {
        var configuration = new Configuration([TestCluster.Configured(1), TestCluster.Configured(2)]);
        var tally = new VoteTally();
        tally.Begin(configuration);
        tally.Grant(TestCluster.Id(1));
        tally.Begin(configuration);
        tally.Grant(TestCluster.Id(2));
        Assert.False(tally.IsWon);
        tally.Grant(TestCluster.Id(1));
        Assert.True(tally.IsWon);
    }
}
