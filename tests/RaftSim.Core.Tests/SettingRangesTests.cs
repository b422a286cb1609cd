namespace RaftSim.Core.Tests;

public sealed class SettingRangesTests
{
    [Fact]
    public void The_limits_of_a_range_are_valid()
    {
        Assert.Empty(ErrorsOf(new()));
        Assert.Empty(ErrorsOf(new() { Count = 9, Entries = ulong.MaxValue, Timeout = Duration.Seconds(60), Free = -1 }));
    }

    [Fact]
    public void A_value_below_its_range_is_named_with_the_rule() => Assert.Equal(
        [
            "Count 1: must be 2 to 9", "Entries 0: must be at least 1", "Bytes -1: must not be negative",
            "Interval 0s: must be positive", "Timeout 999µs: must be from 1ms to 1m",
        ],
        ErrorsOf(new() { Count = 1, Entries = 0, Bytes = -1, Interval = Duration.Zero, Timeout = Duration.Microseconds(999) }));

    [Fact]
    public void A_value_above_its_range_is_named_with_the_rule() => Assert.Equal(
        ["Count 10: must be 2 to 9", "Timeout 1m1s: must be from 1ms to 1m"],
        ErrorsOf(new() { Count = 10, Timeout = Duration.Seconds(61) }));

    private static IReadOnlyList<string> ErrorsOf(Sample options)
    {
        SettingErrors errors = new();
        SettingRanges<Sample>.Check(options, errors);
        return errors.Messages;
    }

    private sealed class Sample
    {
        [Setting(SettingGroup.General, "", Min = 2, Max = 9)]
        public int Count { get; init; } = 2;

        [Setting(SettingGroup.General, "", Min = 1)]
        public ulong Entries { get; init; } = 1;

        [Setting(SettingGroup.General, "", Min = 0)]
        public long Bytes { get; init; }

        [Setting(SettingGroup.General, "", Min = SettingAttribute.Positive)]
        public Duration Interval { get; init; } = new(1);

        [Setting(SettingGroup.General, "", Min = "1ms", Max = "1m")]
        public Duration Timeout { get; init; } = Duration.Milliseconds(1);

        [Setting(SettingGroup.General, "")]
        public int Free { get; init; }
    }
}
