using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Joins an existing cluster by request, and invites other servers. An initial peer with join addresses first probes them, and
/// bootstraps a cluster only if no member responds. For the rules, see docs/internals/decisions/0009-joining-by-request.md.
/// </summary>
internal sealed class JoinCoordinator(
    ThisServer self, Reporter events, MemberDirectory members, ServerOutbox outbox, Compatibility compatibility,
    JoinState joinState, InitRequests requests, Announcer announcer, JoinContacts contacts, MembershipReasons reasons)
{
    // Members of the cluster to join, as named by an operator or by other members.
    private readonly SortedSet<ServerAddress> _knownMembers = [];
    private readonly List<JoinAttempt> _attempts = [];
    private readonly InquiryTargets _inquiries = new(self, members, contacts);
    private readonly OtherLeaderReports _otherLeaders = new(self);

    // The outcomes for the join addresses given at startup, until this server has joined.
    private JoinAttempt? _startupJoin;
    private bool _hasInquired;

    // The leader's commit index in the latest refusal that this server has answered with an operator's join.
    private LogIndex _refusedAtCommit;

    /// <summary>Whether this server may bootstrap a cluster, because it is not meant to join one.</summary>
    public bool CanBootstrap => _attempts.Count == 0 && (IsFirstServer || (!IsConfiguredToJoin && !joinState.IsJoining));

    // It may request admission meanwhile, because any response from a cluster withdraws its request for a new one.
    private bool IsFirstServer => requests.HasOwn && !self.Options.IsInitialServer;

    private bool IsConfiguredToJoin => self.Options.WaitToJoin || (self.Options.Join.Count > 0 && !IsProbing);

    // An initial peer with join addresses probes them first, and bootstraps a cluster only if no member responds.
    private bool IsProbing =>
        self.Options is { IsInitialServer: true, Join.Count: > 0 } && self.HasEmptyLog && !joinState.IsJoining;

    private bool IsMember => !self.Raft.Leader.IsNone && self.Raft.Configuration.Contains(self.Id);

    /// <summary>Starts joining the addresses given at startup.</summary>
    public void Start()
    {
        if (IsProbing)
        {
            return;
        }

        foreach (ServerAddress address in self.Options.Join)
        {
            AddContact(address);
        }

        if (self.Options.Join.Count > 0)
        {
            joinState.BeginJoin();
            _startupJoin = new JoinAttempt(self.Options.Join);
        }
    }

    /// <summary>Stops requesting admission as soon as it is committed.</summary>
    public void CompleteIfAdmitted()
    {
        if (joinState.IsJoining && IsMember && self.Raft.SettledConfiguration.Contains(self.Id))
        {
            joinState.RecordAdmitted();
        }
    }

    /// <summary>Times out a rejoin. No client waits for the startup join, so this also logs why that is failing.</summary>
    public void Tick(MonoTime now)
    {
        if (joinState.TryAbortRejoin(now))
        {
            _knownMembers.Clear();
        }

        if (!self.HasEmptyLog)
        {
            _startupJoin = null;
        }

        if (self.Listening.Elapsed(self.StartedAt, now) >= self.Options.FailureTimeout
            && _startupJoin?.ToReply(self.Options.Address) is { Joined: 0 } outcome)
        {
            events.ReportRefusal(EventAction.JoinCluster, ReasonCode.Unavailable,
                $"{self.Options.Name} has not joined a cluster yet: {outcome.Error}", default);
        }
    }

    /// <summary>Adds a member of the cluster to join. Returns whether it is new.</summary>
    public bool AddContact(ServerAddress address) =>
        !address.IsSameAs(self.Options.Address) && _knownMembers.Count < Limits.ConfigurationServersMax
        && _knownMembers.Add(address);

    /// <summary>
    /// Announces this server to known servers outside the initial peer list. That is how a server that is in no peer list finds
    /// its cluster, which may have removed it while it was down.
    /// </summary>
    public void AnnounceToContacts(bool wantsResponse)
    {
        if (IsProbing)
        {
            foreach (ServerAddress address in self.Options.Join)
            {
                announcer.RequestJoinAsInitialPeer(address);
            }
        }

        foreach (ServerAddress contact in _knownMembers)
        {
            announcer.Announce(contact, wantsResponse);
        }

        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            if (server.Id != self.Id && !members.IsInitialPeer(server.Address) && !_knownMembers.Contains(server.Address)
                && !self.Raft.IsRemovedInRecoveredLog(server.Id))
            {
                announcer.Announce(server.Address, wantsResponse);
            }
        }
    }

    /// <summary>Sole voter only: asks its contacts for their cluster, to learn whether it was meant to be in another.</summary>
    public void Inquire(MonoTime now)
    {
        foreach (ServerAddress address in _inquiries.List(now))
        {
            _hasInquired = true;
            announcer.Inquire(address);
        }
    }

    /// <summary>
    /// Handles the response to an inquiry, or returns false for any other announcement. Such a response must not reach
    /// admission: its sender may be leaving, or follow another leader.
    /// </summary>
    public bool TryHandleInquiryResponse(in Envelope envelope, Announcement response)
    {
        ServerAddress target = response.AskedAt;

        // A server that is alone in a recovered log asks for nothing else, and may have inquired before its restart.
        bool mayHaveInquired = (_hasInquired && !joinState.IsJoining) || self.IsRecoveredAlone;
        if (!mayHaveInquired || target.IsNone || response.Rejection.Length > 0
            || _attempts.Exists(attempt => attempt.Contains(target)))
        {
            return false;
        }

        // A late response may name the server to which this one has transferred its leadership.
        bool hasOtherLeader = self.LeadsAlone && !response.LeaderAt.IsNone && !response.LeaderAt.IsSameAs(self.Options.Address);
        bool isSecondCluster = _otherLeaders.Confirm(envelope.From, hasOtherLeader);
        if (!response.IsEmpty && compatibility.FindMismatch(envelope, response) is { } mismatch)
        {
            RecordFailure(target, mismatch, envelope, isFinal: false);
        }
        else if (!response.IsEmpty && isSecondCluster)
        {
            string text = $"{response.Name} at {envelope.FromAddress} has the leader {response.LeaderAt}, and "
                + $"{self.Options.Name} leads a second cluster with the same id";
            RecordFailure(target, (ReasonCode.OtherCluster, text), envelope, isFinal: false);
        }

        return true;
    }

    /// <summary>Advances an operator's join request. Returns the reply once it is final.</summary>
    public JoinReply? Continue(PendingRequest pending, MonoTime now)
    {
        pending.Join ??= BeginAttempt((JoinRequest)pending.Request, now);
        JoinAttempt attempt = pending.Join;
        JoinIntent intent = IntentAt(now);

        // An invitation counts only under the configuration that its sender knows to be committed.
        bool isOutdated = intent == JoinIntent.Invites && self.Raft.ConfigurationIndex > attempt.SentAtCommit
            && self.Raft.ConfigurationIndex <= self.Raft.Commit;
        if ((now >= attempt.RetryAt || isOutdated) && intent != JoinIntent.None)
        {
            attempt.RetryAt = now + self.Options.AnnounceInterval;
            attempt.SentAtCommit = self.Raft.Commit;
            foreach (ServerAddress address in attempt.PendingAddresses)
            {
                announcer.Announce(address, announcer.Build(address) with { WantsAnswer = true, Intent = intent });
            }
        }

        // A server that has just been removed still names its leader, but no longer hears from it.
        bool isMember = IsMember && (self.Raft.Role == RaftRole.Leader || self.Raft.Status.LeaderContact > pending.ReceivedAt);
        attempt.CompleteJoined((id, disk) => isMember && self.Raft.Configuration.Contains(id)
            && self.Raft.SettledConfiguration.TryFind(id, out ConfiguredServer server) && server.Disk == disk);
        return attempt.IsFinal ? Finish(attempt) : null;
    }

    /// <summary>Ends a join request, and returns the reply for the outcomes so far.</summary>
    public JoinReply Finish(JoinAttempt attempt)
    {
        _attempts.Remove(attempt);
        return attempt.ToReply(self.Options.Address);
    }

    /// <summary>Handles the part of an announcement that concerns joining.</summary>
    public void HandleAnnouncement(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        if (!announcement.AskedAt.IsNone)
        {
            if (_attempts.Count > 0 && PredictRefusal(envelope, announcement) is { } refusal)
            {
                _attempts.ForEach(attempt => attempt.RefuseFirstResponse(announcement.AskedAt, refusal));
            }

            HandleResponse(envelope, announcement, now);
        }
        else if (announcement.Intent == JoinIntent.Invites)
        {
            HandleInvitation(envelope, announcement, now);
        }
    }

    /// <summary>Handles a message from this server to itself: a join address may be an alias of its own address.</summary>
    public void HandleLoopback(in Envelope envelope)
    {
        ServerAddress address = envelope.ToAddress;
        string text = $"{address} is {self.Options.Name} itself";
        contacts.RecordResponse(address);
        bool isFinal = !outbox.Reroute(address);
        ForAllJoins(attempt => attempt.RecordFailure(address, text, isFinal));
        RecordWaiting(address, text);
    }

    /// <summary>
    /// Reports another data directory with this server's id, where one of the two has no log, or leads their cluster. The
    /// response lets the other one report it, too. Neither records the other as a member.
    /// </summary>
    public void HandleSameId(in Envelope envelope, Announcement other)
    {
        bool isOutside = self.HasEmptyLog || (!other.IsEmpty && self.Raft.Role != RaftRole.Leader);
        (ServerAddress outsider, ServerAddress member) =
            isOutside ? (self.Options.Address, envelope.FromAddress) : (envelope.FromAddress, self.Options.Address);
        string text = $"{other.Name} at {envelope.FromAddress} has the same id as {self.Options.Name}: {self.Id}";
        string remedy = self.HasEmptyLog || other.IsEmpty
            ? MembershipRemedies.ForSameId(outsider)
            : MembershipRemedies.ForReplacedDirectory(outsider, member);
        ServerAddress target = other.AskedAt.IsNone ? envelope.FromAddress : other.AskedAt;
        contacts.RecordResponse(target);
        ForAllJoins(attempt => attempt.RecordFailure(target, text, isFinal: false));
        (EventAction action, MembershipReasonKind kind) = isOutside
            ? (EventAction.JoinCluster, MembershipReasonKind.Refused)
            : (EventAction.AddServer, MembershipReasonKind.Stranger);
        events.ReportRefusal(action, ReasonCode.FormerSelfAnswers, $"{text}. {remedy}", self.Id);
        reasons.Store(new(kind, envelope.FromAddress, text, remedy), ReasonCode.FormerSelfAnswers);
        if (!isOutside && !other.IsEmpty && !self.IsMemberOrAbsent(envelope))
        {
            string removed = MembershipRemedies.DescribeRemoval(other.Name, outsider);
            reasons.Store(new(kind, outsider, removed, remedy), ReasonCode.Removed);
        }

        if (other.WantsAnswer)
        {
            announcer.Respond(envelope, other);
        }
    }

    // Decides how this server acts on a join request. A member that has just lost its leader waits for the next one. A removed
    // server would wait forever, so it requests admission.
    private JoinIntent IntentAt(MonoTime now)
    {
        if (IsMember)
        {
            return JoinIntent.Invites;
        }

        bool mayBeMember = !self.HasEmptyLog && self.Raft.Configuration.Contains(self.Id) && !members.IsLeaderOverdue(now)
            && !reasons.IsRemoved;
        return mayBeMember ? JoinIntent.None : JoinIntent.Asks;
    }

    private JoinAttempt BeginAttempt(JoinRequest request, MonoTime now)
    {
        JoinAttempt attempt = new(request.Addresses) { RetryAt = now };
        _attempts.Add(attempt);
        return attempt;
    }

    // A member that invites a server need not be the leader, whose refusal it would then never see.
    private string? PredictRefusal(in Envelope envelope, Announcement invited)
    {
        if (!IsMember || invited.IsEmpty || envelope.Cluster != self.Cluster || self.IsMemberOrAbsent(envelope))
        {
            return null;
        }

        return self.IsRemovedByRecovery(envelope, invited)
            ? $"{RecoveryGuard.DescribeRemoval(invited.Name, envelope.FromAddress)}. "
                + DataRemedies.ForRemovedByRecovery(envelope.FromAddress)
            : null;
    }

    // Handles the response to an admission request or an invitation.
    private void HandleResponse(in Envelope envelope, Announcement response, MonoTime now)
    {
        ServerAddress target = response.AskedAt;
        if (compatibility.FindMismatch(envelope, response) is { } mismatch)
        {
            RecordFailure(target, mismatch, envelope, isFinal: !TryNextDnsRecord(target, envelope));
            return;
        }

        if (!response.IsEmpty && IsProbing)
        {
            joinState.BeginRejoin(now);
            AddContact(envelope.FromAddress);
        }
        else if (!response.IsEmpty)
        {
            joinState.RecordFormerClusterContact(now);
        }

        // Discovery reports it.
        if (response.IsTooOld)
        {
            string refusal = Compatibility.DescribeTooOld(envelope, response);
            _attempts.ForEach(attempt => attempt.RecordFailure(target, refusal, isFinal: true));
            _startupJoin?.RecordResponse(new PeerIdentity(target, envelope.From, default));
            return;
        }

        if (response.RejectionReason is ReasonCode.Removed or ReasonCode.RemovedByRecovery)
        {
            RecordRemoval(envelope, response);
            return;
        }

        if (response.Rejection.Length > 0)
        {
            RecordFailure(target, (ReasonCode.Rejected, response.Rejection), envelope, isFinal: false);
            if (!_attempts.Exists(attempt => attempt.Contains(target)))
            {
                _attempts.ForEach(attempt => attempt.RecordRejection(response.Rejection));
            }

            return;
        }

        PeerIdentity identity = new(target, envelope.From, envelope.FromDisk);
        bool mayLapse = IsMember ? !response.IsEmpty && !self.IsMemberOrAbsent(envelope) : !self.HasEmptyLog;
        ForAllJoins(attempt => attempt.RecordResponse(identity, mayLapse));
        if (IntentAt(now) == JoinIntent.Asks)
        {
            ContinueAsking(envelope, response);
        }
    }

    private void ContinueAsking(in Envelope envelope, Announcement response)
    {
        ServerAddress target = response.AskedAt;
        if (response.IsEmpty)
        {
            string text = $"{response.Name} at {envelope.FromAddress} does not belong to a cluster yet";
            ForAllJoins(attempt => attempt.RecordFailure(target, text, isFinal: false));
            RecordWaiting(target, text);
            TryNextDnsRecord(target, envelope);
            return;
        }

        if (response.LeaderAt.IsNone)
        {
            string text = $"{response.Name} at {envelope.FromAddress} has no known leader";
            _startupJoin?.RecordFailure(target, text, isFinal: false);
            RecordWaiting(target, text);
            TryNextDnsRecord(target, envelope);
        }

        if (_attempts.Count > 0)
        {
            joinState.BeginOperatorJoin(response);
        }

        AddContact(envelope.FromAddress);
        if (!response.LeaderAt.IsNone && AddContact(response.LeaderAt))
        {
            announcer.Announce(response.LeaderAt, wantsResponse: true);
        }
    }

    private void HandleInvitation(in Envelope envelope, Announcement invitation, MonoTime now)
    {
        if (compatibility.FindMismatch(envelope, invitation) is { } mismatch)
        {
            RecordFailure(default, mismatch, envelope, isFinal: true);
        }
        else if (!invitation.IsEmpty && IntentAt(now) == JoinIntent.Asks)
        {
            joinState.BeginOperatorJoin(invitation);
            AddContact(envelope.FromAddress);
            announcer.Announce(envelope.FromAddress, wantsResponse: true);
        }
    }

    // Never reroutes the responder's advertised address: there is no better DNS record for it, and its connections may carry
    // votes.
    private bool TryNextDnsRecord(ServerAddress target, in Envelope response) =>
        !target.IsSameAs(response.FromAddress) && outbox.Reroute(target);

    private void ForAllJoins(Action<JoinAttempt> action)
    {
        _attempts.ForEach(action);
        if (_startupJoin is not null)
        {
            action(_startupJoin);
        }
    }

    // An initial peer that probes its join addresses expects to find no cluster there.
    private void RecordWaiting(ServerAddress target, string text)
    {
        if (self.HasEmptyLog && joinState.Intent == JoinIntent.Asks)
        {
            reasons.Record(MembershipReasonKind.Waiting, target, ReasonCode.Unavailable, text);
        }
    }

    private void RecordRemoval(in Envelope envelope, Announcement response)
    {
        if (self.HasEmptyLog)
        {
            return;
        }

        ReasonCode code = response.RejectionReason;
        if (code == ReasonCode.Removed && _attempts.Count > 0)
        {
            // The open request overrides the removal, once the leader learns of it.
            if (response.Committed.Index > _refusedAtCommit)
            {
                _refusedAtCommit = response.Committed.Index;
                joinState.BeginOperatorJoin(response);
                announcer.Announce(envelope.FromAddress, wantsResponse: true);
            }

            return;
        }

        string text = $"{response.Rejection}. {MembershipRemedies.For(code, self.Options.Address, envelope.FromAddress)}";
        events.ReportRefusal(EventAction.JoinCluster, code, text, envelope.From);
        reasons.Record(MembershipReasonKind.Removed, envelope.FromAddress, code, response.Rejection);
        if (code == ReasonCode.RemovedByRecovery)
        {
            _attempts.ForEach(attempt => attempt.Refuse(text));
        }
    }

    private void RecordFailure(ServerAddress target, (ReasonCode Reason, string Text) failure, in Envelope envelope, bool isFinal)
    {
        _attempts.ForEach(attempt => attempt.RecordFailure(target, failure.Text, isFinal));
        _startupJoin?.RecordResponse(new PeerIdentity(target, envelope.From, default));
        Announcement response = (Announcement)envelope.Message.Body!;
        string remedy = response.RejectionReason == ReasonCode.StateDiffers
            ? $". {DataRemedies.ForReplacedEntries(self.Options.Address)}"
            : "";
        events.ReportRefusal(EventAction.JoinCluster, failure.Reason, $"cannot join: {failure.Text}{remedy}", envelope.From);
        if (failure.Reason != ReasonCode.Rejected)
        {
            reasons.RecordMismatch(envelope, response, failure.Reason, failure.Text);
        }
        else
        {
            reasons.Record(MembershipReasonKind.Refused, envelope.FromAddress, response.RejectionReason, failure.Text);
        }
    }
}
