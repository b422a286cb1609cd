using RaftSim.Raft;

namespace RaftSim.Server;

// Joins a cluster that does not list this server, and invites other servers. For the rules, see
// docs/decisions/0009-joining-by-request.md.
public sealed partial class ServerNode
{
    // Members of the cluster to join, as named by an operator or by other members.
    private readonly SortedSet<ServerAddress> _contacts = [];
    private readonly List<JoinAttempt> _joinAttempts = [];

    // The outcomes for the addresses that the server was started with, until it has joined.
    private JoinAttempt? _firstJoin;

    // Whether this server asks to join. This lasts until a leader has the server in its configuration.
    private bool _asksToJoin;

    // Whether a listed server belongs to a cluster. A server with an empty folder then asks for admission, because the
    // leader may not list it.
    private bool _hasMetCluster;

    private bool MayForm => !_options.WaitToJoin && _options.Join.Count == 0 && !_asksToJoin && _joinAttempts.Count == 0;

    private JoinIntent Intent => _asksToJoin || (_self.IsEmpty && _hasMetCluster) ? JoinIntent.Asks : JoinIntent.None;

    private bool IsMember => !_self.Raft.Leader.IsNone && _self.Raft.Configuration.Contains(_self.Id);

    private void BeginToJoin()
    {
        foreach (ServerAddress address in _options.Join)
        {
            AddContact(address);
        }

        _asksToJoin = _options.Join.Count > 0;
        _firstJoin = _asksToJoin ? new JoinAttempt(_options.Join) : null;
    }

    // No caller waits for the join that a server was started with, so the log must say why it does not succeed.
    private void FollowJoin(MonoTime now)
    {
        ForgetSilentFormerCluster(now);
        _asksToJoin &= !IsMember;
        _firstJoin = _self.IsEmpty ? _firstJoin : null;
        if (now - _self.StartedAt >= _options.FailureTimeout && _firstJoin?.Conclude() is { Joined: 0 } outcome)
        {
            _events.RefuseOnce(EventAction.JoinCluster, ReasonCode.Unavailable,
                $"{_options.Name} has not joined a cluster yet: {outcome.Error}", default);
        }
    }

    private bool AddContact(ServerAddress address) =>
        !address.IsSameAs(_options.Address) && _contacts.Count < Limits.ConfigurationServersMax && _contacts.Add(address);

    // Decides what a request to join means for this server. A member that has just lost its leader waits for the next
    // one. A server that was removed would wait in vain, so it asks.
    private JoinIntent IntentAt(MonoTime now)
    {
        if (IsMember)
        {
            return JoinIntent.Invites;
        }

        bool mayBeMember = !_self.IsEmpty && _self.Raft.Configuration.Contains(_self.Id) && !_members.IsLongLeaderless(now);
        return mayBeMember ? JoinIntent.None : JoinIntent.Asks;
    }

    // A server that no cluster lists finds its own cluster through the servers that it knows, because they may have
    // removed it while it was down.
    private void AnnounceToContacts(bool wantsAnswer)
    {
        foreach (ServerAddress contact in _contacts)
        {
            Announce(contact, wantsAnswer);
        }

        foreach (ConfiguredServer server in _self.Raft.Configuration.Servers)
        {
            if (server.Id != _self.Id && !_members.IsListed(server.Address) && !_contacts.Contains(server.Address))
            {
                Announce(server.Address, wantsAnswer);
            }
        }
    }

    private void ContinueJoin(PendingRequest pending, MonoTime now)
    {
        JoinAttempt attempt = pending.Join ??= BeginAttempt((JoinRequest)pending.Request, now);
        JoinIntent intent = IntentAt(now);
        if (now >= attempt.AskAt && intent != JoinIntent.None)
        {
            attempt.AskAt = now + _options.AnnounceInterval;
            foreach (ServerAddress address in attempt.Open)
            {
                Announce(address, Describe(address) with { WantsAnswer = true, Intent = intent });
            }
        }

        attempt.Settle((id, disk) =>
            IsMember && _self.Raft.Configuration.TryFind(id, out ConfiguredServer server) && server.Disk == disk);
        if (attempt.IsSettled)
        {
            _callers.Complete(pending, ConcludeJoin(attempt));
        }
    }

    private JoinAttempt BeginAttempt(JoinRequest request, MonoTime now)
    {
        JoinAttempt attempt = new(request.Addresses) { AskAt = now };
        _joinAttempts.Add(attempt);
        return attempt;
    }

    private JoinReply ConcludeJoin(JoinAttempt attempt)
    {
        _joinAttempts.Remove(attempt);
        return attempt.Conclude();
    }

