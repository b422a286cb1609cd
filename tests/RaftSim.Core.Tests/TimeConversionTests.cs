namespace RaftSim.Tests;

/// <summary>Tests the conversions to and from the types of .NET.</summary>
public sealed class TimeConversionTests
{
    [Theory]
    [InlineData(0, 0)]
    [InlineData(1_500_000_099, 15_000_000)]
    [InlineData(-199, -1)]
    [InlineData(long.MaxValue, long.MaxValue / 100)]
    public void A_duration_converts_to_a_time_span_and_back(long nanos, long ticks)
    {
        Duration back = new TimeSpan(ticks);
        Assert.Equal(new TimeSpan(ticks), new Duration(nanos).ToTimeSpan());
        Assert.Equal(ticks * 100, back.Nanos);
    }

    [Fact]
    public void A_wall_time_converts_to_a_date_and_back()
    {
        DateTimeOffset midnight = new(2024, 1, 1, 2, 0, 0, TimeSpan.FromHours(2));
        Assert.Equal(new WallTime(1_704_067_200_000_000_000), WallTime.FromDateTimeOffset(midnight));
        Assert.Equal(midnight, new WallTime(1_704_067_200_000_000_099).ToDateTimeOffset());
        Assert.Equal(DateTimeOffset.UnixEpoch.AddTicks(-1), new WallTime(-1).ToDateTimeOffset());
        Assert.Equal(DateTimeOffset.MinValue, WallTime.None.ToDateTimeOffset());
        Assert.Equal(WallTime.None, WallTime.FromDateTimeOffset(DateTimeOffset.MinValue));
    }

    [Fact]
    public void A_value_out_of_range_throws()
    {
        Assert.Throws<OverflowException>(() => Duration.FromTimeSpan(TimeSpan.MaxValue));
        Assert.Throws<OverflowException>(() => WallTime.FromDateTimeOffset(DateTimeOffset.MaxValue));
    }
}
