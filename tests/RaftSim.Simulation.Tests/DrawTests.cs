namespace RaftSim.Simulation.Tests;

public sealed class DrawTests
{
    // A random decision depends only on its key, so leaving one out changes no other.
    [Fact]
    public void A_draw_is_a_function_of_its_key()
    {
        Draw draw = Draw.Of(42, RandomStream.Network).At(3).At(9);
        ulong before = draw.Bits(1);
        _ = draw.Bits(2);
        _ = Draw.Of(42, RandomStream.Network).At(3).At(8).Bits(1);
        Assert.Equal(before, Draw.Of(42, RandomStream.Network).At(3).At(9).Bits(1));
    }

    [Fact]
    public void Different_keys_give_different_bits()
    {
        SortedSet<ulong> seen = [];
        for (int part = 0; part < 50; part++)
        {
            for (ushort number = 0; number < 20; number++)
            {
                Assert.True(seen.Add(Draw.Of(1, RandomStream.Network).At(part).Bits(number)));
                Assert.True(seen.Add(Draw.Of(1, RandomStream.Disk).At(part).Bits(number)));
                Assert.True(seen.Add(Draw.Of(2, RandomStream.Disk).At(part).Bits(number)));
            }
        }
    }

    [Fact]
    public void Around_has_the_given_mean_and_a_long_tail()
    {
        Int128 sum = 0;
        long longest = 0;
        const int Count = 100_000;
        for (int i = 0; i < Count; i++)
        {
            long value = Draw.Of(5, RandomStream.Fault).At(i).Around(1, Duration.Milliseconds(100)).Nanos;
            Assert.True(value >= 0);
            sum += value;
            longest = Math.Max(longest, value);
        }

        Assert.InRange((long)(sum / Count), 97_000_000, 107_000_000);
        Assert.True(longest > 700_000_000);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    [InlineData(500)]
    [InlineData(1000)]
    public void Probabilities_match_the_requested_ones(int perMille)
    {
        int hits = 0;
        for (int i = 0; i < 100_000; i++)
        {
            hits += Draw.Of(6, RandomStream.Fault).At(i).PerMille(1, perMille) ? 1 : 0;
        }

        Assert.InRange(hits, (perMille * 100) - (perMille * 10), (perMille * 100) + (perMille * 10));
    }
}
