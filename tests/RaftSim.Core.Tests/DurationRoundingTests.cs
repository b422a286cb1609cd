namespace RaftSim.Tests;

public sealed class DurationRoundingTests
{
    [Theory]
    [InlineData("0s", "0s")]
    [InlineData("999ns", "999ns")]
    [InlineData("34.467722ms", "34.5ms")]
    [InlineData("-34.467722ms", "-34.5ms")]
    [InlineData("999.6ms", "1s")]
    [InlineData("17.992547355s", "18s")]
    [InlineData("1m0.693039951s", "1m1s")]
    [InlineData("2h3m4.4s", "2h3m4s")]
    [InlineData("2562047h47m16.854775807s", "2562047h47m16.854775807s")]
    public void A_duration_is_rounded_to_three_digits_or_to_whole_seconds(string exact, string rounded) =>
        Assert.Equal(rounded, Duration.Parse(exact).Rounded().ToString());

    // A text such as "1s is more than 1s" never appears.
    [Theory]
    [InlineData("34.467722ms", "1ms", "34.5ms")]
    [InlineData("1.0001s", "1s", "1.01s")]
    [InlineData("999.99ms", "1s", "999ms")]
    [InlineData("1.0004s", "1.0003s", "1.01s")]
    [InlineData("1.0056s", "1.0057s", "1s")]
    [InlineData("1m0.2s", "1m", "1m1s")]
    [InlineData("1.0003s", "1.0003s", "1.0003s")]
    public void A_rounded_duration_stays_on_its_side_of_the_limit(string exact, string limit, string rounded) =>
        Assert.Equal(rounded, Duration.Parse(exact).RoundedAgainst(Duration.Parse(limit)).ToString());
}
