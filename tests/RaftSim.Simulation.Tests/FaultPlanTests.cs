namespace RaftSim.Simulation.Tests;

public sealed class FaultPlanTests
{
    // The text of a plan, as used in replay commands, can be parsed back into the same plan.
    [Theory]
    [InlineData("all")]
    [InlineData("none")]
    [InlineData("crash")]
    [InlineData("drop,partition,wipe")]
    public void The_text_of_a_plan_round_trips(string text)
    {
        Assert.True(FaultPlan.TryParse(text, out FaultPlan plan, out _));
        Assert.Equal(text, plan.ToString());
    }

    [Fact]
    public void Every_kind_can_be_asked_for_by_name()
    {
        foreach (FaultKind kind in FaultCounts.Kinds)
        {
            Assert.True(FaultPlan.TryParse(FaultCounts.NameOf(kind), out FaultPlan plan, out _));
            Assert.Equal([kind], plan.Kinds);
        }

        Assert.Equal(Enum.GetValues<FaultKind>(), FaultCounts.Kinds.ToArray());
    }

    // Random decisions are keyed by the number of a kind, so recorded seeds depend on it.
    [Fact]
    public void A_removed_kind_is_unknown_and_its_number_stays_unused()
    {
        Assert.Equal((64, 66), ((int)FaultKind.Restore, (int)FaultKind.Recovery));
        Assert.Throws<ArgumentOutOfRangeException>(static () => FaultCounts.NameOf((FaultKind)65));
        Assert.False(FaultPlan.TryParse("old-release", out _, out string error));
        Assert.StartsWith("'old-release' is not a fault: use all, none, or some of", error, StringComparison.Ordinal);
    }

    // A world that does not draw a kind is the same without that kind, so a new fault leaves most seeds as they are.
    [Fact]
    [Extended]
    public void A_kind_changes_only_the_worlds_that_draw_it() => AssertEach(FaultPlan.All.Kinds, kind =>
    {
        FaultPlan others = FaultPlan.Of([.. FaultPlan.All.Kinds.Except([kind])]) with { IsSwarm = true };
        ulong[] seeds =
            [.. Enumerable.Range(1, 300).Select(seed => (ulong)seed).Where(seed => !FaultPlan.All.KindsOf(seed).Contains(kind))];
        AssertEach(seeds, seed => Assert.Equal(FaultPlan.All.KindsOf(seed), others.KindsOf(seed)));
        AssertEachIfAny(seeds.Take(kind == others.Kinds[^1] + 1 ? 3 : 0), seed => Assert.Equal(
            SimWorld.Swarm(seed).Run(Duration.Seconds(10)).TraceHash,
            SimWorld.Swarm(seed, faults: others).Run(Duration.Seconds(10)).TraceHash));
    });

    [Theory]
    [InlineData("")]
    [InlineData("earthquake")]
    [InlineData("drop,,crash")]
    public void An_unknown_name_is_refused_with_the_valid_names(string text)
    {
        Assert.False(FaultPlan.TryParse(text, out _, out string error));
        Assert.Contains("power-loss", error, StringComparison.Ordinal);
    }
}
