namespace RaftSim.Server;

// What could break, and why it does not:
// 1. The time goes back. Servers take the maximum of all stamps, so a stamp that is too low has no effect.
// 2. It runs faster than real time. A leader continues from a time that was stamped before it began to count, and counts more
//    slowly than the fastest clock that ClockDriftPpmMax allows. So time minus real time never grows along the log.
// 3. Replicas see different times. A server of an older version would drop the time from its snapshots, and stop at a tick. So
//    the clock starts only when every server knows it.

/// <summary>Keeps <see cref="ClusterState.Clock"/> going while this server leads.</summary>
internal sealed class LeaderClock(ThisServer self, ClusterState state, Compatibility compatibility)
{
    private const long Million = 1_000_000;

    // The first stamp is above zero, which means "not started".
    private static readonly Duration _first = Duration.Microseconds(1);

    private Duration _base;
    private MonoTime _baseAt;
    private Term _term;

    /// <summary>Returns the time for a command; zero if the clock cannot start yet.</summary>
    public Duration Read(MonoTime now)
    {
        if (self.Raft.Term != _term || _base == Duration.Zero)
        {
            bool starts = state.Clock == Duration.Zero && compatibility.IsKnownToAll(ClusterCommand.ClockLevel);
            (_term, _base, _baseAt) = (self.Raft.Term, starts ? _first : state.Clock, now);
        }

        if (_base == Duration.Zero)
        {
            return _base;
        }

        Duration time = _base + new Duration((long)((Int128)(now - _baseAt).Nanos * Million / Slowness));
        if (state.Clock > time)
        {
            // Entries of earlier leaders, or a restore, were committed since.
            (time, _base, _baseAt) = (state.Clock, state.Clock, now);
        }

        return time;
    }

    /// <summary>Returns when the time will have advanced by a span.</summary>
    public MonoTime After(Duration span, MonoTime now) => now + new Duration((long)((Int128)span.Nanos * Slowness / Million) + 1);

    private long Slowness => Million + self.Options.ClockDriftPpmMax;
}
