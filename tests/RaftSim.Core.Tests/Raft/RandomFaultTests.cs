using Xunit.Abstractions;

namespace RaftSim.Core.Tests.Raft;

/// <summary>Random schedules of every kind of fault. Each seed is one schedule and can be run alone.</summary>
public sealed class RandomFaultTests(ITestOutputHelper output)
{
    private const int StepsPerSeed = 600;

    private static ulong SeedsPerCase => (ulong)Repeats.Of(quick: 25, full: 150);

    // No schedule of lost and repeated messages, partitions, crashes, snapshots, transfers and changes breaks
    // figure 3.2 of the dissertation or makes a read stale, and the cluster works again once the faults end.
    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(2, 1, false)]
    [InlineData(3, 0, false)]
    [InlineData(3, 2, false)]
    [InlineData(4, 1, false)]
    [InlineData(5, 0, false)]
    [InlineData(2, 1, true)]
    [InlineData(3, 0, true)]
    [InlineData(4, 1, true)]
    [InlineData(5, 0, true)]
    public void No_schedule_of_faults_breaks_safety_and_the_cluster_recovers(int voters, int nonVoters, bool hasLeases)
    {
        ulong leaders = 0;
        ulong commits = 0;
        ulong reads = 0;
        int byLease = 0;
        ulong fetched = 0;
        foreach (ulong seed in FaultSeeds.Take((int)SeedsPerCase))
        {
            try
            {
                var world = new RandomWorld(voters, nonVoters, seed, hasLeases);
                world.Run(StepsPerSeed);
                world.HealAndCheckLiveness();
                leaders += (ulong)world.Checker.LeadersElected;
                commits += world.Checker.HighestCommit;
                reads += (ulong)world.ReadsAnswered;
                byLease += world.ReadsByLease;
                fetched += (ulong)world.Fetched;
            }
            catch (Exception e)
            {
                throw new InvalidOperationException(
                    $"voters {voters}, non-voters {nonVoters}, leases {hasLeases}, seed {seed}: {e.Message}", e);
            }
        }

        output.WriteLine($"{SeedsPerCase} seeds: {leaders} leaders, {commits} entries committed, {reads} reads, "
            + $"{byLease} by lease, {fetched} snapshots");

        // The test is only meaningful if enough happens.
        Assert.True(leaders > SeedsPerCase && commits > 5 * SeedsPerCase && reads > SeedsPerCase && fetched > SeedsPerCase / 10);
        Assert.Equal(hasLeases, (ulong)byLease > SeedsPerCase);
    }
}
