using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Tracks the client sessions in the committed log. A session is open until it is closed or has been unused for more than its
/// lifetime, and it evicts the sequence numbers below the oldest open one. Every reply must be the outcome of an entry that
/// was committed after the request, and only commands of open sessions are applied. Source: dissertation §6.3.
/// </summary>
internal sealed class SessionReplyChecker(IReadOnlyWorld world, CommitHistory history) : IReplyChecker
{
    private readonly Lookup<LogIndex, Session> _sessions = new();

    // The last entry for each use of a session and each outcome. The outcome is the rejection reason, or none.
    private readonly Lookup<(SessionVerb Verb, SessionNumber Target, ReasonCode Outcome), LogIndex> _entries = new();
    private readonly Lookup<LogIndex, ReasonCode> _rejected = new();
    private readonly WireDecoder _decoder = new();
    private LogIndex _replayed;
    private Duration _time;

    /// <inheritdoc/>
    public string Name => "session-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Applied(in AppliedObservation observation)
    {
        if (observation.Entry.Session is not { } use)
        {
            return;
        }

        Replay();
        if (_rejected.TryFind(observation.Entry.Index, out ReasonCode reason))
        {
            throw new ViolationException(Name, $"server {observation.Server} applied number {use.Target.Number} of session "
                + $"{use.Target.Session} at index {observation.Entry.Index}, but had to refuse it: {reason}");
        }
    }

    /// <inheritdoc/>
    public string? CheckDelivered(TrackedCall call, ServerReply reply)
    {
        HasJudged = true;
        Replay();
        ReasonCode outcome = reply is ErrorReply error ? error.Reason : ReasonCode.None;
        bool lacksReason = reply is ErrorReply && outcome == ReasonCode.None;
        bool isValid = !lacksReason && call.Request switch
        {
            OpenSessionRequest open =>
                TryFind(((SessionReply)reply).Session, out Session opened) && opened.Lifetime == open.Lifetime,
            KeepSessionRequest keep => Has(SessionVerb.Keep, new(keep.Session, 0, keep.OldestOpen), outcome),
            CloseSessionRequest close => Has(SessionVerb.Close, new(close.Session, 0, 0), outcome),

            // Large results are evicted early, and only a user-supplied state machine produces them.
            ProposeRequest { Session: { } number } => Has(SessionVerb.Propose, number, outcome)
                || (outcome == ReasonCode.NumberForgotten && world.HasUserMachine
                    && Has(SessionVerb.Propose, number, ReasonCode.None)),
            _ => false,
        };
        return isValid ? null : $"no entry after index {call.Committed} had that outcome";

        bool Has(SessionVerb verb, SessionNumber target, ReasonCode reason) =>
            _entries.TryFind((verb, target, reason), out LogIndex index) && index > call.Committed;
    }

    private bool TryFind(LogIndex id, out Session session) => _sessions.TryFind(world.Restores.OpeningOf(id), out session);

    private void Replay()
    {
        while (_replayed < history.Last)
        {
            _replayed = _replayed.Next;
            if (history.EntryAt(_replayed) is { Kind: EntryKind.Command } entry
                && _decoder.DecodeCommand(entry.Payload) is SessionCommand { Use: var use })
            {
                if (use.ClusterTime > _time)
                {
                    _time = use.ClusterTime;
                }

                ReasonCode outcome = Replay(use);
                _entries[(use.Verb, use.Target, outcome)] = _replayed;
                if (outcome != ReasonCode.None)
                {
                    _rejected[_replayed] = outcome;
                }
            }
        }
    }

    private ReasonCode Replay(SessionUse use)
    {
        if (use.Verb == SessionVerb.Open)
        {
            _sessions[_replayed] = new Session(use.Lifetime) { UsedAt = _time };
            return ReasonCode.None;
        }

        if (!TryFind(use.Target.Session, out Session session) || session.IsClosed
            || _time - session.UsedAt > session.Lifetime)
        {
            return use.Verb == SessionVerb.Close ? ReasonCode.None : ReasonCode.SessionNotOpen;
        }

        session.IsClosed = use.Verb == SessionVerb.Close;
        session.UsedAt = _time;
        session.OldestOpen = Math.Max(session.OldestOpen, use.Target.OldestOpen);
        return use.Verb == SessionVerb.Propose && use.Target.Number < session.OldestOpen
            ? ReasonCode.NumberForgotten
            : ReasonCode.None;
    }

    private sealed class Session(Duration lifetime)
    {
        public Duration Lifetime => lifetime;

        public Duration UsedAt { get; set; }

        public ulong OldestOpen { get; set; }

        public bool IsClosed { get; set; }
    }
}