    // Handles the part of an announcement that concerns joining.
    private void TakeJoinNews(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        if (!announcement.AskedAt.IsNone)
        {
            TakeJoinAnswer(envelope, announcement, now);
        }
        else if (announcement.Intent == JoinIntent.Invites)
        {
            TakeInvitation(envelope, announcement, now);
        }
        else if (_asksToJoin && announcement is { Intent: JoinIntent.Unknown, IsEmpty: false })
        {
            Object(envelope.FromAddress, (ReasonCode.OlderRelease, $"{announcement.Name} at {envelope.FromAddress} runs an older "
                + "release, which admits only listed servers"), envelope.From, isFinal: false);
        }
    }

    // Handles the answer to a request for admission, or to an invitation.
    private void TakeJoinAnswer(in Envelope envelope, Announcement answer, MonoTime now)
    {
        ServerAddress asked = answer.AskedAt;
        if (DifferenceFrom(envelope, answer) is { } difference)
        {
            Object(asked, difference, envelope.From, isFinal: !TryNextRecord(asked, envelope));
            return;
        }

        if (!answer.IsEmpty)
        {
            HearFormerCluster(now);
        }

        if (answer.Rejection.Length > 0)
        {
            Object(asked, (ReasonCode.Rejected, answer.Rejection), envelope.From, isFinal: false);
            if (!_joinAttempts.Exists(attempt => attempt.Contains(asked)))
            {
                _joinAttempts.ForEach(attempt => attempt.Rejected(answer.Rejection));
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
            string text = $"{answer.Name} at {envelope.FromAddress} belongs to no cluster yet";
            ForAllJoins(attempt => attempt.Objected(asked, text, isFinal: false));
            TryNextRecord(asked, envelope);
            return;
        }

        if (answer.LeaderAt.IsNone)
        {
            _firstJoin?.Objected(asked, $"{answer.Name} at {envelope.FromAddress} knows no leader", isFinal: false);
            TryNextRecord(asked, envelope);
        }

        _asksToJoin |= _joinAttempts.Count > 0;
        AddContact(envelope.FromAddress);
        if (!answer.LeaderAt.IsNone && AddContact(answer.LeaderAt))
        {
            Announce(answer.LeaderAt, wantsAnswer: true);
        }
    }

    // A name that is the server's own has no better record, and its connections may carry votes.
    private bool TryNextRecord(ServerAddress asked, in Envelope answer) =>
        !asked.IsSameAs(answer.FromAddress) && _outbox.Reroute(asked);

    // Handles a message from this server to itself: an address to join may be another name for its own one.
    private void HearItself(in Envelope envelope)
    {
        ServerAddress address = envelope.ToAddress;
        string text = $"{address} is {_options.Name} itself";
        bool isFinal = !_outbox.Reroute(address);
        ForAllJoins(attempt => attempt.Objected(address, text, isFinal));
    }

    private void ForAllJoins(Action<JoinAttempt> note)
    {
        _joinAttempts.ForEach(note);
        if (_firstJoin is not null)
        {
            note(_firstJoin);
        }
    }

    private void TakeInvitation(in Envelope envelope, Announcement invitation, MonoTime now)
    {
        if (DifferenceFrom(envelope, invitation) is { } difference)
        {
            Object(default, difference, envelope.From, isFinal: true);
        }
        else if (!invitation.IsEmpty && IntentAt(now) == JoinIntent.Asks)
        {
            _asksToJoin = true;
            AddContact(envelope.FromAddress);
            Announce(envelope.FromAddress, wantsAnswer: true);
        }
    }

    private void Object(ServerAddress asked, (ReasonCode Reason, string Text) objection, ServerId subject, bool isFinal)
    {
        _joinAttempts.ForEach(attempt => attempt.Objected(asked, objection.Text, isFinal));
        _firstJoin?.Met(new PeerIdentity(asked, subject, default));
        _events.RefuseOnce(EventAction.JoinCluster, objection.Reason, $"no join: {objection.Text}", subject);
    }

    // Returns why this server and another one can never be in the same cluster; null if they can. Both servers come to
    // the same result.
    private (ReasonCode Reason, string Text)? DifferenceFrom(in Envelope envelope, Announcement other)
    {
        string who = $"{other.Name} at {envelope.FromAddress}";
        if (!string.Equals(other.Region, _options.Region, StringComparison.Ordinal))
        {
            return (ReasonCode.OtherRegion,
                $"{who} is of region {other.Region}, and {_options.Name} is of region {_options.Region}");
        }

        if (other.RaftProtocol != AutopilotView.RaftProtocol)
        {
            return (ReasonCode.OtherProtocol, $"{who} speaks version {other.RaftProtocol} of the Raft protocol, and "
                + $"{_options.Name} speaks version {AutopilotView.RaftProtocol}");
        }

        return !_self.IsEmpty && !other.IsEmpty && envelope.Cluster != _self.Cluster
            ? (ReasonCode.OtherCluster,
                $"{who} has a log of cluster {envelope.Cluster}, and {_options.Name} of cluster {_self.Cluster}")
            : null;
    }
}
