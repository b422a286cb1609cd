namespace RaftSim.Simulation.Tests;

public sealed class SimClockTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    [InlineData(-100)]
    [InlineData(10_000)]
    [InlineData(-10_000)]
    public void The_clock_shows_a_deadline_when_it_is_met_and_not_before(int driftPpm)
    {
        SimClock clock = new(5_000_000_000, 123_456_789, driftPpm);
        foreach (long span in (ReadOnlySpan<long>)[0, 1, 999, 1_000_000, 1_234_567_890, 86_400_000_000_000])
        {
            MonoTime deadline = new(123_456_789 + span);
            long world = clock.SimTimeOf(deadline);
            Assert.True(clock.At(world) >= deadline);
            Assert.True(span == 0 || clock.At(world - 1) < deadline);
        }
    }

    [Fact]
    public void The_clock_never_reaches_the_time_Never() =>
        Assert.Equal(long.MaxValue, new SimClock(1, 2, 300).SimTimeOf(MonoTime.Never));
}
