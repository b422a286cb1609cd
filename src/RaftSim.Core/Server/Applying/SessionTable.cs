using System.Collections.Immutable;

namespace RaftSim.Server;

/// <summary>The cached result of a session command, for deduplication.</summary>
/// <param name="Index">The index at which the command was applied.</param>
/// <param name="Result">The result from the state machine.</param>
/// <param name="IsSkipped">Whether the command was skipped instead.</param>
internal readonly record struct SessionAnswer(LogIndex Index, ReadOnlyMemory<byte> Result, bool IsSkipped = false);

/// <summary>A session as it was after some entry. It is immutable, so a snapshot may keep it.</summary>
/// <param name="Id">The index of the entry that opened it.</param>
/// <param name="Lifetime">Its idle timeout.</param>
/// <param name="UsedAt">The session time of its last use.</param>
/// <param name="OldestOpen">
/// The low watermark: commands with lower sequence numbers have completed and are no longer applied.
/// </param>
/// <param name="Answers">The cached results of the other commands that have been applied.</param>
/// <param name="AnswerBytes">The total length of these results.</param>
internal sealed record Session(
    LogIndex Id,
    Duration Lifetime,
    Duration UsedAt,
    ulong OldestOpen,
    ImmutableSortedDictionary<ulong, SessionAnswer> Answers,
    long AnswerBytes)
{
    /// <summary>
    /// The sequence numbers, from <see cref="OldestOpen"/> on, that were applied and whose results were evicted.
    /// </summary>
    public ImmutableSortedSet<ulong> Forgotten { get; init; } = [];

    /// <summary>The last session time at which the session is still open.</summary>
    public Duration EndsAt => UsedAt + Lifetime;
}

/// <summary>
/// The open client sessions, as replicated state that depends only on the entries. Source: dissertation §6.3.
/// </summary>
internal sealed class SessionTable
{
    private readonly SortedDictionary<LogIndex, Session> _sessions = [];
    private readonly SortedSet<(Duration EndsAt, LogIndex Id)> _ends = [];

    /// <summary>The number of open sessions.</summary>
    public int Count => _sessions.Count;

    /// <summary>
    /// Handles an entry that concerns a session. Returns null if its command must be applied; <see cref="Remember"/> must
    /// then be called with the result. Otherwise returns the final result of the entry.
    /// </summary>
    public ApplyResult? Apply(LogIndex index, SessionUse use)
    {
        Expire(use.SessionTime);
        if (use.Verb == SessionVerb.Open)
        {
            return Open(index, use);
        }

        if (!_sessions.TryGetValue(use.Target.Session, out Session? session))
        {
            return new ApplyResult(index, default, ApplyOutcome.SessionNotOpen);
        }

        switch (use.Verb)
        {
            case SessionVerb.Propose:
                session = Advance(session, use.Target.OldestOpen);
                Put(session with { UsedAt = use.SessionTime });
                return Judge(session, index, use.Target.Number);
            case SessionVerb.Keep:
                Put(Advance(session, use.Target.OldestOpen) with { UsedAt = use.SessionTime });
                return new ApplyResult(index, default);
            case SessionVerb.Close:
                Drop(session);
                return new ApplyResult(index, default);
            default:
                throw new InvariantException($"entry {index} has the unknown session operation {use.Verb}");
        }
    }

    /// <summary>Caches the result of a command that was not a duplicate.</summary>
    public void Remember(
        LogIndex index, in SessionNumber command, ReadOnlyMemory<byte> result, bool forgetsGaps = false,
        ApplyOutcome outcome = ApplyOutcome.Applied)
    {
        Session session = _sessions[command.Session];
        session = session with
        {
            Answers = session.Answers.Add(command.Number, new SessionAnswer(index, result, outcome == ApplyOutcome.Skipped)),
            AnswerBytes = session.AnswerBytes + result.Length,
        };
        while (session.AnswerBytes > Limits.SessionAnswerBytesMax && session.Answers.Count > 1)
        {
            session = forgetsGaps ? Advance(session, session.Answers.First().Key + 1) : ForgetOldestAnswer(session);
        }

        _sessions[command.Session] = session;
    }

    /// <summary>Returns all open sessions, in the order of their IDs.</summary>
    public Session[] Capture() => [.. _sessions.Values];

    /// <summary>Replaces the sessions with captured ones.</summary>
    public void Restore(IEnumerable<Session> sessions)
    {
        _sessions.Clear();
        _ends.Clear();
        foreach (Session session in sessions)
        {
            Put(session);
        }
    }

    private void Expire(Duration now)
    {
        while (_ends.Count > 0 && _ends.Min is (var endsAt, var id) && endsAt < now)
        {
            Drop(_sessions[id]);
        }
    }

    private ApplyResult Open(LogIndex index, SessionUse use)
    {
        if (_sessions.Count >= Limits.SessionsMax)
        {
            return new ApplyResult(index, default, ApplyOutcome.TooManySessions);
        }

        Put(new Session(index, use.Lifetime, use.SessionTime, 1, ImmutableSortedDictionary<ulong, SessionAnswer>.Empty, 0));
        return new ApplyResult(index, default);
    }

    // The sequence number is kept, so that its command is not applied again. A lower one may still be in flight.
    private static Session ForgetOldestAnswer(Session session)
    {
        (ulong number, SessionAnswer answer) = session.Answers.MinBy(static known => known.Value.Index);
        session = session with
        {
            Answers = session.Answers.Remove(number),
            AnswerBytes = session.AnswerBytes - answer.Result.Length,
            Forgotten = session.Forgotten.Add(number),
        };
        while (session.Forgotten.Contains(session.OldestOpen))
        {
            session = Advance(session, session.OldestOpen + 1);
        }

        return session;
    }

    private static Session Advance(Session session, ulong oldestOpen)
    {
        if (oldestOpen <= session.OldestOpen)
        {
            return session;
        }

        ImmutableSortedDictionary<ulong, SessionAnswer> answers = session.Answers;
        long bytes = session.AnswerBytes;
        foreach ((ulong number, SessionAnswer forgotten) in session.Answers)
        {
            if (number >= oldestOpen)
            {
                break;
            }

            answers = answers.Remove(number);
            bytes -= forgotten.Result.Length;
        }

        return session with
        {
            OldestOpen = oldestOpen,
            Answers = answers,
            AnswerBytes = bytes,
            Forgotten = session.Forgotten.IsEmpty
                ? session.Forgotten
                : [.. session.Forgotten.Where(number => number >= oldestOpen)],
        };
    }

    private static ApplyResult? Judge(Session session, LogIndex index, ulong number)
    {
        if (number < session.OldestOpen || session.Forgotten.Contains(number))
        {
            return new ApplyResult(index, default, ApplyOutcome.Forgotten);
        }

        return session.Answers.TryGetValue(number, out SessionAnswer known)
            ? new ApplyResult(index, known.Result, known.IsSkipped ? ApplyOutcome.Skipped : ApplyOutcome.Repeated, known.Index)
            : null;
    }

    private void Put(Session session)
    {
        if (_sessions.TryGetValue(session.Id, out Session? before))
        {
            _ends.Remove((before.EndsAt, before.Id));
        }

        _sessions[session.Id] = session;
        _ends.Add((session.EndsAt, session.Id));
    }

    private void Drop(Session session)
    {
        _ends.Remove((session.EndsAt, session.Id));
        _sessions.Remove(session.Id);
    }
}
