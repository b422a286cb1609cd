using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a session that its client has not closed expires only after it has been idle for its whole lifetime.
/// </summary>
/// <param name="driftPpmMax">How much faster than true time a clock may run.</param>
internal sealed class SessionExpiry(int driftPpmMax) : IBuiltInChecker
{
    private readonly Lookup<SimSession, MonoTime> _usedAt = new();

    /// <inheritdoc/>
    public string Name => "sessions-last";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) => listeners.SessionReplied += CheckReply;

    private void CheckReply(SimSession session, ServerReply reply, MonoTime requestedAt)
    {
        HasJudged |= reply is CommandReply or DoneReply;
        _ = _usedAt.TryFind(session, out MonoTime usedAt);
        if (reply is not ErrorReply)
        {
            _usedAt[session] = MonoTime.Max(usedAt, requestedAt);
            return;
        }

        // Session time passes no faster than the fastest of the clocks.
        Duration idle = session.Now - usedAt;
        Duration lifetime = session.Lifetime;
        if (reply is ErrorReply { Kind: ServerErrorKind.SessionGone }
            && (Int128)idle.Nanos * (1_000_000 + driftPpmMax) <= (Int128)lifetime.Nanos * 1_000_000)
        {
            throw new ViolationException(Name, $"a session with a lifetime of {lifetime.Rounded()} had expired only "
                + $"{idle.RoundedAgainst(lifetime.Rounded())} after its last use");
        }
    }
}
