using RaftSim.Autopilot;

namespace RaftSim.Tests.Autopilot;

/// <summary>Tests the limits of the tags that autopilot reads.</summary>
public sealed class ServerTraitsTests
{
    [Theory]
    [InlineData("-1ns", false)]
    [InlineData("0s", true)]
    [InlineData("720h", true)]
    [InlineData("720h1ns", false)]
    public void A_prune_delay_is_from_zero_to_thirty_days(string text, bool isValid) =>
        Assert.Equal(isValid, ServerTraits.ParsePruneDelay(text) is not null);

    [Theory]
    [InlineData("-1001", null)]
    [InlineData("-1000", -1_000)]
    [InlineData("1000", 1_000)]
    [InlineData("1001", null)]
    public void A_priority_is_within_a_thousand_of_zero(string text, int? priority) =>
        Assert.Equal(priority, ServerTraits.ParsePriority(text));
}
