using Microsoft.Extensions.Time.Testing;
using RaftSim.Http;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests that only the time in which the server runs counts against a client.</summary>
[Deterministic]
public sealed class ReceiveTimeoutTests
{
    [Theory]
    [InlineData(false, 10)]
    [InlineData(true, 9)]
    public void A_pause_takes_a_tenth_of_the_timeout(bool pauses, int secondsLeft)
    {
        PausingTime time = new();
        using ReceiveTimeout timeout = new(TimeSpan.FromSeconds(10), time);
        if (pauses)
        {
            time.Resume!();
        }

        time.Advance(TimeSpan.FromSeconds(secondsLeft) - TimeSpan.FromMilliseconds(1));
        Assert.False(timeout.Token.IsCancellationRequested);
        time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.True(timeout.Token.IsCancellationRequested);
    }

    private sealed class PausingTime : FakeTimeProvider
    {
        // After a long pause, a real timer fires once.
        public Action? Resume { get; private set; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Resume = () => callback(state);
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
