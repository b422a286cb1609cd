namespace RaftSim.Simulation.Nomad;

/// <summary>What the leaders of a modelled cluster have confirmed to callers.</summary>
/// <param name="lost">Called when a server becomes the leader although it lacks some of that, after disks were wiped.</param>
internal sealed class CommitRecord(Action lost)
{
    private (Term Term, LogIndex Index) _last;

    /// <summary>The highest committed index. It keeps growing even after committed entries were lost.</summary>
    public LogIndex Progress { get; private set; }

    /// <summary>The number of terms that had a leader.</summary>
    public int Elections { get; private set; }

    /// <summary>Notes the commit index of a leader that serves requests.</summary>
    public void Note(Term term, LogIndex commit)
    {
        if (term >= _last.Term)
        {
            _last = (term, commit);
            Progress = LogIndex.Max(Progress.Next, commit);
        }
    }

    /// <summary>Notes the log of a new leader. One that has won an earlier term late will not commit anything.</summary>
    public void Elected(Term term, LogTip tip)
    {
        Elections++;
        if (term > _last.Term && (tip.Term < _last.Term || tip.Index < _last.Index))
        {
            _last = default;
            lost();
        }
    }
}
