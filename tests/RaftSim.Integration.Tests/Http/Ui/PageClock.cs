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

    /// <summary>Waits for a timer whose due time matches, and returns that time.</summary>
    public Task<TimeSpan> NextTimerAsync(Func<TimeSpan, bool> matches) =>
        _waits.Reader.ReadAllAsync().FirstAsync(matches).AsTask().DefaultTimeout();

    /// <summary>Waits for a timer with exactly one of these due times, fires it, and returns its time.</summary>
    public async Task<TimeSpan> PassAsync(params int[] seconds)
    {
        TimeSpan wait = await NextTimerAsync(due => seconds.Any(one => due == TimeSpan.FromSeconds(one)));
        Advance(wait);
        return wait;
    }
}
