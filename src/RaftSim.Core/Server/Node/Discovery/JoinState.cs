namespace RaftSim.Server;

/// <summary>Tracks whether this server is requesting admission to a cluster, and why.</summary>
internal sealed class JoinState(ThisServer self)
{
    // Whether an initial peer already belongs to a cluster. A server with an empty data directory then requests admission,
    // because it may not be in the leader's peer list.
    private bool _hasFoundCluster;

    // Set while a server with an empty log is joining only because a cluster has sent messages to its predecessor at this
    // address.
    private MonoTime? _formerClusterHeardAt;

    /// <summary>Whether this server has decided to join. This lasts until its admission is committed.</summary>
    public bool IsJoining { get; private set; }

    /// <summary>
    /// The highest index that a member knew to be committed while an operator's request for this server's join was open; 0 if
    /// there was none. The request overrides only the removals up to that index.
    /// </summary>
    public LogIndex OperatorJoinIndex { get; private set; }

    /// <summary>The intent to put in announcements.</summary>
    public JoinIntent Intent => IsJoining || (self.HasEmptyLog && _hasFoundCluster) ? JoinIntent.Asks : JoinIntent.None;

    /// <summary>Starts requesting admission, because of the settings.</summary>
    public void BeginJoin() => IsJoining = true;

    /// <summary>Starts requesting admission, because an operator has sent a join request to this server or to a member.</summary>
    /// <param name="fromMember">A member's invitation, or its response while the request is open.</param>
    public void BeginOperatorJoin(Announcement fromMember)
    {
        IsJoining = true;
        OperatorJoinIndex = LogIndex.Max(OperatorJoinIndex, fromMember.Committed.Index);
    }

    /// <summary>
    /// Starts requesting admission, because a cluster still sends messages to the previous server at this address, or has
    /// responded to a probe.
    /// </summary>
    public void BeginRejoin(MonoTime now)
    {
        IsJoining = true;
        _formerClusterHeardAt = now;
    }

    /// <summary>Records contact with that former cluster.</summary>
    public void RecordFormerClusterContact(MonoTime now) => _formerClusterHeardAt = _formerClusterHeardAt is null ? null : now;

    /// <summary>
    /// Stops requesting admission if the former cluster has timed out, and returns whether it did. That cluster may no longer
    /// exist, or be unable to admit this server, and must not block the initial peers' bootstrap forever. Called with every
    /// announcement.
    /// </summary>
    public bool TryAbortRejoin(MonoTime now)
    {
        if (!self.Cluster.IsNone)
        {
            _formerClusterHeardAt = null;
        }

        // A paused server sent no requests, so it got no responses. Timing out for that reason would bootstrap a second cluster.
        bool isSilent = self.Listening.Elapsed(_formerClusterHeardAt, now) > self.Options.FailureTimeout * 2;
        if (isSilent)
        {
            _formerClusterHeardAt = null;
            IsJoining = false;
        }

        return isSilent;
    }

    /// <summary>Records that an initial peer already belongs to a cluster.</summary>
    public void RecordPeerInCluster() => _hasFoundCluster = true;

    public void RecordAdmitted() => IsJoining = false;
}
