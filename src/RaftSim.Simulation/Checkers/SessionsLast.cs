using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a session that its caller has not closed expires only after a lifetime without use, and that a caller that keeps
/// it alive renews it after a third of that time.
/// </summary>
/// <param name="lifetime">The lifetime of the session.</param>
/// <param name="driftPpmMax">How much faster than true time a clock may run.</param>
internal sealed class SessionsLast(Duration lifetime, int driftPpmMax)
{
    public const string Name = "sessions-last";

    private static readonly Duration _pauseMax = Duration.Seconds(1);

    private MonoTime _usedAt;
    private MonoTime _renewsFrom;

    private MonoTime Due => MonoTime.Max(_usedAt + (lifetime / 3), _renewsFrom);

    /// <summary>Checks the reply to an attempt that began at <paramref name="askedAt"/>.</summary>
    public void Answered(ServerReply reply, MonoTime askedAt, MonoTime now)
    {
        _usedAt = reply is ErrorReply ? _usedAt : MonoTime.Max(_usedAt, askedAt);

        // Cluster time passes no faster than the fastest of the clocks.
        Duration unused = now - _usedAt;
        if (reply is ErrorReply { Kind: ServerErrorKind.SessionGone }
            && (Int128)unused.Nanos * (1_000_000 + driftPpmMax) <= (Int128)lifetime.Nanos * 1_000_000)
        {
            throw new ViolationException(Name, $"a session with a lifetime of {lifetime.Rounded()} had expired only "
                + $"{unused.RoundedAgainst(lifetime.Rounded())} after its last use");
        }
    }

    /// <summary>Records that a renewal has ended without success. A pause follows only if one was due.</summary>
    public void RenewalFailed(MonoTime now) => _renewsFrom = now >= Due ? now + _pauseMax : _renewsFrom;

    /// <summary>Checks the time for which the caller plans the next renewal.</summary>
    public void Planned(MonoTime renewal)
    {
        if (renewal != Due)
        {
            throw new ViolationException(
                Name, $"a session with a lifetime of {lifetime}, used at {_usedAt}, is renewed at {renewal}, not at {Due}");
        }
    }
}
