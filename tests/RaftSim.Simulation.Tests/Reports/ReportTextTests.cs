using RaftSim.WhatIf.Reports;

namespace RaftSim.Simulation.Tests.Reports;

/// <summary>Events become sentences and lines.</summary>
public sealed class ReportTextTests
{
    [Theory]
    [InlineData("{who} stops", "s1", "s1 stops.")]
    [InlineData("{who} stops", "s1,s2", "s1 and s2 stop.")]
    [InlineData("{who} crashes", "s1,s2,s3", "s1, s2 and s3 crash.")]
    [InlineData("{who} is cut off", "s1,s2", "s1 and s2 are cut off.")]
    [InlineData("{who} has a full disk", "s1,s2", "s1 and s2 have a full disk.")]
    [InlineData("{who} pauses for 2s", "s1,s2", "s1 and s2 pause for 2s.")]
    [InlineData("{who} does not answer", "s1,s2", "s1 and s2 do not answer.")]
    [InlineData("autopilot removes {who}", "s1,s2", "Autopilot removes s1 and s2.")]
    [InlineData("the identity of {who} is removed", "a,b", "The identity of a is removed. The identity of b is removed.")]
    [InlineData("network heals", "", "Network heals.")]
    public void A_verb_agrees_with_the_number_of_servers(string form, string names, string sentence) =>
        Assert.Equal(sentence, ReportText.Sentence(form, names.Split(',', StringSplitOptions.RemoveEmptyEntries)));

    [Theory]
    [InlineData("s1 and s12 wait", "<1> and <12> wait")]
    [InlineData("link s0>s1 is slow", "link <0>><1> is slow")]
    [InlineData("is1 s1x s 1s", "is1 s1x s 1s")]
    [InlineData("", "")]
    public void Names_take_the_place_of_numbers(string text, string renamed) =>
        Assert.Equal(renamed, ReportText.Rename(text, static server => $"<{server}>"));

    [Fact]
    public void Repetitions_are_one_line()
    {
        List<ReportEvent> events = [new(At(1_000), "{who} stops", 1, ""), new(At(1_500), "{who} stops", 0, "")];
        for (int i = 0; i < 10; i++)
        {
            string form = i % 2 == 0 ? $"{{who}} is unhealthy: {i} entries behind" : "{who} is healthy again";
            events.Add(new(At(3_000 + (2_000 * i)), form, 1, i % 2 == 0 ? "unhealthy" : "healthy"));
        }

        string[] lines =
        [
            .. ReportLines.Build(events, static server => $"s{server}", static _ => (ReportedHealth.Healthy, 1, 1))
                .Select(static line => $"{line.At} {line.Text}"),
        ];
        Assert.Equal(
            [
                "1s s0 and s1 stop.", "3s s1 is unhealthy: 0 entries behind.", "5s s1 is healthy again.",
                "7s This repeats 4 more times, until 21s.",
            ],
            lines);
    }

    private static Duration At(long milliseconds) => Duration.Milliseconds(milliseconds);
}
