using RaftSim.Storage;

namespace RaftSim.Simulation.Tests;

/// <summary>Tests that the ordered types work with APIs that need the non-generic <see cref="IComparable"/>.</summary>
public sealed class ComparableTests
{
    [Fact]
    public void A_duration_can_be_in_a_range() => Assert.InRange(Duration.Seconds(2), Duration.Seconds(1), Duration.Seconds(3));

    [Fact]
    public void Boxed_values_keep_their_order()
    {
        AssertOrder(Duration.Seconds(-1), Duration.Zero);
        AssertOrder(new LogIndex(9), new LogIndex(10));
        AssertOrder(new Term(9), new Term(10));
        AssertOrder(new MonoTime(1), MonoTime.Never);
        AssertOrder(WallTime.None, new WallTime(0));
        AssertOrder(new ServerId("B"), new ServerId("a"));
        AssertOrder(default(ServerAddress), new ServerAddress("a:1"));
        AssertOrder(new FileId("a"), new FileId("b"));
        AssertOrder(Decision.Request(1), Decision.Request(2));
    }

    [Fact]
    public void Every_ordered_public_type_has_both_interfaces() => AssertEach(
        typeof(Duration).Assembly.ExportedTypes.Concat(typeof(SimWorld).Assembly.ExportedTypes).Where(IsOrdered),
        type => Assert.Contains(typeof(IComparable), type.GetInterfaces()));

    private static bool IsOrdered(Type type) => type.GetInterface(typeof(IComparable<>).Name) is not null;

    private static void AssertOrder(IComparable less, IComparable greater)
    {
        Assert.Equal(-1, Math.Sign(less.CompareTo(greater)));
        Assert.Equal(1, Math.Sign(greater.CompareTo(less)));
        Assert.Equal(0, less.CompareTo(less));
        Assert.Equal(1, less.CompareTo(null));
        Assert.Throws<ArgumentException>("obj", () => less.CompareTo(1));
    }
}
