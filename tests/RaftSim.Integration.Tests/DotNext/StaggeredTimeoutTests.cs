using RaftSim.DotNext;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests the first election timeouts of DotNext nodes.</summary>
[Deterministic]
public sealed class StaggeredTimeoutTests
{
    [Theory]
    [InlineData("a", "a", 1)]
    [InlineData("a", "c a b", 1)]
    [InlineData("b", "b c a", 1.175)]
    [InlineData("c", "c b a", 1.35)]
    public void Members_are_spaced_evenly_in_the_order_of_their_names(string name, string members, double factor) =>
        Assert.Equal(factor, StaggeredTimeout.FactorOf(name, members.Split(' ')), precision: 6);

    [Fact]
    public void A_joining_node_stays_in_the_same_range() => Assert.InRange(StaggeredTimeout.FactorOf("d", ["a"]), 1, 1.35);
}
