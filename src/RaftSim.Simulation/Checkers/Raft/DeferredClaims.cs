using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// What a server has claimed in its messages during the current step. These claims can be checked only after the step,
/// because the step may have changed what they refer to.
/// </summary>
internal sealed class DeferredClaims
{
    private const int AppendsMax = 64;

    /// <summary>Whether there are any claims.</summary>
    public bool HasAny { get; private set; }

    /// <summary>The index up to which the server has acknowledged its log; 0 if there is no such claim to check.</summary>
    public LogIndex Acknowledged { get; private set; }

    /// <summary>The index up to which the server has reported the log as committed.</summary>
    public LogIndex Commit { get; private set; }

    /// <summary>Whether the server has sent a message as leader, after it was a candidate before the step.</summary>
    public bool ClaimsLeadership { get; private set; }

    /// <summary>
    /// A server that was sent TimeoutNow although it may lack entries. A leader does this only when it steps down.
    /// </summary>
    public ServerId TimeoutNowTarget { get; private set; }

    /// <summary>The last log position in the server's pre-vote requests.</summary>
    public LogPosition? PreVotePosition { get; private set; }

    /// <summary>Entries that the server has sent, but that were not in its log before the step.</summary>
    public List<AppendContent> Appends { get; } = [];

    public void Acknowledge(LogIndex index)
    {
        HasAny = true;
        Acknowledged = LogIndex.Max(Acknowledged, index);
    }

    public void RecordCommit(LogIndex index)
    {
        HasAny = true;
        Commit = LogIndex.Max(Commit, index);
    }

    public void ClaimLeadership()
    {
        HasAny = true;
        ClaimsLeadership = true;
    }

    public void RecordTimeoutNow(ServerId server)
    {
        HasAny = true;
        TimeoutNowTarget = server;
    }

    public void RecordPreVote(LogPosition last)
    {
        HasAny = true;
        PreVotePosition = last;
    }

    /// <summary>
    /// Records sent entries; the same entries for several servers count once. Appends beyond the capacity are not checked.
    /// </summary>
    public void Append(in RaftMessage append)
    {
        if (Appends.Count > 0 && Appends[^1] is { } last
            && last.Previous.Index == append.Index && last.Previous.Term == append.LogTerm
            && last.Entries.Equals(append.Entries))
        {
            return;
        }

        HasAny = true;
        if (Appends.Count < AppendsMax)
        {
            LogPosition previous = new(append.Index, append.LogTerm);
            LogPosition end = AppendContent.EndOf(append);
            Appends.Add(new(append.Term, previous, end, append.Commit, append.Entries, default));
        }
    }

    public void Clear()
    {
        if (!HasAny)
        {
            return;
        }

        HasAny = false;
        Acknowledged = LogIndex.Zero;
        Commit = LogIndex.Zero;
        ClaimsLeadership = false;
        TimeoutNowTarget = default;
        PreVotePosition = null;
        Appends.Clear();
    }
}
