using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Leader only: admits initial peers, former members, and servers that request to join.</summary>
internal sealed class Admission(
    ThisServer self, Reporter events, MemberDirectory members, ServerOutbox outbox, ClusterState state,
    Compatibility compatibility, CommandGate gate, Discovery discovery, ConfigurationChanges changes, Removals removals)
{
    private const int NameLengthMax = 256;

    /// <summary>
    /// Adds a server that is not in the configuration as a non-voter. A configured server with the same address, id or name is
    /// its predecessor and is removed first, unless it still responds. Returns whether the server was added.
    /// </summary>
    public bool TryAdmit(in Envelope envelope, Announcement announcement, bool isReady, MonoTime now)
    {
        bool asks = announcement.Intent == JoinIntent.Asks;
        if (asks && compatibility.DifferenceFrom(envelope, announcement) is { } difference)
        {
            events.RefuseOnce(EventAction.AddServer, difference.Reason, $"{difference.Text}: it is not admitted", envelope.From);
            return false;
        }

        if (!isReady || self.Raft.Role != RaftRole.Leader)
        {
            return false;
        }

        string newcomer = $"{announcement.Name} at {envelope.FromAddress}";
        bool isKnown = IsKnown(envelope);
        if (!(isKnown || asks) || !string.Equals(announcement.Region, self.Options.Region, StringComparison.Ordinal))
        {
            Reject(envelope, announcement, ReasonCode.NotListed,
                $"{newcomer} in region {announcement.Region} is not one of the initial peers: it is not admitted");
            return false;
        }

        if (!HasVersion(envelope, announcement, newcomer)
            || (!isKnown && !MayJoinUnlisted(envelope, announcement, newcomer, now)))
        {
            return false;
        }

        if (removals.FindFormerSelf(envelope, announcement, now) is { } former)
        {
            if (!removals.TryReplace(former, envelope, newcomer, now))
            {
                RejectBeside(former, envelope, announcement, newcomer);
            }

            return false;
        }

        Member? member = members.SenderOf(envelope);
        if (member is not null && !members.Detector.MayJoin(member, now))
        {
            // Probe the server: once it responds, its next announcement admits it. No autopilot round has the number 0.
            outbox.Answer(envelope, Lane.Datagram, ServerMessage.Of(new StatsRequest(0)));
            return false;
        }

        if (!self.HasNonVoters && !MayJoinAsFutureVoter(envelope, announcement, member, newcomer, now))
        {
            return false;
        }

        ConfigurationChange add = new(
            ConfigurationChangeKind.AddNonVoter, envelope.From, envelope.FromAddress, envelope.FromDisk)
        {
            JoinedAs = isKnown ? "" : announcement.MemberName,
        };
        string text = self.HasNonVoters ? $"{newcomer} is added as a non-voter" : $"{newcomer} is added";
        bool isAdded = changes.TryPropose(add, envelope.From, now, new(EventAction.AddServer, EventPhase.Issued), text);
        if (isAdded)
        {
            members.Heard(envelope, now).AdmittedAt = now;
        }

        return isAdded;
    }

    // Rejects a server that is too old to apply a command in the log, and would halt there.
    private bool HasVersion(in Envelope envelope, Announcement announcement, string newcomer)
    {
        if (state.Clock > Duration.Zero && announcement.CommandLevel < ClusterCommand.ClockLevel
            && AddedMachine.UsedFromStart(self.Machine) is not null)
        {
            Reject(envelope, announcement, ReasonCode.OlderRelease, $"{newcomer} is not admitted: it runs version "
                + $"{announcement.Version}, which lacks the cluster time that all others have begun to use: upgrade it first");
            return false;
        }

        if (announcement.CodeVersion >= gate.LowestAdmitted)
        {
            return true;
        }

        Reject(envelope, announcement, ReasonCode.OlderRelease, $"{newcomer} is not admitted: it has version "
            + $"{announcement.CodeVersion} of the state machine, but the cluster has used version {gate.LowestAdmitted}");
        return false;
    }

    // A leader without non-voter support treats every server in the configuration as a voter. So a read replica must not be
    // added, and any other server must first have been stable for the stabilization time.
    private bool MayJoinAsFutureVoter(
        in Envelope envelope, Announcement announcement, Member? member, string newcomer, MonoTime now)
    {
        if (ServerTraits.IsReadReplica(announcement.Meta))
        {
            Reject(envelope, announcement, ReasonCode.OlderRelease,
                $"{newcomer} is a read replica, and is not admitted until every server supports non-voters: "
                + "upgrade, start or remove the others");
            return false;
        }

        return member is null || now - member.SteadySince >= (state.Autopilot?.ServerStabilizationTime ?? Duration.Zero);
    }

    // Refuses a server outside the initial peer list while any member runs an older release. That member would drop the
    // configuration field that distinguishes a server that joined by request from an initial peer.
    private bool MayJoinUnlisted(in Envelope envelope, Announcement announcement, string newcomer, MonoTime now)
    {
        if (announcement.Name.Length is 0 or > NameLengthMax)
        {
            Reject(envelope, announcement, ReasonCode.None, $"the name of {newcomer} must have 1 to {NameLengthMax} characters");
            return false;
        }

        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            Announcement? known = members.Find(server)?.Announcement;
            if (server.Id == self.Id || (known is null && !members.IsAlive(server, now)))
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
                    $"{newcomer} is not an initial peer, and {members.Display(server.Id)} runs an older release, "
                    + "which admits only initial peers");
                return false;
            }
        }

        return true;
    }

    // Whether a server is an initial peer or a former member. A former member may return at any address.
    private bool IsKnown(in Envelope envelope)
    {
        Configuration configuration = self.Raft.Configuration;
        return members.IsListed(envelope.FromAddress)
            || (configuration.TryFind(envelope.From, out ConfiguredServer server) && server.Disk == envelope.FromDisk)
            || configuration.FindAbsent(envelope.From)?.Disk == envelope.FromDisk;
    }

    // Rejects a server whose predecessor still responds.
    private void RejectBeside(in ConfiguredServer server, in Envelope envelope, Announcement announcement, string newcomer)
    {
        ReasonCode overlap = Removals.Overlap(server, envelope);
        bool isSameFolder = overlap == ReasonCode.NewAddress;
        ServerAddress place = members.AddressOf(server);
        if (overlap == ReasonCode.SameName)
        {
            Reject(envelope, announcement, ReasonCode.SameName,
                $"{newcomer} is not admitted: the name {announcement.Name} belongs to the running server at {place}");
        }
        else if (isSameFolder && HasAnsweredBeside(server, place, envelope))
        {
            discovery.Twins.ReportCopy(server.Id, place, envelope.FromAddress);
            Announcer announcer = discovery.Announcer;
            announcer.Announce(envelope.FromAddress, announcer.Describe(envelope.FromAddress) with { TwinAt = place });
        }
        else
        {
            string former = isSameFolder ? "it" : $"the member {members.Display(server.Id)}, which has the same id or address,";
            Reject(envelope, announcement, ReasonCode.FormerSelfAnswers,
                $"{newcomer} will be admitted once {former} has been silent at {place} for {self.Options.FailureTimeout}"
                + (isSameFolder ? "" : " (FailureTimeout), or has been removed"));
        }
    }

    // Whether the configured server responded while the other process with its data directory was also running.
    private bool HasAnsweredBeside(in ConfiguredServer server, ServerAddress place, in Envelope envelope) =>
        members.Table.Find(server.Id, server.Disk, place)?.AnsweredAt > members.SenderOf(envelope)?.SteadySince;

    // Reports the rejection locally, and to the server if it requested a response.
    private void Reject(in Envelope envelope, Announcement announcement, ReasonCode reason, string text)
    {
        events.RefuseOnce(EventAction.AddServer, reason, text, envelope.From);
        if (announcement.WantsAnswer)
        {
            discovery.Announcer.Answer(envelope, announcement, text);
        }
    }
}
