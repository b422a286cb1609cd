using RaftSim.Raft;

namespace RaftSim.Server;

// Receives and sends messages. Identities are checked here, so that the engines see only messages that are meant for them.
public sealed partial class ServerNode
{
    private MonoTime _announceAt;
    private MonoTime _tellNewsAt = MonoTime.Never;
    private bool _hasAnnounced;

    private void Receive(in Envelope received, MonoTime now)
    {
        if (!_self.HasConsensus || _log.IsForming)
        {
            return;
        }

        if (received.Message.Body is Announcement { NotAt: { IsNone: false } misrouted }
            && received.ToAddress.IsSameAs(_options.Address))
        {
            _outbox.Reroute(misrouted);
            return;
        }

        if (!IsForThisServer(received))
        {
            TakeStray(received, now);
            return;
        }

        if (received.From == _self.Id)
        {
            MeetTwin(received, now);
            return;
        }

        if (OtherSpellingOf(received) is { IsNone: false } configured)
        {
            TakeMessage(received with { FromAddress = configured }, now);
        }
        else
        {
            TakeMessage(received, now);
        }
    }

    private void TakeMessage(in Envelope envelope, MonoTime now)
    {
        if (envelope.Message.Kind == ServerMessageKind.Announcement)
        {
            TakeAnnouncement(envelope, (Announcement)envelope.Message.Body!, now);
            return;
        }

        if (!IsOfThisCluster(envelope))
        {
            return;
        }

        Member member = _members.Heard(envelope, now);
        member.AnsweredAt = IsAnswer(envelope.Message) ? now : member.AnsweredAt;
        switch (envelope.Message.Kind)
        {
            case ServerMessageKind.Raft:
                TakeRaftMessage(envelope, now);
                break;
            case ServerMessageKind.StatsRequest:
                _reports.AnswerStats(envelope, (StatsRequest)envelope.Message.Body!, now);
                break;
            case ServerMessageKind.StatsReply:
                TakeStats(envelope, (StatsReply)envelope.Message.Body!, now);
                break;
            case ServerMessageKind.Forward:
                TakeForwarded(envelope, (ForwardedRequest)envelope.Message.Body!, now);
                break;
            case ServerMessageKind.ForwardReply:
                TakeForwardedReply((ForwardedReply)envelope.Message.Body!, now);
                break;
            case ServerMessageKind.SnapshotRequest:
                _snapshots.Sender.Serve(envelope, (SnapshotRequest)envelope.Message.Body!, now);
                break;
            case ServerMessageKind.SnapshotChunk:
                _snapshots.Fetcher.HandleChunk(envelope, (SnapshotChunk)envelope.Message.Body!, now);
                break;
            default:
                _events.RefuseOnce(EventAction.AcceptMessage, ReasonCode.UnknownMessage,
                    $"a message of an unknown kind came from {envelope.FromAddress}", envelope.From);
                break;
        }
    }

    // A message to this server's former self, which had another disk, is not for this server: it must not vote or
    // answer in that name.
    private bool IsForThisServer(in Envelope envelope) =>
        (envelope.To.IsNone || envelope.To == _self.Id) && (envelope.ToDisk.IsNone || envelope.ToDisk == _self.Disk);

    private bool IsOfThisCluster(in Envelope envelope)
    {
        if (envelope.Cluster == _self.Cluster)
        {
            return !_self.Cluster.IsNone;
        }

        // Before a leader adds a former member again, it asks whether that server answers. The server may have
        // forgotten the cluster in a crash.
        bool isCalledByName = envelope.Message.Kind is ServerMessageKind.Raft or ServerMessageKind.StatsRequest
            && envelope.To == _self.Id && envelope.ToDisk == _self.Disk && !envelope.Cluster.IsNone;
        if (isCalledByName && _self.IsEmpty)
        {
            Join(envelope.Cluster);
            return true;
        }

        _events.RefuseOnce(EventAction.AcceptMessage, ReasonCode.OtherCluster, _self.Cluster.IsNone
            ? $"{_options.Name} waits to be let in by the cluster {envelope.Cluster}"
            : $"{envelope.FromAddress} belongs to another cluster, {envelope.Cluster}", envelope.From);
        return false;
    }

