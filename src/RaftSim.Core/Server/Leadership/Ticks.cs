namespace RaftSim.Server;

/// <summary>Proposes the time as an entry of its own, while a state machine waits for it and no command carries it.</summary>
internal sealed class Ticks(ThisServer self, Identities identities, Applier applier, LeaderClock clock, Proposer proposer)
{
    // A new leader continues from the last time in the log. So a change of leader adds to a lease at most this, and at most a
    // part of the term that has ended. Otherwise a lease would never expire while terms are short.
    private const int GapsPerTerm = 4;
    private static readonly Duration _gapMax = Duration.Seconds(5);

    // Leases that end close together share an entry, and a state machine that is always due cannot flood the log.
    private static readonly Duration _gapMin = Duration.Milliseconds(50);

    private LogIndex _proposed;
    private MonoTime _earliest;

    // The time in the log when this leader began to count.
    private Duration? _termStart;

    /// <summary>When the next tick is due.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>
    /// Asks the state machine when it wants to be woken, because the apply stage reports that only after a change. Must be called
    /// before that stage has any work.
    /// </summary>
    public void NoteEmptyState()
    {
        TimeSpan? wakeAt;
        try
        {
            wakeAt = AddedMachine.UsedFromStart(self.Machine)?.WakeAt;
        }
        catch (Exception)
        {
            // The apply stage asks again before the first command, and reports the failure.
            return;
        }

        applier.NoteWakeAt(LogIndex.Zero, wakeAt);
    }

    /// <summary>Proposes a tick if one is due, on a leader that is ready. Returns whether it did.</summary>
    public bool ProposeIfDue(MonoTime now)
    {
        NextDeadline = MonoTime.Never;
        _termStart ??= applier.State.Clock;
        if (applier.WakeAt is not { } wakeAt || applier.Applied < _proposed || clock.Read(now) is not { Nanos: > 0 } time)
        {
            return false;
        }

        long led = (applier.State.Clock - _termStart.Value).Nanos;
        Duration gap = new(Math.Clamp(led / GapsPerTerm, _gapMin.Nanos, _gapMax.Nanos));
        TimeSpan latest = (applier.State.Clock + gap).ToTimeSpan();
        Duration due = new TimeSpan(Math.Clamp(wakeAt.Ticks, 0, latest.Ticks));
        MonoTime at = MonoTime.Max(_earliest, due <= time ? now : clock.After(due - time, now));
        if (now < at)
        {
            NextDeadline = at;
            return false;
        }

        NextDeadline = _earliest = now + _gapMin;
        TickCommand tick = new() { Id = identities.NextCommand(self.Id), Time = self.WallTimeAt(now), Clock = time };
        _proposed = proposer.ProposeOwn(tick, now) ?? LogIndex.Zero;
        return _proposed > LogIndex.Zero;
    }

    /// <summary>Stops, because the term has ended.</summary>
    public void Stop() => (NextDeadline, _proposed, _termStart) = (MonoTime.Never, LogIndex.Zero, null);
}
