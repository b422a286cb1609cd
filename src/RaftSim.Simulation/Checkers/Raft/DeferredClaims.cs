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
    public bool IsAny { get; private set; }

    /// <summary>The index up to which the server has acknowledged its log; 0 if there is no such claim to check.</summary>
    public LogIndex Acknowledged { get; private set; }

    /// <summary>The index up to which the server has reported the log as committed.</summary>
    public LogIndex Commit { get; private set; }

    /// <summary>Whether the server has sent a message as leader, after it was a candidate before the step.</summary>
    public bool Leads { get; private set; }

    /// <summary>
    /// A server that was sent TimeoutNow although it may lack entries. A leader does this only when it steps down.
    /// </summary>
    public ServerId Called { get; private set; }

    /// <summary>The last log position in the server's pre-vote requests.</summary>
    public LogPosition? Asked { get; private set; }

    /// <summary>Entries that the server has sent, but that were not in its log before the step.</summary>
    public List<ToldEntries> Appends { get; } = [];

    public void Acknowledge(LogIndex index) => (IsAny, Acknowledged) = (true, LogIndex.Max(Acknowledged, index));

    public void TellCommit(LogIndex index) => (IsAny, Commit) = (true, LogIndex.Max(Commit, index));

    public void Lead() => (IsAny, Leads) = (true, true);

    public void Call(ServerId server) => (IsAny, Called) = (true, server);

    public void Ask(LogPosition last) => (IsAny, Asked) = (true, last);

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

        IsAny = true;
        if (Appends.Count < AppendsMax)
        {
            LogPosition previous = new(append.Index, append.LogTerm);
            LogPosition end = ToldEntries.EndOf(append);
            Appends.Add(new(append.Term, previous, end, append.Commit, append.Entries, default));
        }
    }

    public void Clear()
    {
        if (!IsAny)
        {
            return;
        }

        IsAny = false;
        Acknowledged = Commit = LogIndex.Zero;
        Leads = false;
        Called = default;
        Asked = null;
        Appends.Clear();
    }
}
