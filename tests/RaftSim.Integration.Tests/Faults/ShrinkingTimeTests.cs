using FsCheck;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests that a failure on real nodes is reported without a long search for a smaller schedule.</summary>
[TestGroup(TestGroup.CpuBound)]
[Slow]
public sealed class ShrinkingTimeTests
{
    [Fact]
    public void A_failure_that_took_a_minute_is_not_run_again()
    {
        FakeTimeProvider time = new();
        int runs = 0;
        bool isRealRun = false;
        FaultTest test = new()
        {
            Time = time,
            Target = new("slow nodes", setup =>
            {
                runs++;
                isRealRun = true;
                time.Advance(TimeSpan.FromMinutes(1));
                return FaultTarget.Builtin(TestTransports.Loopback).Create(setup);
            }),
            AfterEachStep = _ => Assert.False(Interlocked.Exchange(ref isRealRun, false), "the check has failed"),
        };

        Exception failure =
            Assert.ThrowsAny<Exception>(() => test.ToProperty().Check(Config.QuickThrowOnFailure.WithReplay(1, 7)));

        Assert.Contains("the check has failed", failure.Message, StringComparison.Ordinal);
        Assert.Equal(1, runs);
    }
}
