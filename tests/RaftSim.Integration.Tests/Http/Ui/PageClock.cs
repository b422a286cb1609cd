using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;

namespace RaftSim.Integration.Tests.Http.Ui;

/// <summary>A clock that moves only when a test says so, and knows which timers are waiting.</summary>
internal sealed class PageClock : FakeTimeProvider
{
    private readonly Channel<TimeSpan> _waits = Channel.CreateUnbounded<TimeSpan>();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        ITimer timer = base.CreateTimer(callback, state, dueTime, period);
        _waits.Writer.TryWrite(dueTime);
        return timer;
    }

    /// <summary>
    /// Fires the timers with the short interval until one with the long interval is created. Both are in seconds.
    /// </summary>
    public async Task SlowDownAsync(int often, int seldom)
    {
        using CancellationTokenSource timeout = new(Wait.Timeout);
        while (await _waits.Reader.ReadAsync(timeout.Token) is { } wait && wait != TimeSpan.FromSeconds(seldom))
        {
            if (wait == TimeSpan.FromSeconds(often))
            {
                Advance(wait);
            }
        }
    }

    /// <summary>Waits for a timer with exactly this due time, and fires it.</summary>
    public async Task PassAsync(int seconds)
    {
        using CancellationTokenSource timeout = new(Wait.Timeout);
        TimeSpan wait = TimeSpan.FromSeconds(seconds);
        while (await _waits.Reader.ReadAsync(timeout.Token) != wait)
        {
        }

        Advance(wait);
    }
}
