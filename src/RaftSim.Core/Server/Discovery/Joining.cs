using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Joins a cluster whose initial peers do not include this server, and invites other servers. For the rules, see
/// docs/decisions/0009-joining-by-request.md.
/// </summary>
internal sealed class Joining(
    ThisServer self, Reporter events, MemberDirectory members, ServerOutbox outbox, Compatibility compatibility, JoinWish wish,
    Announcer announcer)
{
    // Members of the cluster to join, as named by an operator or by other members.
    private readonly SortedSet<ServerAddress> _contacts = [];
    private readonly List<JoinAttempt> _attempts = [];

    // The outcomes for the join addresses given at startup, until this server has joined.
    private JoinAttempt? _firstJoin;

    /// <summary>Whether this server may bootstrap a cluster, because it is not meant to join one.</summary>
    public bool MayForm =>
        !self.Options.WaitToJoin && (self.Options.Join.Count == 0 || IsLooking) && !wish.Asks && _attempts.Count == 0;

    // An initial peer with join addresses probes them first, and bootstraps a cluster only if no member responds.
    private bool IsLooking => self.Options is { IsFounder: true, Join.Count: > 0 } && self.IsEmpty && !wish.Asks;

    private bool IsMember => !self.Raft.Leader.IsNone && self.Raft.Configuration.Contains(self.Id);

    /// <summary>Starts joining the addresses given at startup.</summary>
    public void Start()
    {
        if (IsLooking)
        {
            return;
        }

        foreach (ServerAddress address in self.Options.Join)
        {
            AddContact(address);
        }

        if (self.Options.Join.Count > 0)
        {
            wish.Ask();
            _firstJoin = new JoinAttempt(self.Options.Join);
        }
    }

    /// <summary>
    /// Stops requesting admission once this server is a member. No client waits for the startup join, so this also logs why that
    /// join is failing.
    /// </summary>
    public void Tick(MonoTime now)
    {
        if (wish.TryGiveUpFormerCluster(now))
        {
            _contacts.Clear();
        }

        if (IsMember)
        {
            wish.NoteAdmitted();
        }

        _firstJoin = self.IsEmpty ? _firstJoin : null;
        if (now - self.StartedAt >= self.Options.FailureTimeout && _firstJoin?.Conclude() is { Joined: 0 } outcome)
        {
            events.RefuseOnce(EventAction.JoinCluster, ReasonCode.Unavailable,
                $"{self.Options.Name} has not joined a cluster yet: {outcome.Error}", default);
        }
    }

    /// <summary>Adds a member of the cluster to join. Returns whether it is new.</summary>
    public bool AddContact(ServerAddress address) =>
        !address.IsSameAs(self.Options.Address) && _contacts.Count < Limits.ConfigurationServersMax && _contacts.Add(address);

    /// <summary>
    /// Announces this server to known servers outside the initial peer list. That is how a server that is in no peer list finds
    /// its cluster, which may have removed it while it was down.
    /// </summary>
    public void AnnounceToContacts(bool wantsAnswer)
    {
        foreach (ServerAddress address in IsLooking ? self.Options.Join : [])
        {
            announcer.AskAsFounder(address);
        }

        foreach (ServerAddress contact in _contacts)
        {
            announcer.Announce(contact, wantsAnswer);
        }

        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            if (server.Id != self.Id && !members.IsListed(server.Address) && !_contacts.Contains(server.Address))
            {
                announcer.Announce(server.Address, wantsAnswer);
            }
        }
    }

    /// <summary>Advances an operator's join request. Returns the reply once it is final.</summary>
    public JoinReply? Continue(PendingRequest pending, MonoTime now)
    {
        JoinAttempt attempt = pending.Join ??= BeginAttempt((JoinRequest)pending.Request, now);
        JoinIntent intent = IntentAt(now);
        if (now >= attempt.AskAt && intent != JoinIntent.None)
        {
            attempt.AskAt = now + self.Options.AnnounceInterval;
            foreach (ServerAddress address in attempt.Open)
            {
                announcer.Announce(address, announcer.Describe(address) with { WantsAnswer = true, Intent = intent });
            }
        }

        attempt.Settle((id, disk) =>
            IsMember && self.Raft.Configuration.TryFind(id, out ConfiguredServer server) && server.Disk == disk);
        return attempt.IsSettled ? Conclude(attempt) : null;
    }

    /// <summary>Ends a join request, and returns the reply for the outcomes so far.</summary>
    public JoinReply Conclude(JoinAttempt attempt)
    {
        _attempts.Remove(attempt);
        return attempt.Conclude();
    }

    /// <summary>Handles the part of an announcement that concerns joining.</summary>
    public void Hear(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        if (!announcement.AskedAt.IsNone)
        {
            HandleAnswer(envelope, announcement, now);
        }
        else if (announcement.Intent == JoinIntent.Invites)
        {
            HandleInvitation(envelope, announcement, now);
        }
        else if (wish.Asks && announcement is { Intent: JoinIntent.Unknown, IsEmpty: false })
        {
            string text = $"{announcement.Name} at {envelope.FromAddress} runs an older release, "
                + "which admits only initial peers";
            NoteObjection(envelope.FromAddress, (ReasonCode.OlderRelease, text), envelope.From, isFinal: false);
        }
    }

    /// <summary>Handles a message from this server to itself: a join address may be an alias of its own address.</summary>
    public void HearItself(in Envelope envelope)
    {
        ServerAddress address = envelope.ToAddress;
        string text = $"{address} is {self.Options.Name} itself";
        bool isFinal = !outbox.Reroute(address);
        ForAllJoins(attempt => attempt.Objected(address, text, isFinal));
    }

    // Decides how this server acts on a join request. A member that has just lost its leader waits for the next one. A removed
    // server would wait forever, so it requests admission.
    private JoinIntent IntentAt(MonoTime now)
    {
        if (IsMember)
        {
            return JoinIntent.Invites;
        }

        bool mayBeMember = !self.IsEmpty && self.Raft.Configuration.Contains(self.Id) && !members.IsLongLeaderless(now);
        return mayBeMember ? JoinIntent.None : JoinIntent.Asks;
    }

    private JoinAttempt BeginAttempt(JoinRequest request, MonoTime now)
    {
        JoinAttempt attempt = new(request.Addresses) { AskAt = now };
        _attempts.Add(attempt);
        return attempt;
    }

    // Handles the response to an admission request or an invitation.
    private void HandleAnswer(in Envelope envelope, Announcement answer, MonoTime now)
    {
        ServerAddress asked = answer.AskedAt;
        if (compatibility.DifferenceFrom(envelope, answer) is { } difference)
        {
            NoteObjection(asked, difference, envelope.From, isFinal: !TryNextRecord(asked, envelope));
            return;
        }

        if (!answer.IsEmpty && IsLooking)
        {
            wish.AskFormerCluster(now);
            AddContact(envelope.FromAddress);
        }
        else if (!answer.IsEmpty)
        {
            wish.HearFormerCluster(now);
        }

        if (answer.Rejection.Length > 0)
        {
            NoteObjection(asked, (ReasonCode.Rejected, answer.Rejection), envelope.From, isFinal: false);
            if (!_attempts.Exists(attempt => attempt.Contains(asked)))
            {
                _attempts.ForEach(attempt => attempt.Rejected(answer.Rejection));
            }

            return;
        }

        PeerIdentity identity = new(asked, envelope.From, envelope.FromDisk);
        ForAllJoins(attempt => attempt.Met(identity));
        if (IntentAt(now) != JoinIntent.Asks)
        {
            return;
        }

        if (answer.IsEmpty)
        {
            string text = $"{answer.Name} at {envelope.FromAddress} does not belong to a cluster yet";
            ForAllJoins(attempt => attempt.Objected(asked, text, isFinal: false));
            TryNextRecord(asked, envelope);
            return;
        }

        if (answer.LeaderAt.IsNone)
        {
            _firstJoin?.Objected(asked, $"{answer.Name} at {envelope.FromAddress} has no known leader", isFinal: false);
            TryNextRecord(asked, envelope);
        }

        if (_attempts.Count > 0)
        {
            wish.Ask();
        }

        AddContact(envelope.FromAddress);
        if (!answer.LeaderAt.IsNone && AddContact(answer.LeaderAt))
        {
            announcer.Announce(answer.LeaderAt, wantsAnswer: true);
        }
    }

    private void HandleInvitation(in Envelope envelope, Announcement invitation, MonoTime now)
    {
        if (compatibility.DifferenceFrom(envelope, invitation) is { } difference)
        {
            NoteObjection(default, difference, envelope.From, isFinal: true);
        }
        else if (!invitation.IsEmpty && IntentAt(now) == JoinIntent.Asks)
        {
            wish.Ask();
            AddContact(envelope.FromAddress);
            announcer.Announce(envelope.FromAddress, wantsAnswer: true);
        }
    }

    // Never reroutes the responder's advertised address: there is no better DNS record for it, and its connections may carry
    // votes.
    private bool TryNextRecord(ServerAddress asked, in Envelope answer) =>
        !asked.IsSameAs(answer.FromAddress) && outbox.Reroute(asked);

    private void ForAllJoins(Action<JoinAttempt> note)
    {
        _attempts.ForEach(note);
        if (_firstJoin is not null)
        {
            note(_firstJoin);
        }
    }

    private void NoteObjection(ServerAddress asked, (ReasonCode Reason, string Text) objection, ServerId subject, bool isFinal)
    {
        _attempts.ForEach(attempt => attempt.Objected(asked, objection.Text, isFinal));
        _firstJoin?.Met(new PeerIdentity(asked, subject, default));
        events.RefuseOnce(EventAction.JoinCluster, objection.Reason, $"cannot join: {objection.Text}", subject);
    }
}
