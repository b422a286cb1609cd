namespace RaftSim.Server;

/// <summary>Whether this server asks a cluster for admission, and why.</summary>
internal sealed class JoinWish(ThisServer self)
{
    // Whether a listed server belongs to a cluster. A server with an empty folder then asks for admission, because the
    // leader may not list it.
    private bool _hasMetCluster;

    // Set while an empty server asks to join only because a cluster has written to its former self.
    private MonoTime? _formerClusterHeardAt;
    private MonoTime _checkedAt;

    /// <summary>Whether this server has decided to join. This lasts until a leader has it in its configuration.</summary>
    public bool Asks { get; private set; }

    /// <summary>What its announcements say.</summary>
    public JoinIntent Intent => Asks || (self.IsEmpty && _hasMetCluster) ? JoinIntent.Asks : JoinIntent.None;

    /// <summary>Asks from now on, because of the settings, an operator's request or an invitation.</summary>
    public void Ask() => Asks = true;

    /// <summary>Asks from now on, because a cluster still writes to the server that had this address, or has answered.</summary>
    public void AskFormerCluster(MonoTime now) => (Asks, _formerClusterHeardAt) = (true, now);

    /// <summary>Records a sign of life of that cluster.</summary>
    public void HearFormerCluster(MonoTime now) => _formerClusterHeardAt = _formerClusterHeardAt is null ? null : now;

    /// <summary>
    /// Stops asking if that cluster has fallen silent, and returns whether it did. The cluster may be gone, or unable to admit
    /// this server. It must not keep the listed servers from forming one forever. Called with every announcement.
    /// </summary>
    public bool TryGiveUpFormerCluster(MonoTime now)
    {
        // A server that was paused has not asked, so it got no answer. Giving up for that would form a second cluster.
        if (now - _checkedAt > self.Options.AnnounceInterval + self.Options.FailureTimeout)
        {
            HearFormerCluster(now);
        }

        _checkedAt = now;
        _formerClusterHeardAt = self.Cluster.IsNone ? _formerClusterHeardAt : null;
        bool isSilent = now - _formerClusterHeardAt > self.Options.FailureTimeout * 2;
        if (isSilent)
        {
            (_formerClusterHeardAt, Asks) = (null, false);
        }

        return isSilent;
    }

    /// <summary>Records that a listed server belongs to a cluster.</summary>
    public void NoteListedCluster() => _hasMetCluster = true;

    public void NoteAdmitted() => Asks = false;
}
