using RaftSim.Raft;

namespace RaftSim.Server;

// Admits servers to the cluster, on the leader: listed servers, former members, and others that ask.
public sealed partial class ServerNode
{
    private const int NameLengthMax = 256;

    // The index of the entry that admits a server, until that entry is committed; 0 for none.
    private LogIndex _admission;

    // Admits a server that is not in the configuration, as a non-voter. A configured server with its address, id or name
    // is its former self and is removed first, unless that one still answers.
    private void Welcome(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        bool asks = announcement.Intent == JoinIntent.Asks;
        if (asks && _compatibility.DifferenceFrom(envelope, announcement) is { } difference)
        {
            _events.RefuseOnce(EventAction.AddServer, difference.Reason, $"{difference.Text}: it is not let in", envelope.From);
            return;
        }

        if (!_isReady || _self.Raft.Role != RaftRole.Leader)
        {
            return;
        }

        string who = $"{announcement.Name} at {envelope.FromAddress}";
        bool isKnown = IsKnown(envelope);
        if (!(isKnown || asks) || !string.Equals(announcement.Region, _options.Region, StringComparison.Ordinal))
        {
            Reject(envelope, announcement, ReasonCode.NotListed,
                $"{who} of region {announcement.Region} is not one of the listed servers: it is not let in");
            return;
        }

        if (!isKnown && !MayJoinUnlisted(envelope, announcement, who, now))
        {
            return;
        }

        if (FormerSelf(envelope, announcement, now) is { } former)
        {
            Replace(former, envelope, announcement, who, now);
            return;
        }

        Member? member = _members.SenderOf(envelope);
        if (member is not null && !_members.Detector.MayJoin(member, now))
        {
            // The server's answer lets it join with its next announcement. No round of autopilot has the number 0.
            _outbox.Answer(envelope, Lane.Datagram, ServerMessage.Of(new StatsRequest(0)));
            return;
        }

        if (!_self.HasNonVoters && member is not null && !IsStable(member, now))
        {
            return;
        }

        ConfigurationChange add = new(
            ConfigurationChangeKind.AddNonVoter, envelope.From, envelope.FromAddress, envelope.FromDisk)
        {
            JoinedAs = isKnown ? "" : announcement.MemberName,
        };
        string text = _self.HasNonVoters ? $"{who} is added as a non-voter" : $"{who} is added";
        if (TryChange(add, envelope.From, now, new(EventAction.AddServer, EventPhase.Issued), text))
        {
            _admission = _self.Raft.ConfigurationIndex;
            _members.Heard(envelope, now).AdmittedAt = now;
        }
    }

    // A server that votes as soon as it is added must have been stable before.
    private bool IsStable(Member member, MonoTime now) =>
        now - member.SteadySince >= (_applier.State.Autopilot?.ServerStabilizationTime ?? Duration.Zero);

    // Refuses an unlisted server while a member runs an older release. Such a member would drop from the configuration
    // what distinguishes a server that joined by request from a listed one.
    private bool MayJoinUnlisted(in Envelope envelope, Announcement announcement, string who, MonoTime now)
    {
        if (announcement.Name.Length is 0 or > NameLengthMax)
        {
            Reject(envelope, announcement, ReasonCode.None, $"the name of {who} must have 1 to {NameLengthMax} letters");
            return false;
        }

        foreach (ConfiguredServer server in _self.Raft.Configuration.Servers)
        {
            Announcement? known = _members.Find(server)?.Announcement;
            if (server.Id == _self.Id || (known is null && !_members.IsAlive(server, now)))
            {
                continue;
            }

            if (known is null)
            {
                // The server will announce itself to this leader within an interval.
                return false;
            }

            if (known.Intent == JoinIntent.Unknown)
            {
                Reject(envelope, announcement, ReasonCode.OlderRelease,
                    $"{who} is not listed, and {_members.Display(server.Id)} runs an older release, "
                    + "which admits only listed servers");
                return false;
            }
        }

        return true;
    }

    // Reports the rejection here, and to the server if it has asked for an answer.
    private void Reject(in Envelope envelope, Announcement announcement, ReasonCode reason, string text)
    {
        _events.RefuseOnce(EventAction.AddServer, reason, text, envelope.From);
        if (announcement.WantsAnswer)
        {
            _discovery.Announcer.Answer(envelope, announcement, text);
        }
    }

