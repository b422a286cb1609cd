namespace RaftSim.Server;

/// <summary>
/// Tracks whether an operator has asked for a new cluster, here or on another initial peer. Empty data directories cannot tell a
/// first start from lost disks, so only an operator can decide. See docs/internals/decisions/0002-forming-a-cluster.md.
/// </summary>
internal sealed class InitRequests(ThisServer self, Reporter events, MemberDirectory members)
{
    // The other initial peers that have announced an empty log.
    private readonly SortedSet<ServerAddress> _emptyPeers = [];
    private MonoTime? _peerRequestAt;
    private MonoTime? _dataHeardAt;
    private MonoTime? _knownSince;

    // Whether this server has had a log. It then has no request, and never reads the file again.
    private bool _isClosed;

    /// <summary>Whether this server's own request was pending at the latest <see cref="Poll"/>.</summary>
    public bool HasOwn { get; private set; }

    /// <summary>The date of a request that was ignored at the latest <see cref="Poll"/>, as a text.</summary>
    public string? ExpiredDate { get; private set; }

    /// <summary>
    /// Since when a bootstrap has been permitted without interruption; <see langword="null"/> if it is not. A server without a
    /// data directory needs no permission.
    /// </summary>
    public MonoTime? PermittedSince => self.Options.InitRequest is null ? self.StartedAt : _knownSince;

    /// <summary>Whether this server has no data, hears from no server that has any, and knows of no request.</summary>
    public bool IsAwaited =>
        self.Options is { InitRequest: not null, MayBootstrap: true } && self.HasEmptyLog && self.Cluster.IsNone
        && _knownSince is null && !IsRecent(_dataHeardAt);

    // Whether this server has done its part for a bootstrap. The first data that it then hears of is that of the new cluster.
    private bool HasAgreed => _emptyPeers.Count > 0 && _emptyPeers.Count >= self.Options.Peers.Count - 1
        && _knownSince is { } since && self.HandledAt >= self.Listening.Deadline(since, self.Options.FormationDelay);

    /// <summary>Reads this server's own request.</summary>
    public void Poll()
    {
        CloseIfMember();
        if (_isClosed || self.Options.InitRequest is not { } request)
        {
            return;
        }

        HasOwn = request.IsPending();
        ExpiredDate = HasOwn ? null : request.DescribeExpiredDate();
        if (HasOwn && !self.Options.MayBootstrap)
        {
            Withdraw("it is not one of the initial peers");
        }
        else if (HasOwn && IsRecent(_dataHeardAt))
        {
            Withdraw("it hears from a server that has data");
        }

        Update();
    }

    /// <summary>Deletes the request of a server that has a log. It would otherwise take effect if the log were lost.</summary>
    public void CloseIfMember()
    {
        if (!_isClosed && !self.HasEmptyLog)
        {
            _isClosed = true;
            HasOwn = false;
            self.Options.InitRequest?.Withdraw();
        }
    }

    /// <summary>Notes if the sender of any message has data, also if the message is meant for another server.</summary>
    public void RecordSender(in Envelope envelope)
    {
        if (_isClosed || self.Options.InitRequest is null)
        {
            return;
        }

        // Only announcements are sent without a log.
        if (envelope.Message.Body is not Announcement { IsEmpty: true })
        {
            // The request may be newer than the latest poll.
            if (!IsRecent(_dataHeardAt))
            {
                Withdraw($"the server at {envelope.FromAddress} has data", isFulfilled: HasAgreed);
            }

            _dataHeardAt = self.HandledAt;
            _peerRequestAt = null;
            _emptyPeers.Clear();
            Update();
        }
        else if (members.IsInitialPeer(envelope.FromAddress) && !envelope.FromAddress.IsSameAs(self.Options.Address))
        {
            _emptyPeers.Add(envelope.FromAddress);
        }
    }

    /// <summary>Handles the announcement of a server that has a request.</summary>
    public void RecordRequestOf(ServerAddress address)
    {
        if (members.IsInitialPeer(address))
        {
            _peerRequestAt = self.HandledAt;
        }
        else if (HasOwn && !self.Options.IsInitialServer)
        {
            // Each would form a cluster of its own.
            Withdraw($"the server at {address} has one, too: initialize only one server");
        }

        Update();
    }

    /// <summary>Warns once that this server waits, unless it is still listening for its former cluster.</summary>
    public void ReportIfAwaited()
    {
        if (IsAwaited && self.Listening.Elapsed(self.StartedAt, self.HandledAt) >= self.Options.FormationDelay)
        {
            MembershipReason reason = DescribeAwaited();
            events.ReportRefusal(
                EventAction.FormCluster, ReasonCode.NotInitialized, $"{reason.Message}. {reason.Remedy}", self.Id);
        }
    }

    /// <summary>Returns the cause and the remedies for a server that <see cref="IsAwaited"/>.</summary>
    public MembershipReason DescribeAwaited() => new(
        MembershipReasonKind.Empty, self.Options.Address, $"{self.Options.Name} {MembershipRemedies.DescribeNoData(ExpiredDate)}",
        MembershipRemedies.ForNoData(self.Options.InitRequest!.QuotedDirectory));

    private void Withdraw(string cause, bool isFulfilled = false)
    {
        HasOwn = false;
        if (self.Options.InitRequest!.Withdraw() && !isFulfilled)
        {
            events.Raise(ServerEventKind.Refused, new(EventAction.FormCluster, EventPhase.Refused),
                $"{self.Options.Name} withdraws the request for a new cluster, because {cause}", self.Id);
        }
    }

    private void Update() =>
        _knownSince = (HasOwn || IsRecent(_peerRequestAt)) && !IsRecent(_dataHeardAt) ? _knownSince ?? self.HandledAt : null;

    // Both kinds of sender repeat their message at every announce interval.
    private bool IsRecent(MonoTime? time) => self.HandledAt - time <= self.Options.AnnounceInterval * 3;
}
