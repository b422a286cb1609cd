using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>The follow-up that an announcement requires.</summary>
internal enum AnnouncementOutcome
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>The sender is in the configuration and at its effective address (see <see cref="MemberPlaces"/>).</summary>
    FromMember,

    /// <summary>The sender is any other server, which a leader may admit.</summary>
    FromOutsider,

    /// <summary>This server has started writing the initial configuration.</summary>
    FormsCluster,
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
    private readonly Departure _departure;
    private readonly JoinWish _wish;
    private readonly Formation _formation;
    private MonoTime _announceAt;
    private MonoTime _newsAt = MonoTime.Never;
    private bool _hasAnnounced;

    public Discovery(
        ThisServer self, Reporter events, Identities identities, MemberDirectory members, ServerOutbox outbox, DurableLog log,
        Departure departure, Compatibility compatibility)
    {
        _self = self;
        _events = events;
        _members = members;
        _log = log;
        _departure = departure;
        _wish = new JoinWish(self);
        _formation = new Formation(self, events, identities, members, log, _wish);
        Announcer = new Announcer(self, members, outbox, _wish, _formation);
        Joining = new Joining(self, events, members, outbox, compatibility, _wish, Announcer);
        Strays = new Strays(self, events, members, outbox, _wish, Announcer, Joining);
        Twins = new Twins(self, events, members, Announcer, Joining);
    }

    public Announcer Announcer { get; }

    public Joining Joining { get; }

    public Strays Strays { get; }

    public Twins Twins { get; }

    /// <summary>When <see cref="Tick"/> is due.</summary>
    public MonoTime NextDeadline => MonoTime.Min(_announceAt, _newsAt);

    /// <summary>Starts discovery. Returns whether this server has started to bootstrap a cluster.</summary>
    public bool Start(MonoTime now)
    {
        Joining.Start();
        _announceAt = now;
        if (_self.IsEmpty && Joining.MayForm && _self.Options.FormationDelay > Duration.Zero)
        {
            _events.Raise(ServerEventKind.Membership, new(EventAction.FormCluster, EventPhase.Issued),
                $"{_self.Options.Name} listens for {_self.Options.FormationDelay} before it forms a cluster, "
                + "in case it had one before");
        }

        return _formation.TryBegin(Joining.MayForm, now);
    }

    /// <summary>Announces this server. Returns whether it has started to bootstrap a cluster.</summary>
    public bool Tick(MonoTime now)
    {
        AnnounceItself(now);
        return _formation.TryBegin(Joining.MayForm, now);
    }

    /// <summary>Handles the announcement of another server.</summary>
    public AnnouncementOutcome Hear(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        // A join request may use any host name that resolves to this server. All other announcements target one exact address.
        if (announcement.Intent == JoinIntent.None && !envelope.ToAddress.IsSameAs(_self.Options.Address))
        {
            Strays.ReportWrongRoute(envelope, now);
        }

        Joining.Hear(envelope, announcement, now);
        if (Strays.IsStranger(envelope, announcement))
        {
            return AnnouncementOutcome.None;
        }

        Member member = _members.Heard(envelope, now);
        if (!string.Equals(member.Announcement?.Name, announcement.Name, StringComparison.Ordinal))
        {
            ReportNamesake(envelope, announcement);
        }

        (member.Announcement, member.AnnouncedAt) = (announcement, now);
        if (!announcement.TwinAt.IsNone && !announcement.TwinAt.IsSameAs(_self.Options.Address))
        {
            Twins.MeetAt(announcement.TwinAt, isFirst: false, now);
        }

        // A server that was down for a long time may know only followers. Only the leader can re-add it at a new address.
        if (!announcement.LeaderAt.IsNone && !_self.IsEmpty && _self.Raft.Leader.IsNone)
        {
            Joining.AddContact(announcement.LeaderAt);
        }

        PeerIdentity identity = new(envelope.FromAddress, envelope.From, envelope.FromDisk);
        bool isNews = _formation.First.Heard(identity, announcement);
        if (!announcement.IsEmpty && _members.IsListed(envelope.FromAddress))
        {
            _wish.NoteListedCluster();
        }

        if (announcement.WantsAnswer)
        {
            Announcer.Answer(envelope, announcement);
        }

        if (!_self.IsEmpty)
        {
            return _members.IsInPlace(envelope, now) ? AnnouncementOutcome.FromMember : AnnouncementOutcome.FromOutsider;
        }

        // The server that writes the initial configuration must learn quickly which peers this one has discovered, so updates to
        // it are batched with a short delay. All other servers get only the periodic announcement: with hundreds of servers,
        // every change would otherwise cause all-to-all traffic.
        _newsAt = isNews ? MonoTime.Min(_newsAt, now + (_self.Options.AnnounceInterval / 50)) : _newsAt;
        if (Joining.MayForm && (announcement.Intent != JoinIntent.Asks || _members.IsListed(envelope.FromAddress)))
        {
            _formation.ReportObstacle(envelope, announcement);
            return _formation.TryBegin(Joining.MayForm, now) ? AnnouncementOutcome.FormsCluster : AnnouncementOutcome.None;
        }

        return AnnouncementOutcome.None;
    }

    private void AnnounceItself(MonoTime now)
    {
        bool isRegular = now >= _announceAt;
        _announceAt = isRegular ? now + _self.Options.AnnounceInterval : _announceAt;
        _newsAt = MonoTime.Never;
        _log.MarkIfIdle();
        RaftStatus status = _self.Raft.Status;
        _members.JudgeOwnPlace(now);
        Joining.Tick(now);
        if (status.Role == RaftRole.Leader && _self.HasOtherEngine)
        {
            Strays.CallSilentServers(now);
        }

        if (status.Role == RaftRole.Leader || _departure.IsUnderWay)
        {
            return;
        }

        // If this server is a clone, the original responds at the configured address.
        if (_members.Places.AddressLeft(_members.OwnEntry) is { IsNone: false } configured)
        {
            Announcer.Announce(configured, wantsAnswer: true);
        }

        // Without the leader's roster, this server learns about the others only from their responses.
        bool wantsAnswer = _self.IsEmpty || !_hasAnnounced || _wish.Asks || _members.IsLongLeaderless(now)
            || now >= _members.Roster.MissingSince;
        _hasAnnounced = true;
        if (!status.Leader.IsNone && !wantsAnswer && _members.AddressOf(status.Leader) is { IsNone: false } leader)
        {
            // A leader does not announce itself, and commands that require a version depend on its current release.
            Announcer.Announce(leader, wantsAnswer: _self.CodeVersion > 0);
            return;
        }

        foreach (ListedPeer peer in _self.Options.Peers)
        {
            bool isUnmet = !_formation.First.HasMet(peer.Address);
            if (!peer.Address.IsSameAs(_self.Options.Address)
                && (isRegular || isUnmet || peer.Address.IsSameAs(_formation.First.Writer)))
            {
                Announcer.Announce(peer.Address, wantsAnswer && (isRegular || isUnmet));
            }
        }

        if (isRegular)
        {
            Joining.AnnounceToContacts(wantsAnswer);
        }
    }

    // A member that restarts with the name of another keeps its vote, because the cluster may need it.
    private void ReportNamesake(in Envelope envelope, Announcement announcement)
    {
        Configuration configuration = _self.Raft.Configuration;
        foreach (ConfiguredServer server in configuration.Contains(envelope.From) ? configuration.Servers : [])
        {
            if (server.Id != envelope.From
                && string.Equals(_members.NameOf(server), announcement.MemberName, StringComparison.Ordinal))
            {
                _events.RefuseOnce(EventAction.Contact, ReasonCode.SameName,
                    $"the members at {server.Address} and {envelope.FromAddress} are both called "
                    + $"{announcement.Name}: give each a unique name", envelope.From);
            }
        }
    }
}
