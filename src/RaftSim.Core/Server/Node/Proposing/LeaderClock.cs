namespace RaftSim.Server;

// Failure modes, and why they cannot occur:
// 1. The cluster time goes backwards. Servers take the maximum of all timestamps, so one that is too low has no effect.
// 2. It runs faster than real time. A leader continues from a timestamp written before it started counting, and slows its clock
//    by the maximum drift that ClockDriftPpmMax allows. So cluster time minus real time never increases along the log.

/// <summary>Advances <see cref="ClusterState.Clock"/> while this server is the leader.</summary>
internal sealed class LeaderClock(ThisServer self, ClusterState state)
{
    private const long Million = 1_000_000;

    // The first timestamp is positive, because zero means "not started".
    private static readonly Duration _firstTimestamp = Duration.Microseconds(1);

    private Duration _base;
    private MonoTime _baseAt;
    private Term _term;

    /// <summary>
    /// Starts the clock in a new term, and keeps it from falling behind the replicated cluster time. Returns the timestamp for a
    /// command.
    /// </summary>
    public Duration Advance(MonoTime now)
    {
        if (self.Raft.Term != _term)
        {
            _term = self.Raft.Term;
            _base = state.Clock == Duration.Zero ? _firstTimestamp : state.Clock;
            _baseAt = now;
        }

        Int128 elapsedNanos = (now - _baseAt).Nanos;
        Duration time = _base + new Duration((long)(elapsedNanos * Million / DriftDivisor));
        if (state.Clock > time)
        {
            // Entries of earlier leaders, or a restore, were committed since.
            time = state.Clock;
            _base = state.Clock;
            _baseAt = now;
        }

        return time;
    }

    /// <summary>Returns the local time at which the cluster time will have advanced by a span.</summary>
    public MonoTime After(Duration span, MonoTime now) =>
        now + new Duration((long)((Int128)span.Nanos * DriftDivisor / Million) + 1);

    private long DriftDivisor => Million + self.Options.ClockDriftPpmMax;
}
