using RaftSim.Simulation;

namespace RaftSim.WhatIf.Nomad;

/// <summary>The discrete-event scheduler of the Nomad model: virtual clock, event queue and PRNG.</summary>
/// <param name="seed">The seed of the run.</param>
internal sealed class EventScheduler(ulong seed)
{
    private readonly PriorityQueue<(AgentProcess? Owner, Action Do), (long Time, long Order)> _pending = new();
    private readonly Prng _random = Draw.Of(seed, RandomStream.Nomad).Stream();

    /// <summary>The time since the start of the model.</summary>
    public Duration Now { get; private set; }

    /// <summary>The number of actions that were scheduled.</summary>
    public long Scheduled { get; private set; }

    /// <summary>
    /// Schedules an action. If it has an owner, it is deferred while that process is paused, and dropped if the process ends.
    /// </summary>
    public void After(Duration delay, Action action, AgentProcess? owner = null) =>
        _pending.Enqueue((owner, action), (Now.Nanos + Math.Max(0, delay.Nanos), ++Scheduled));

    /// <summary>Executes all actions up to a time.</summary>
    public void RunUntil(Duration end, Func<bool>? isCancelled)
    {
        while (_pending.TryPeek(out (AgentProcess? Owner, Action Do) next, out (long Time, long) due) && due.Time <= end.Nanos)
        {
            if (isCancelled?.Invoke() == true)
            {
                throw new OperationCanceledException();
            }

            _pending.Dequeue();
            Now = new(due.Time);
            if (next.Owner is null or { IsRunning: true, IsPaused: false })
            {
                next.Do();
            }
            else if (next.Owner.IsRunning)
            {
                After(next.Owner.PausedUntil - Now, next.Do, next.Owner);
            }
        }

        Now = end;
    }

    /// <summary>Returns a random time below a bound.</summary>
    public Duration Below(Duration bound) => _random.Between(Duration.Zero, bound);

    /// <summary>Returns a random number below a bound.</summary>
    public int Below(int bound) => (int)_random.Below((ulong)bound);

    /// <summary>Returns a random time between a timeout and twice that, as Nomad's Raft library draws all its timers.</summary>
    public Duration RandomTimeout(Duration minimum) => minimum + Below(minimum);

    /// <summary>Returns up to <paramref name="count"/> of the servers, in random order.</summary>
    public int[] Pick(IEnumerable<int> servers, int count)
    {
        int[] all = [.. servers];
        count = Math.Min(count, all.Length);
        for (int i = 0; i < count; i++)
        {
            int other = i + Below(all.Length - i);
            (all[i], all[other]) = (all[other], all[i]);
        }

        return all[..count];
    }
}
