using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>The follow-up that an announcement requires.</summary>
internal enum AnnouncementOutcome
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>The sender is in the configuration and at its effective address (see <see cref="MemberAddresses"/>).</summary>
    FromMember,

    /// <summary>The sender is any other server, which a leader may admit.</summary>
    FromNonMember,

    /// <summary>This server has started writing the initial configuration.</summary>
    BootstrapStarted,
}

/// <summary>
/// Peer discovery. Decides when and to which servers this server announces itself, and dispatches incoming announcements to the
/// components that handle them.
/// </summary>
internal sealed class Discovery
{
    private readonly ThisServer _self;
    private readonly Reporter _events;
    private readonly MemberDirectory _members;
    private readonly DurableLog _log;
    private readonly GracefulLeave _leave;
    private readonly Compatibility _compatibility;
    private readonly JoinState _joinState;
    private readonly JoinContacts _contacts;
    private readonly ClusterBootstrap _bootstrap;
    private readonly Inquiries _inquiries;
    private MonoTime _announceAt;
    private MonoTime _peerUpdateAt = MonoTime.Never;
    private bool _hasAnnounced;

    public Discovery(
        ThisServer self, SkipState skips, Reporter events, IdGenerator identities, MemberDirectory members, ServerOutbox outbox,
        DurableLog log, GracefulLeave leave, Compatibility compatibility, Shutdown shutdown)
    {
        _self = self;
        _events = events;
        _members = members;
        _log = log;
        _leave = leave;
        _compatibility = compatibility;
        _joinState = new JoinState(self);
        _contacts = new JoinContacts(self, members, _joinState);
        Init = new InitRequests(self, events, members);
        Reasons = new MembershipReasons(self, members, _contacts, Init);
        _bootstrap = new ClusterBootstrap(self, events, identities, members, log, _joinState, Init, Reasons);
        Announcer = new Announcer(self, skips, members, outbox, _joinState, Init, _bootstrap);
        JoinAttempts attempts = new(self, events, Reasons);
        Joining = new JoinCoordinator(
            self, events, members, outbox, compatibility, _joinState, Init, Announcer, _contacts, attempts, Reasons);
        OperatorJoins = new OperatorJoins(self, Announcer, attempts, Joining);
        _inquiries = new Inquiries(self, members, compatibility, _joinState, Announcer, _contacts, attempts);
        Misrouted = new MisroutedMessageHandler(self, events, members, outbox, _joinState, Announcer, Joining, Reasons);
        DuplicateIds duplicates = new(self, events, Announcer, _contacts, attempts, Reasons);
        Clones = new CloneDetector(self, events, members, Announcer, Joining, duplicates, Reasons);
        Recovery = new RecoveryGuard(self, events, shutdown, Announcer, Reasons);
    }

    public InitRequests Init { get; }

    public MembershipReasons Reasons { get; }

    public Announcer Announcer { get; }

    public JoinCoordinator Joining { get; }

    public OperatorJoins OperatorJoins { get; }

    public MisroutedMessageHandler Misrouted { get; }

    public CloneDetector Clones { get; }

    public RecoveryGuard Recovery { get; }

    /// <summary>When <see cref="Tick"/> is due.</summary>
    public MonoTime NextDeadline => MonoTime.Min(NextAnnouncement, _bootstrap.NextDeadline);

    private MonoTime NextAnnouncement => MonoTime.Min(_announceAt, _peerUpdateAt);

    /// <summary>Starts discovery. Returns whether this server has started to bootstrap a cluster.</summary>
    public bool Start(MonoTime now)
    {
        Joining.Start();
        Init.Poll();
        _announceAt = now;
        if (_self.HasEmptyLog && Joining.CanBootstrap && !Init.IsAwaited && _self.Options.FormationDelay > Duration.Zero)
        {
            _events.Raise(ServerEventKind.Membership, new(EventAction.FormCluster, EventPhase.Issued),
                $"{_self.Options.Name} listens for {_self.Options.FormationDelay} before it forms a cluster, "
                + "in case it had one before");
        }

        _bootstrap.TryEndDelay(now);
        return _bootstrap.TryBegin(Joining.CanBootstrap);
    }

    /// <summary>Announces this server. Returns whether it has started to bootstrap a cluster.</summary>
    public bool Tick(MonoTime now)
    {
        if (now >= _announceAt)
        {
            Init.Poll();
            Init.ReportIfAwaited();
        }

        // The server that writes the initial configuration waits for the end of every peer's delay.
        if (_bootstrap.TryEndDelay(now) || now >= NextAnnouncement)
        {
            SendAnnouncements(now);
        }

        return _bootstrap.TryBegin(Joining.CanBootstrap);
    }