    // Whether a server is listed or was in the configuration before. A former member may return at any address.
    private bool IsKnown(in Envelope envelope)
    {
        Configuration configuration = _self.Raft.Configuration;
        return _members.IsListed(envelope.FromAddress)
            || (configuration.TryFind(envelope.From, out ConfiguredServer server) && server.Disk == envelope.FromDisk)
            || configuration.FindAbsent(envelope.From)?.Disk == envelope.FromDisk;
    }

    // Returns the configured server that has the id, the address or the name of another one. If there are several, one that is
    // alive prevents the admission, so the others must not be removed for it.
    private ConfiguredServer? FormerSelf(in Envelope envelope, Announcement announcement, MonoTime now)
    {
        ConfiguredServer? former = null;
        foreach (ConfiguredServer server in _self.Raft.Configuration.Servers)
        {
            bool isSame = server.Id == envelope.From || server.Address.IsSameAs(envelope.FromAddress)
                || string.Equals(_members.NameOf(server), announcement.MemberName, StringComparison.Ordinal);
            if (isSame && (former is null || _members.IsAlive(server, now)))
            {
                former = server;
            }
        }

        return former;
    }

    // Removes a configured server that has the id, the address or the name of another one, after it has been silent for the
    // failure timeout.
    private void Replace(
        in ConfiguredServer server, in Envelope envelope, Announcement announcement, string who, MonoTime now)
    {
        bool isSameFolder = server.Id == envelope.From && server.Disk == envelope.FromDisk;
        bool isOnlyName = server.Id != envelope.From && !server.Address.IsSameAs(envelope.FromAddress);
        ServerAddress place = _members.AddressOf(server);
        if (_members.IsAlive(server, now))
        {
            if (isOnlyName)
            {
                Reject(envelope, announcement, ReasonCode.SameName,
                    $"{who} is not let in: the name {announcement.Name} belongs to the running server at {place}");
                return;
            }

            if (isSameFolder && HasAnsweredBeside(server, place, envelope))
            {
                _discovery.Twins.ReportCopy(server.Id, place, envelope.FromAddress);
                _discovery.Announcer.Announce(
                    envelope.FromAddress, _discovery.Announcer.Describe(envelope.FromAddress) with { TwinAt = place });
                return;
            }

            Reject(envelope, announcement, ReasonCode.FormerSelfAnswers, isSameFolder
                ? $"{who} is let in when it has been silent at {place} for {_options.FailureTimeout}"
                : $"{who} is not let in while {_members.Display(server.Id)} answers under its id or address");
            return;
        }

        ReasonCode reason = server.Id == envelope.From ? ReasonCode.SameIdNewFolder : ReasonCode.SameAddress;
        reason = isSameFolder ? ReasonCode.NewAddress : reason;
        reason = isOnlyName ? ReasonCode.SameName : reason;
        string text = isSameFolder
            ? $"{server.Id} is removed at {server.Address}: it returns as {who}"
            : $"{server.Id} is removed: {who} comes in its place with another data folder";
        TryChange(new ConfigurationChange(ConfigurationChangeKind.Remove, server.Id) { MayReturn = true }, envelope.From, now,
            new(EventAction.ReplaceServer, EventPhase.Issued, reason), text);
    }

    // Whether the configured server has answered while the other process with its data folder was heard from, too.
    private bool HasAnsweredBeside(in ConfiguredServer server, ServerAddress place, in Envelope envelope) =>
        _members.Table.Find(server.Id, server.Disk, place)?.AnsweredAt
            > _members.SenderOf(envelope)?.SteadySince;

    // A change that is refused, for example because another one is pending, is tried again with the next announcement.
    private bool TryChange(
        in ConfigurationChange change, ServerId subject, MonoTime now, in EventCode code, string text)
    {
        bool isAccepted = ChangeConfiguration(change, now).IsAccepted;
        if (isAccepted)
        {
            _events.Raise(ServerEventKind.Membership, code, text, subject);
        }

        return isAccepted;
    }
}
