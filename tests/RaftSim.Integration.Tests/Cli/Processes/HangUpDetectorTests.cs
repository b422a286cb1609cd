using Microsoft.Extensions.Time.Testing;
using RaftSim.Cli;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests how the two meanings of SIGHUP are distinguished.</summary>
[Deterministic]
public sealed class HangUpDetectorTests
{
    // The signal means a hang-up only if the terminal is lost at about the same time, before or after.
    [Theory]
    [InlineData(0, true)]
    [InlineData(1, true)]
    [InlineData(-1, true)]
    [InlineData(60, false)]
    [InlineData(-60, false)]
    public void SIGHUP_stops_the_program_only_when_the_terminal_is_lost(int secondsFromLossToSignal, bool isHangUp)
    {
        FakeTimeProvider time = new();
        int ties = 2;
        bool hasHungUp = false;
        using HangUpDetector watch = new(() => ties, () => hasHungUp = true, time);

        for (int second = -60; second <= 60; second++)
        {
            ties = second < 0 ? 2 : 1;
            if (second == secondsFromLossToSignal)
            {
                watch.RecordSignal();
            }

            time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(isHangUp, hasHungUp);
    }
}
