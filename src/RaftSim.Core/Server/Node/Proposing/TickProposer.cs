namespace RaftSim.Server;

/// <summary>
/// Proposes tick entries that advance the cluster time while a state machine has a timer pending and no command carries the time.
/// </summary>
internal sealed class TickProposer(
    ThisServer self, WallClock wallClock, IdGenerator identities, Applier applier, LeaderClock clock, Proposer proposer)
{
    // A new leader continues from the last timestamp in the log. So a leader change extends a lease by at most the gap between
    // ticks, which is capped and is at most a fraction of the ended term. Otherwise a lease would never expire while terms are
    // short.
    private const int GapsPerTerm = 4;
    private static readonly Duration _gapMax = Duration.Seconds(5);

    // Leases that expire close together share an entry, and a state machine whose timer is always due cannot flood the log.
    private static readonly Duration _gapMin = Duration.Milliseconds(50);

    private LogIndex _proposedIndex;
    private MonoTime _earliest;

    // The cluster time when this leader started counting.
    private Duration? _termStart;

    /// <summary>When the next tick is due.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>
    /// Reads the state machine's initial wake-up time, because the apply stage reports it only after a change. Must be called
    /// before that stage has any work.
    /// </summary>
    public void RecordInitialWakeTime()
    {
        TimeSpan? wakeAt;
        try
        {
            wakeAt = AddedMachineAdapter.UsedFromStart(self.Machine)?.WakeAt;
        }
        catch (Exception)
        {
            // The apply stage reads it again before the first command, and reports the failure.
            return;
        }

        applier.RecordWakeAt(LogIndex.Zero, wakeAt);
    }

    /// <summary>Proposes a tick if one is due, on a leader that is ready. Returns whether it did.</summary>
    public bool ProposeIfDue(MonoTime now)
    {
        NextDeadline = MonoTime.Never;
        _termStart ??= applier.State.Clock;
        if (applier.WakeAt is not { } wakeAt || applier.Applied < _proposedIndex || clock.Advance(now) is not { Nanos: > 0 } time)
        {
            return false;
        }

        long elapsedInTerm = (applier.State.Clock - _termStart.Value).Nanos;
        Duration gap = new(Math.Clamp(elapsedInTerm / GapsPerTerm, _gapMin.Nanos, _gapMax.Nanos));
        TimeSpan latest = (applier.State.Clock + gap).ToTimeSpan();
        Duration due = new TimeSpan(Math.Clamp(wakeAt.Ticks, 0, latest.Ticks));
        MonoTime at = MonoTime.Max(_earliest, due <= time ? now : clock.After(due - time, now));
        if (now < at)
        {
            NextDeadline = at;
            return false;
        }

        _earliest = now + _gapMin;
        NextDeadline = _earliest;
        TickCommand tick = new()
        {
            Id = identities.NextCommand(self.Id),
            Time = wallClock.At(now),
            Clock = time,
            RequiresNullBytes = self.HasBytesInJson,
        };
        _proposedIndex = proposer.ProposeInternal(tick, now) ?? LogIndex.Zero;
        return _proposedIndex > LogIndex.Zero;
    }

    /// <summary>Stops, because the term has ended.</summary>
    public void Stop()
    {
        NextDeadline = MonoTime.Never;
        _proposedIndex = LogIndex.Zero;
        _termStart = null;
    }
}