    /// <summary>Handles the announcement of another server.</summary>
    public AnnouncementOutcome HandleAnnouncement(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        _contacts.RecordResponse(envelope.FromAddress);
        _contacts.RecordResponse(announcement.AskedAt);
        if (announcement.HasInitRequest && _self.HasEmptyLog)
        {
            Init.RecordRequestOf(envelope.FromAddress);
            if (_bootstrap.TryEndDelay(now))
            {
                _peerUpdateAt = now;
            }
        }

        if (TryHandleInquiry(envelope, announcement) || _inquiries.TryHandleResponse(envelope, announcement))
        {
            return AnnouncementOutcome.None;
        }

        AnnouncementOutcome outcome = Dispatch(envelope, announcement, now);
        if (outcome == AnnouncementOutcome.FromMember && !announcement.IsTooOld)
        {
            Reasons.Prune(now, envelope.FromAddress);
        }

        return outcome;
    }

    // An inquiry gets a response. It is not recorded, so neither a bootstrap nor a leader can include its sender.
    private bool TryHandleInquiry(in Envelope received, Announcement announcement)
    {
        if (announcement.InquiringCluster.IsNone)
        {
            return false;
        }

        Envelope envelope = received with { Cluster = announcement.InquiringCluster };
        if (!RefuseIfOtherEngine(envelope, announcement) && !Misrouted.RefuseIfForeignCluster(envelope, announcement))
        {
            Recovery.ReportIfRecovered(envelope, announcement.Name, announcement.Committed.Term);
            Announcer.Respond(envelope, announcement);
        }

        return true;
    }

    private AnnouncementOutcome Dispatch(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        // A join request may use any host name that resolves to this server. All other announcements target one exact address.
        if (announcement.Intent == JoinIntent.None && !envelope.ToAddress.IsSameAs(_self.Options.Address))
        {
            Misrouted.ReportWrongRoute(envelope, now);
        }

        if (Recovery.StopIfRequired(announcement))
        {
            return AnnouncementOutcome.None;
        }

        OperatorJoins.HandleAnnouncement(envelope, announcement);
        Joining.HandleAnnouncement(envelope, announcement, now);
        if (RefuseIfOtherEngine(envelope, announcement) || Misrouted.RefuseIfForeignCluster(envelope, announcement)
            || Recovery.RefuseIfReplaced(envelope, announcement))
        {
            return AnnouncementOutcome.None;
        }

        Record(envelope, announcement, now);
        if (announcement.IsTooOld)
        {
            return RefuseTooOld(envelope, announcement, now);
        }

        // A server that was down for a long time may know only followers. Only the leader can re-add it at a new address.
        if (!announcement.LeaderAt.IsNone && !_self.HasEmptyLog && _self.Raft.Leader.IsNone)
        {
            Joining.AddContact(announcement.LeaderAt);
        }

        PeerIdentity identity = new(envelope.FromAddress, envelope.From, envelope.FromDisk);
        bool isNewPeer = _bootstrap.First.Heard(identity, announcement);
        if (!announcement.IsEmpty && _members.IsInitialPeer(envelope.FromAddress))
        {
            _joinState.RecordPeerInCluster();
        }

        if (announcement.WantsAnswer)
        {
            Announcer.Respond(envelope, announcement);
        }

        if (!_self.HasEmptyLog)
        {
            return _members.TryAcceptAddress(envelope, now) ? AnnouncementOutcome.FromMember : AnnouncementOutcome.FromNonMember;
        }

        // The server that writes the initial configuration must learn quickly which peers this one has discovered, so updates to
        // it are batched with a short delay. All other servers get only the periodic announcement: with hundreds of servers,
        // every change would otherwise cause all-to-all traffic.
        if (isNewPeer)
        {
            _peerUpdateAt = MonoTime.Min(_peerUpdateAt, now + (_self.Options.AnnounceInterval / 50));
        }

        if (Joining.CanBootstrap && (announcement.Intent != JoinIntent.Asks || _members.IsInitialPeer(envelope.FromAddress)))
        {
            _bootstrap.ReportBlockedReason(envelope, announcement);
            return _bootstrap.TryBegin(Joining.CanBootstrap) ? AnnouncementOutcome.BootstrapStarted : AnnouncementOutcome.None;
        }

        return AnnouncementOutcome.None;
    }

    private void Record(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        Member member = _members.RecordContact(envelope, now);
        if (!string.Equals(member.Announcement?.Name, announcement.Name, StringComparison.Ordinal))
        {
            ReportDuplicateName(envelope, announcement);
        }

        member.Announcement = announcement;
        member.AnnouncedAt = now;
        if (!announcement.CloneAddress.IsNone && !announcement.CloneAddress.IsSameAs(_self.Options.Address))
        {
            Clones.RecordClone(announcement.CloneAddress, isOriginal: false, now);
        }
    }

