using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Requests the admission of this server to an existing cluster. An initial peer with join addresses first probes them, and
/// bootstraps a cluster only if no member responds. For the rules, see docs/internals/decisions/0009-joining-by-request.md.
/// </summary>
internal sealed class JoinCoordinator(
    ThisServer self, Reporter events, MemberDirectory members, ServerOutbox outbox, Compatibility compatibility,
    JoinState joinState, InitRequests requests, Announcer announcer, JoinContacts contacts, JoinAttempts attempts,
    MembershipReasons reasons)
{
    // Members of the cluster to join, as named by an operator or by other members.
    private readonly SortedSet<ServerAddress> _knownMembers = [];

    // The leader's commit index in the latest refusal that this server has answered with an operator's join.
    private LogIndex _refusedAtCommit;

    /// <summary>Whether this server may bootstrap a cluster, because it is not meant to join one.</summary>
    public bool CanBootstrap => attempts.Requested.Count == 0 && (IsFirstServer || (!IsConfiguredToJoin && !joinState.IsJoining));

    /// <summary>Whether this server is in its configuration, and knows a leader.</summary>
    public bool IsMember => !self.Raft.Leader.IsNone && self.Raft.Configuration.Contains(self.Id);

    // It may request admission meanwhile, because any response from a cluster withdraws its request for a new one.
    private bool IsFirstServer => requests.HasOwn && !self.Options.IsInitialServer;

    private bool IsConfiguredToJoin => self.Options.WaitToJoin || (self.Options.Join.Count > 0 && !IsProbing);

    // An initial peer with join addresses probes them first, and bootstraps a cluster only if no member responds.
    private bool IsProbing =>
        self.Options is { IsInitialServer: true, Join.Count: > 0 } && self.HasEmptyLog && !joinState.IsJoining;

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
            attempts.AtStartup = new JoinAttempt(self.Options.Join);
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
            attempts.AtStartup = null;
        }

        if (self.Listening.Elapsed(self.StartedAt, now) >= self.Options.FailureTimeout
            && attempts.AtStartup?.ToReply(self.Options.Address) is { Joined: 0 } outcome)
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

    /// <summary>Handles the part of an announcement that concerns joining.</summary>
    public void HandleAnnouncement(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        if (!announcement.AskedAt.IsNone)
        {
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
        attempts.ForAll(attempt => attempt.RecordFailure(address, text, isFinal));
        RecordWaiting(address, text);
    }

    /// <summary>
    /// Decides how this server acts on a join request. A member that has just lost its leader waits for the next one. A removed
    /// server would wait forever, so it requests admission.
    /// </summary>
    public JoinIntent IntentAt(MonoTime now)
    {
        if (IsMember)
        {
            return JoinIntent.Invites;
        }

        bool mayBeMember = !self.HasEmptyLog && self.Raft.Configuration.Contains(self.Id) && !members.IsLeaderOverdue(now)
            && !reasons.IsRemoved;
        return mayBeMember ? JoinIntent.None : JoinIntent.Asks;
    }

    // Handles the response to an admission request or an invitation.
    private void HandleResponse(in Envelope envelope, Announcement response, MonoTime now)
    {
        ServerAddress target = response.AskedAt;
        if (compatibility.FindMismatch(envelope, response) is { } mismatch)
        {
            attempts.RecordRefusal(target, mismatch, envelope, response, isFinal: !TryNextDnsRecord(target, envelope));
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
            attempts.Requested.ForEach(attempt => attempt.RecordFailure(target, refusal, isFinal: true));
            attempts.AtStartup?.RecordResponse(new PeerIdentity(target, envelope.From, default));
            return;
        }

        if (response.RejectionReason is ReasonCode.Removed or ReasonCode.RemovedByRecovery)
        {
            RecordRemoval(envelope, response);
            return;
        }

        if (response.Rejection.Length > 0)
        {
            attempts.RecordRefusal(target, (ReasonCode.Rejected, response.Rejection), envelope, response, isFinal: false);
            if (!attempts.IsRequested(target))
            {
                attempts.Requested.ForEach(attempt => attempt.RecordRejection(response.Rejection));
            }

            return;
        }

        PeerIdentity identity = new(target, envelope.From, envelope.FromDisk);
        bool mayLapse = IsMember ? !response.IsEmpty && !self.IsMemberOrAbsent(envelope) : !self.HasEmptyLog;
        attempts.ForAll(attempt => attempt.RecordResponse(identity, mayLapse));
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
            attempts.ForAll(attempt => attempt.RecordFailure(target, text, isFinal: false));
            RecordWaiting(target, text);
            TryNextDnsRecord(target, envelope);
            return;
        }

        if (response.LeaderAt.IsNone)
        {
            string text = $"{response.Name} at {envelope.FromAddress} has no known leader";
            attempts.AtStartup?.RecordFailure(target, text, isFinal: false);
            RecordWaiting(target, text);
            TryNextDnsRecord(target, envelope);
        }

        if (attempts.Requested.Count > 0)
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
            attempts.RecordRefusal(default, mismatch, envelope, invitation, isFinal: true);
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
        if (code == ReasonCode.Removed && attempts.Requested.Count > 0)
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
            attempts.Requested.ForEach(attempt => attempt.Refuse(text));
        }
    }
}
