using FsCheck;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that a failure is reported before it is shrunk, and that a number of runs limits the shrinking.</summary>
public sealed class ShrinkingLimitTests
{
    [Fact]
    public void A_failure_is_printed_before_the_next_run_and_shrunk_within_the_limit()
    {
        (string message, List<string> steps) = Fail(shrinkRunsMax: 2);

        Assert.Equal(4, steps.Count);
        Assert.Matches(@"(?s)^A fault schedule has failed.*at most 2 runs.*the check has failed.*test\.RunAsync\(", steps[1]);
        Assert.Contains("Shrinking has stopped after 2 runs", message, StringComparison.Ordinal);
        Assert.Equal(message, Fail(shrinkRunsMax: 2).Message);
    }

    [Fact]
    public void The_limit_0_turns_shrinking_off() => Assert.Equal(["run"], Fail(shrinkRunsMax: 0).Steps);

    [Fact]
    public void A_complete_search_does_not_mention_the_limit() =>
        Assert.DoesNotContain("Shrinking has stopped", Fail(new FaultTest().ShrinkRunsMax).Message, StringComparison.Ordinal);

    [Fact]
    public void A_negative_limit_is_refused() =>
        Assert.Throws<ArgumentOutOfRangeException>(() => new FaultTest { ShrinkRunsMax = -1 });

    // Returns the message, and the runs and printed texts in their order.
    private static (string Message, List<string> Steps) Fail(int shrinkRunsMax)
    {
        List<string> steps = [];
        int checks = 0;
        FaultTest test = new()
        {
            ShrinkRunsMax = shrinkRunsMax,
            Print = steps.Add,
            AfterEachStep = _ => checks++,
            AfterHealing = _ =>
            {
                steps.Add("run");
                Assert.True(Interlocked.Exchange(ref checks, 0) < 4, "the check has failed");
            },
        };
        Exception failure =
            Assert.ThrowsAny<Exception>(() => test.ToProperty().Check(Config.QuickThrowOnFailure.WithReplay(1, 7)));
        return (failure.Message, steps);
    }
}