    private static bool IsAnswer(in ServerMessage message) => message.Kind switch
    {
        ServerMessageKind.StatsReply => true,
        ServerMessageKind.Raft => message.Raft.Kind is RaftMessageKind.VoteReply or RaftMessageKind.PreVoteReply
            or RaftMessageKind.AppendReply or RaftMessageKind.HeartbeatReply,
        _ => false,
    };

    private void TakeRaftMessage(in Envelope envelope, MonoTime now)
    {
        ref readonly RaftMessage message = ref envelope.Message.Raft;
        if (message.From != envelope.From || message.To != _self.Id)
        {
            return;
        }

        if (IsFromItsPlace(envelope, message))
        {
            _self.Raft.Receive(message with { Disk = envelope.FromDisk }, now);
            _members.NoteLeaderPlace(envelope, message);
        }
    }

    private void AnnounceItself(MonoTime now)
    {
        bool isRegular = now >= _announceAt;
        _announceAt = isRegular ? now + _options.AnnounceInterval : _announceAt;
        _tellNewsAt = MonoTime.Never;
        _log.MarkIfIdle();
        RaftStatus status = _self.Raft.Status;
        _members.JudgeOwnPlace(now);
        FollowJoin(now);
        if (status.Role == RaftRole.Leader && _self.HasOtherEngine)
        {
            CallSilentServers(now);
        }

        if (status.Role == RaftRole.Leader || _departure.IsUnderWay)
        {
            return;
        }

        // If this server is a copy, the original answers there.
        if (_members.Places.AddressLeft(_members.OwnEntry) is { IsNone: false } configured)
        {
            Announce(configured, wantsAnswer: true);
        }

        // Without the leader's roster, this server learns of the others only from their answers.
        bool wantsAnswer = _self.IsEmpty || !_hasAnnounced || _asksToJoin || _members.IsLongLeaderless(now)
            || now >= _members.Roster.MissingSince;
        _hasAnnounced = true;
        if (!status.Leader.IsNone && !wantsAnswer && _members.AddressOf(status.Leader) is { IsNone: false } leader)
        {
            Announce(leader, wantsAnswer: false);
            return;
        }

        foreach (ListedPeer peer in _options.Peers)
        {
            bool isUnmet = !_first!.HasMet(peer.Address);
            if (!peer.Address.IsSameAs(_options.Address) && (isRegular || isUnmet || peer.Address.IsSameAs(_first.Writer)))
            {
                Announce(peer.Address, wantsAnswer && (isRegular || isUnmet));
            }
        }

        if (isRegular)
        {
            AnnounceToContacts(wantsAnswer);
        }
    }

    private void Announce(ServerAddress address, bool wantsAnswer) =>
        Announce(address, Describe(address) with { WantsAnswer = wantsAnswer });

    private void Announce(ServerAddress address, Announcement announcement) =>
        _outbox.Send(default, default, address, Lane.Datagram, ServerMessage.Of(announcement));

    private Announcement Describe(ServerAddress receiver) => Describe(receiver, _members.OwnEntry);

    private Announcement Describe(ServerAddress receiver, in ConfiguredServer own) => new()
    {
        Name = _options.Name,
        Region = _options.Region,
        Version = _options.Version,
        RaftProtocol = AutopilotView.RaftProtocol,
        Meta = _options.Meta,
        IsEmpty = _self.IsEmpty,
        PeerListHash = _first!.ListHash,
        Met = AgreesToForm && receiver.IsSameAs(_first.Writer) ? _first.MetPeers : [],
        AddedAt = own.AddedAt,
        ConfiguredAddress = _members.Places.AddressLeft(own),
        Intent = Intent,
        CommandLevel = ClusterCommand.SessionGapsLevel,
    };

    private void Answer(in Envelope envelope, Announcement question, string rejection = "")
    {
        bool asks = question.Intent == JoinIntent.Asks;
        bool isAboutJoin = asks || question.Intent == JoinIntent.Invites || rejection.Length > 0;
        Announce(envelope.FromAddress, Describe(envelope.FromAddress) with
        {
            AskedAt = isAboutJoin ? envelope.ToAddress : default,
            LeaderAt = _self.Raft.Leader.IsNone ? default : _members.AddressOf(_self.Raft.Leader),
            Rejection = rejection,
        });
    }

