using System.Collections.Immutable;

namespace RaftSim.Server;

/// <summary>The cached result of a session command, for deduplication.</summary>
/// <param name="Index">The index at which the command was applied.</param>
/// <param name="Result">The result from the state machine.</param>
/// <param name="IsSkipped">Whether the command was skipped instead.</param>
internal readonly record struct CachedResult(LogIndex Index, ReadOnlyMemory<byte> Result, bool IsSkipped = false);

/// <summary>The state of a client session. It is immutable, so a snapshot can read it while entries are applied.</summary>
/// <param name="Id">The index of the entry that opened it, plus <see cref="SessionUse.IdOffset"/>.</param>
/// <param name="IdleTimeout">Its idle timeout.</param>
/// <param name="UsedAt">The session time of its last use.</param>
/// <param name="LowWatermark">
/// The low watermark: commands with lower sequence numbers have completed and are no longer applied.
/// </param>
/// <param name="Results">The cached results of applied commands from the low watermark on, by sequence number.</param>
/// <param name="ResultBytes">The total length of these results.</param>
internal sealed record StoredSession(
    LogIndex Id,
    Duration IdleTimeout,
    Duration UsedAt,
    ulong LowWatermark,
    ImmutableSortedDictionary<ulong, CachedResult> Results,
    long ResultBytes)
{
    /// <summary>
    /// The sequence numbers, from <see cref="LowWatermark"/> on, that were applied and whose results were evicted.
    /// </summary>
    public ImmutableSortedSet<ulong> Evicted { get; init; } = [];

    /// <summary>The last session time at which the session is still open.</summary>
    public Duration ExpiresAt => UsedAt + IdleTimeout;
}

/// <summary>
/// The open client sessions, which deduplicate retried commands. They depend only on the log. Source: dissertation §6.3.
/// </summary>
internal sealed class SessionTable
{
    private readonly SortedDictionary<LogIndex, StoredSession> _sessions = [];
    private readonly SortedSet<(Duration EndsAt, LogIndex Id)> _expiries = [];

    /// <summary>The number of open sessions.</summary>
    public int Count => _sessions.Count;

    /// <summary>
    /// Handles an entry that concerns a session. Returns null if its command must be applied; <see cref="CacheResult"/> must
    /// then be called with the result. Otherwise returns the final result of the entry.
    /// </summary>
    public ApplyResult? Apply(LogIndex index, SessionUse use)
    {
        Expire(use.SessionTime);
        if (use.Verb == SessionVerb.Open)
        {
            return Open(index, use);
        }

        if (!_sessions.TryGetValue(use.Target.Session, out StoredSession? session))
        {
            return new ApplyResult(index, default, ApplyOutcome.SessionNotOpen);
        }

        switch (use.Verb)
        {
            case SessionVerb.Propose:
                session = RaiseLowWatermark(session, use.Target.OldestOpen);
                Put(session with { UsedAt = use.SessionTime });
                return CheckDuplicate(session, index, use.Target.Number);
            case SessionVerb.Keep:
                Put(RaiseLowWatermark(session, use.Target.OldestOpen) with { UsedAt = use.SessionTime });
                return new ApplyResult(index, default);
            case SessionVerb.Close:
                Drop(session);
                return new ApplyResult(index, default);
            default:
                throw new InvariantException($"entry {index} has the unknown session operation {use.Verb}");
        }
    }

    /// <summary>
    /// Caches the result of a command that was not a duplicate, and evicts results while the session exceeds its size limit.
    /// <see cref="SessionUse.EvictsLowerNumbers"/> selects the eviction rule.
    /// </summary>
    public void CacheResult(
        LogIndex index, in SessionNumber command, ReadOnlyMemory<byte> result, bool evictsLowerNumbers = false,
        ApplyOutcome outcome = ApplyOutcome.Applied)
    {
        StoredSession session = _sessions[command.Session];
        session = session with
        {
            Results = session.Results.Add(command.Number, new CachedResult(index, result, outcome == ApplyOutcome.Skipped)),
            ResultBytes = session.ResultBytes + result.Length,
        };
        while (session.ResultBytes > Limits.SessionAnswerBytesMax && session.Results.Count > 1)
        {
            session = evictsLowerNumbers
                ? RaiseLowWatermark(session, session.Results.First().Key + 1)
                : EvictOldestResult(session);
        }

        _sessions[command.Session] = session;
    }

    /// <summary>Returns all open sessions, in the order of their IDs.</summary>
    public StoredSession[] Capture() => [.. _sessions.Values];

    /// <summary>Replaces the sessions with captured ones.</summary>
    public void Restore(IEnumerable<StoredSession> sessions)
    {
        _sessions.Clear();
        _expiries.Clear();
        foreach (StoredSession session in sessions)
        {
            Put(session);
        }
    }

    private void Expire(Duration now)
    {
        while (_expiries.Count > 0 && _expiries.Min is (var expiresAt, var id) && expiresAt < now)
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

        LogIndex id = index + use.IdOffset;
        Put(new StoredSession(id, use.Lifetime, use.SessionTime, 1, ImmutableSortedDictionary<ulong, CachedResult>.Empty, 0));
        return new ApplyResult(index, default);
    }

    // Drops the result but keeps its sequence number in Evicted, so that a retry is not applied again. Raising the low watermark
    // past it instead would also reject commands with lower numbers, which may still be in flight.
    private static StoredSession EvictOldestResult(StoredSession session)
    {
        (ulong number, CachedResult oldest) = session.Results.MinBy(static cached => cached.Value.Index);
        session = session with
        {
            Results = session.Results.Remove(number),
            ResultBytes = session.ResultBytes - oldest.Result.Length,
            Evicted = session.Evicted.Add(number),
        };
        while (session.Evicted.Contains(session.LowWatermark))
        {
            session = RaiseLowWatermark(session, session.LowWatermark + 1);
        }

        return session;
    }

    private static StoredSession RaiseLowWatermark(StoredSession session, ulong lowWatermark)
    {
        if (lowWatermark <= session.LowWatermark)
        {
            return session;
        }

        ImmutableSortedDictionary<ulong, CachedResult> results = session.Results;
        long bytes = session.ResultBytes;
        foreach ((ulong number, CachedResult evicted) in session.Results)
        {
            if (number >= lowWatermark)
            {
                break;
            }

            results = results.Remove(number);
            bytes -= evicted.Result.Length;
        }

        return session with
        {
            LowWatermark = lowWatermark,
            Results = results,
            ResultBytes = bytes,
            Evicted = session.Evicted.IsEmpty
                ? session.Evicted
                : [.. session.Evicted.Where(number => number >= lowWatermark)],
        };
    }

    private static ApplyResult? CheckDuplicate(StoredSession session, LogIndex index, ulong number)
    {
        if (number < session.LowWatermark || session.Evicted.Contains(number))
        {
            return new ApplyResult(index, default, ApplyOutcome.Forgotten);
        }

        return session.Results.TryGetValue(number, out CachedResult cached)
            ? new ApplyResult(index, cached.Result, cached.IsSkipped ? ApplyOutcome.Skipped : ApplyOutcome.Repeated, cached.Index)
            : null;
    }

    private void Put(StoredSession session)
    {
        if (_sessions.TryGetValue(session.Id, out StoredSession? before))
        {
            _expiries.Remove((before.ExpiresAt, before.Id));
        }

        _sessions[session.Id] = session;
        _expiries.Add((session.ExpiresAt, session.Id));
    }

    private void Drop(StoredSession session)
    {
        _expiries.Remove((session.ExpiresAt, session.Id));
        _sessions.Remove(session.Id);
    }
}
