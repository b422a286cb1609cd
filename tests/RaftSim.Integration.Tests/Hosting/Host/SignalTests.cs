using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests how the threads of a server wake each other, with a futex and without.</summary>
public sealed class SignalTests
{
    // No wake is lost, whether it comes before the wait or during it. Two threads that take turns would stop otherwise.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Two_threads_take_turns_without_a_lost_wake(bool mayUseFutex)
    {
        const int Turns = 5_000;
        Signal[] signals = [new(mayUseFutex), new(mayUseFutex)];
        int turn = 0;

        await Task.WhenAll(TestBed.OnThreadAsync(() => Play(0)), TestBed.OnThreadAsync(() => Play(1)));

        Assert.Equal(Turns, turn);

        int Play(int player)
        {
            for (int own = player; own < Turns; own += 2)
            {
                while (Volatile.Read(ref turn) != own)
                {
                    signals[player].Wait();
                }

                Interlocked.Increment(ref turn);
                signals[1 - player].Set();
            }

            return player;
        }
    }

    // A wait sleeps until its time is over. One that returned at once would turn every idle thread into a busy loop.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_wait_without_a_wake_sleeps_until_its_time(bool mayUseFutex)
    {
        Signal signal = new(mayUseFutex);
        MonotonicClock clock = new(TimeProvider.System);
        signal.Set();

        int waits = await TestBed.OnThreadAsync(() =>
        {
            int count = 0;
            for (MonoTime until = clock.Now + Duration.Milliseconds(1_100); clock.Now < until; count++)
            {
                clock.Wait(signal, until);
            }

            return count;
        });

        Assert.InRange(waits, 0, 100);
    }
}
