using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a session that its client has not closed expires only after it has been idle for its whole lifetime.
/// </summary>
/// <param name="lifetime">The lifetime of the session.</param>
/// <param name="driftPpmMax">How much faster than true time a clock may run.</param>
internal sealed class SessionExpiry(Duration lifetime, int driftPpmMax)
{
    public const string Name = "sessions-last";

    private MonoTime _usedAt;

    /// <summary>Checks the reply to an attempt that began at <paramref name="requestedAt"/>.</summary>
    public void CheckReply(ServerReply reply, MonoTime requestedAt, MonoTime now)
    {
        if (reply is not ErrorReply)
        {
            _usedAt = MonoTime.Max(_usedAt, requestedAt);
        }

        // Session time passes no faster than the fastest of the clocks.
        Duration idle = now - _usedAt;
        if (reply is ErrorReply { Kind: ServerErrorKind.SessionGone }
            && (Int128)idle.Nanos * (1_000_000 + driftPpmMax) <= (Int128)lifetime.Nanos * 1_000_000)
        {
            throw new ViolationException(Name, $"a session with a lifetime of {lifetime.Rounded()} had expired only "
                + $"{idle.RoundedAgainst(lifetime.Rounded())} after its last use");
        }
    }
}
