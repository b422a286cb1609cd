namespace RaftSim.DotNext;

/// <summary>What a leader knows of one follower in one term. One task at a time writes it, and any thread may read it.</summary>
/// <param name="clock">The server's clock.</param>
internal sealed class MemberProgress(Func<MonoTime> clock)
{
    private long _match;
    private long _lostMatch;
    private long _respondedAt = -1;

    /// <summary>The last index that the follower has on disk.</summary>
    public long Match => Volatile.Read(ref _match);

    /// <summary>The time of the follower's last response; <see langword="null"/> if it never responded.</summary>
    public MonoTime? RespondedAt
    {
        get
        {
            long nanos = Volatile.Read(ref _respondedAt);
            return nanos >= 0 ? new MonoTime(nanos) : null;
        }
    }

    /// <summary>Voids the match index of a follower that has lost entries that it had acknowledged.</summary>
    public void RecordLoss() => Volatile.Write(ref _lostMatch, Interlocked.Exchange(ref _match, 0));

    /// <summary>Returns the match index before the last loss once; otherwise 0.</summary>
    public long TakeLostMatch() => Interlocked.Exchange(ref _lostMatch, 0);

    /// <summary>Records a response, and the last index that it acknowledges; 0 for none.</summary>
    public void RecordResponse(long ackedIndex)
    {
        Volatile.Write(ref _respondedAt, clock().Nanos);
        if (ackedIndex > 0)
        {
            Volatile.Write(ref _match, ackedIndex);
        }
    }
}
