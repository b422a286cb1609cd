namespace RaftSim.WhatIf.Nomad;

/// <summary>Tracks the commits that the leaders of a modelled cluster have acknowledged to clients.</summary>
/// <param name="onDataLoss">
/// Called when a server that lacks acknowledged entries becomes the leader, after disks were wiped.
/// </param>
internal sealed class CommitTracker(Action onDataLoss)
{
    private (Term Term, LogIndex Index) _last;

    /// <summary>The highest committed index. It keeps growing even after committed entries were lost.</summary>
    public LogIndex HighestCommit { get; private set; }

    /// <summary>The number of terms that had a leader.</summary>
    public int Elections { get; private set; }

    /// <summary>Records the commit index of a leader that serves requests.</summary>
    public void RecordCommit(Term term, LogIndex commit)
    {
        if (term >= _last.Term)
        {
            _last = (term, commit);
            HighestCommit = LogIndex.Max(HighestCommit.Next, commit);
        }
    }

    /// <summary>
    /// Records an election and checks the new leader's log. A late winner of an earlier term cannot commit anything.
    /// </summary>
    public void RecordElection(Term term, LogTip tip)
    {
        Elections++;
        if (term > _last.Term && (tip.Term < _last.Term || tip.Index < _last.Index))
        {
            _last = default;
            onDataLoss();
        }
    }
}