    private void TakeAnnouncement(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        // A server may be asked to join by any name that leads to it. All other announcements are for the server at one address.
        if (announcement.Intent == JoinIntent.None && !envelope.ToAddress.IsSameAs(_options.Address))
        {
            ReportWrongRoute(envelope, now);
        }

        TakeJoinNews(envelope, announcement, now);
        if (IsStranger(envelope, announcement))
        {
            return;
        }

        Member member = _members.Heard(envelope, now);
        if (!string.Equals(member.Announcement?.Name, announcement.Name, StringComparison.Ordinal))
        {
            ReportNamesake(envelope, announcement);
        }

        (member.Announcement, member.AnnouncedAt) = (announcement, now);
        if (!announcement.TwinAt.IsNone && !announcement.TwinAt.IsSameAs(_options.Address))
        {
            MeetTwinAt(announcement.TwinAt, isFirst: false, now);
        }

        // A server that was away for long may know only followers. Only the leader can add it again at a new address.
        if (!announcement.LeaderAt.IsNone && !_self.IsEmpty && _self.Raft.Leader.IsNone)
        {
            AddContact(announcement.LeaderAt);
        }

        PeerIdentity identity = new(envelope.FromAddress, envelope.From, envelope.FromDisk);
        bool isNews = _first!.Heard(identity, announcement);
        _hasMetCluster |= !announcement.IsEmpty && _members.IsListed(envelope.FromAddress);
        if (announcement.WantsAnswer)
        {
            Answer(envelope, announcement);
        }

        if (!_self.IsEmpty)
        {
            if (!_members.IsInPlace(envelope, now))
            {
                Welcome(envelope, announcement, now);
            }
            else
            {
                _autopilot.ServerAnnounced(envelope.From);
            }

            return;
        }

        // The server that writes the first configuration must learn soon which servers this one has met, but not in a
        // separate message for each one. All other servers are informed only at the usual times: among hundreds of
        // servers, each would otherwise write to all others after every change.
        _tellNewsAt = isNews ? MonoTime.Min(_tellNewsAt, now + (_options.AnnounceInterval / 50)) : _tellNewsAt;
        if (MayForm && (announcement.Intent != JoinIntent.Asks || _members.IsListed(envelope.FromAddress)))
        {
            ReportObstacleToForming(envelope, announcement);
            TryForm(now);
        }
    }

    private void ReportObstacleToForming(in Envelope envelope, Announcement announcement)
    {
        if (!string.Equals(announcement.Region, _options.Region, StringComparison.Ordinal))
        {
            _events.RefuseOnce(EventAction.FormCluster, ReasonCode.OtherRegion,
                $"{announcement.Name} at {envelope.FromAddress} is of region {announcement.Region}, not "
                + $"{_options.Region}: no cluster forms with it", envelope.From);
        }
        else if (announcement.PeerListHash != _first!.ListHash)
        {
            _events.RefuseOnce(EventAction.FormCluster, ReasonCode.OtherPeers,
                $"{announcement.Name} at {envelope.FromAddress} was told of other servers than "
                + string.Join(", ", _first.Listed) + ": no cluster forms before the lists are the same", envelope.From);
        }
    }

    // A server with a log of another cluster cannot take any entry of this one. Its announcement is not a sign of life
    // of the server that was at its address before, and no server is removed because of it (decision 2). Its folder
    // must be emptied, or put back where it belongs.
    private bool IsStranger(in Envelope envelope, Announcement announcement)
    {
        if (_self.IsEmpty || announcement.IsEmpty || envelope.Cluster == _self.Cluster)
        {
            return false;
        }

        if (announcement.AskedAt.IsNone && announcement.Intent != JoinIntent.Invites)
        {
            bool isAtMembersAddress = _self.Raft.Configuration.Servers.ToArray().Select(static server => server.Address)
                .Any(envelope.FromAddress.IsSameAs);
            _events.RefuseOnce(EventAction.AddServer, ReasonCode.OtherCluster,
                $"{announcement.Name} at {envelope.FromAddress} has a log of another cluster, {envelope.Cluster}: "
                + "it is not let in"
                + (isAtMembersAddress ? $". It runs a second cluster at the address of a member: {JoinInstead}" : ""),
                envelope.From);
        }

        if (announcement.WantsAnswer)
        {
            Answer(envelope, announcement);
        }

        return true;
    }
}