    // The sender reaches neither a bootstrap nor admission. A member's version still counts, because it may be upgraded only to
    // a release that lacks the newest commands.
    private AnnouncementOutcome RefuseTooOld(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        string text = Compatibility.DescribeTooOld(envelope, announcement);
        _events.ReportRefusal(EventAction.Contact, ReasonCode.OlderRelease, text, envelope.From);
        Reasons.RecordMismatch(envelope, announcement, ReasonCode.OlderRelease, text);
        if (announcement.WantsAnswer)
        {
            Announcer.Respond(envelope, announcement, text, ReasonCode.OlderRelease);
        }

        return _members.TryAcceptAddress(envelope, now) ? AnnouncementOutcome.FromMember : AnnouncementOutcome.None;
    }

    // The announcement of a server of another engine is not recorded, so neither a bootstrap nor a leader can include it.
    private bool RefuseIfOtherEngine(in Envelope envelope, Announcement announcement)
    {
        if (_compatibility.FindEngineMismatch(envelope, announcement) is not { } text)
        {
            return false;
        }

        // JoinCoordinator reports responses and invitations.
        if (announcement.AskedAt.IsNone && announcement.Intent != JoinIntent.Invites)
        {
            EventAction action = (_self.HasEmptyLog, announcement.IsEmpty) switch
            {
                (true, true) => EventAction.FormCluster,
                (true, false) => EventAction.JoinCluster,
                _ => EventAction.AddServer,
            };
            _events.ReportRefusal(action, ReasonCode.OtherProtocol, text, envelope.From);
            Reasons.RecordMismatch(envelope, announcement, ReasonCode.OtherProtocol, text);
        }

        if (announcement.WantsAnswer)
        {
            Announcer.Respond(envelope, announcement);
        }

        return true;
    }

    private void SendAnnouncements(MonoTime now)
    {
        bool isPeriodic = now >= _announceAt;
        if (isPeriodic)
        {
            _announceAt = now + _self.Options.AnnounceInterval;
        }

        _peerUpdateAt = MonoTime.Never;
        _log.MarkIfIdle();
        RaftStatus status = _self.Raft.Status;
        _members.UpdateDisplaced(now);
        Joining.Tick(now);
        Reasons.Prune(now);
        if (_self.LeadsAlone && !_leave.IsInProgress)
        {
            _inquiries.Send(now);
        }

        if (status.Role == RaftRole.Leader && _self.HasCustomEngine)
        {
            Misrouted.ProbeSilentServers(now);
        }

        if (status.Role == RaftRole.Leader || _leave.IsInProgress || _self.IsRecoveredAlone)
        {
            return;
        }

        // If this server is a clone, the original responds at the configured address.
        if (_members.Addresses.PreviousAddress(_members.LocalEntry) is { IsNone: false } configured)
        {
            Announcer.Announce(configured, wantsResponse: true);
        }

        // Without the leader's roster, this server learns about the others only from their responses.
        bool wantsResponse = _self.HasEmptyLog || !_hasAnnounced || _joinState.IsJoining || _members.IsLeaderOverdue(now);
        _hasAnnounced = true;
        if (!status.Leader.IsNone && !wantsResponse && _members.AddressOf(status.Leader) is { IsNone: false } leader)
        {
            // A leader announces itself only on request. It may be too old, or lack the version that a command requires.
            bool isUnknown = _members.FindLeader(status.Leader)?.Announcement is null;
            Announcer.Announce(leader, wantsResponse: isUnknown || _self.CodeVersion > 0);
            return;
        }

        foreach (ListedPeer peer in _self.Options.Peers)
        {
            bool isDue = !_bootstrap.First.HasMet(peer.Address) || isPeriodic;
            bool isSelf = peer.Address.IsSameAs(_self.Options.Address);
            if (!isSelf && (isDue || peer.Address.IsSameAs(_bootstrap.First.Writer)))
            {
                Announcer.Announce(peer.Address, wantsResponse && isDue);
            }
        }

        if (isPeriodic)
        {
            Joining.AnnounceToContacts(wantsResponse);
        }
    }

    // A member that restarts with the name of another keeps its vote, because the cluster may need it.
    private void ReportDuplicateName(in Envelope envelope, Announcement announcement)
    {
        Configuration configuration = _self.Raft.Configuration;
        if (!configuration.Contains(envelope.From))
        {
            return;
        }

        foreach (ConfiguredServer server in configuration.Servers)
        {
            if (server.Id != envelope.From
                && string.Equals(_members.NameOf(server), announcement.MemberName, StringComparison.Ordinal))
            {
                _events.ReportRefusal(EventAction.Contact, ReasonCode.SameName,
                    $"the members at {server.Address} and {envelope.FromAddress} are both called "
                    + $"{announcement.Name}: give each a unique name", envelope.From);
            }
        }
    }
}
