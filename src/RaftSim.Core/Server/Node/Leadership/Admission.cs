using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Leader only: adds the servers that <see cref="AdmissionRules"/> allow, and tells the others why not.</summary>
internal sealed class Admission(
    ThisServer self, Reporter events, MemberDirectory members, ServerOutbox outbox, Discovery discovery, AdmissionRules rules,
    ConfigurationChanges changes, Removals removals, CommonVersionRecorder versions)
{
    /// <summary>
    /// Adds a server that is not in the configuration as a non-voter. A configured server with the same address, id or name is
    /// its predecessor and is removed first, unless it still responds. Returns whether the server was added.
    /// </summary>
    public bool TryAdmit(in Envelope envelope, Announcement announcement, bool isReady, MonoTime now)
    {
        if (rules.FindMismatch(envelope, announcement) is { } mismatch)
        {
            Report(envelope, mismatch);
            return false;
        }

        if (!isReady || self.Raft.Role != RaftRole.Leader)
        {
            return false;
        }

        Joiner joiner = new(announcement.Name, envelope.FromAddress);
        if (rules.FindRefusal(envelope, announcement, joiner) is { } refusal)
        {
            Refuse(envelope, announcement, refusal);
            return false;
        }

        bool isKnown = rules.IsKnown(envelope);
        if (removals.FindPredecessor(envelope, announcement, now) is { } predecessor)
        {
            if (!removals.TryReplace(predecessor, envelope, joiner.ToString(), now))
            {
                RefuseConflict(predecessor, envelope, announcement, joiner);
            }

            return false;
        }

        Member? member = members.SenderOf(envelope);
        if (member is not null && !members.Detector.MayJoin(member, now))
        {
            // Probe the server: once it responds, its next announcement admits it. No autopilot round has the number 0.
            outbox.Respond(envelope, Lane.Datagram, ServerMessage.Of(new StatsRequest(0)));
            return false;
        }

        if (!TryConfirm(envelope, announcement) || !versions.TryInclude(announcement, now))
        {
            return false;
        }

        ConfigurationChange add = new(
            ConfigurationChangeKind.AddNonVoter, envelope.From, envelope.FromAddress, envelope.FromDisk)
        {
            JoinedAs = isKnown ? "" : announcement.MemberName,
        };
        string text = $"{joiner} is added as a non-voter";
        bool isAdded = changes.TryPropose(add, envelope.From, now, new(EventAction.AddServer, EventPhase.Issued), text);
        if (isAdded)
        {
            members.RecordContact(envelope, now).AdmittedAt = now;
        }

        return isAdded;
    }

    // An announcement of an empty log may arrive after its sender was admitted and removed again. So it counts only as the
    // response to a request that was sent under the current configuration.
    private bool TryConfirm(in Envelope envelope, Announcement announcement)
    {
        LogIndex current = self.Raft.ConfigurationIndex;
        if (!announcement.IsEmpty || announcement.ConfirmedIndex == current)
        {
            return true;
        }

        // Only a committed index identifies one configuration.
        if (current <= self.Raft.Commit)
        {
            discovery.Announcer.RequestConfirmation(envelope, announcement, current);
        }

        return false;
    }

    private void RefuseConflict(in ConfiguredServer predecessor, in Envelope envelope, Announcement announcement, Joiner joiner)
    {
        if (!rules.IsClone(predecessor, envelope))
        {
            Refuse(envelope, announcement, rules.RefusalFor(predecessor, envelope, announcement, joiner));
            return;
        }

        ServerAddress address = members.AddressOf(predecessor);
        discovery.Clones.ReportClone(predecessor.Id, address, envelope.FromAddress);
        Announcer announcer = discovery.Announcer;
        announcer.Announce(envelope.FromAddress, announcer.Build(envelope.FromAddress) with { CloneAddress = address });
    }

    // Reports the refusal locally, and to the server if it requested a response.
    private void Refuse(in Envelope envelope, Announcement announcement, AdmissionRefusal refusal)
    {
        Report(envelope, refusal);

        // A removed server may not know yet. A response gets none, or two leaders would answer each other forever.
        bool isRemoved = refusal.Reason is ReasonCode.Removed or ReasonCode.RemovedByRecovery;
        if (announcement.WantsAnswer || (isRemoved && announcement.AskedAt.IsNone))
        {
            discovery.Announcer.Respond(envelope, announcement, refusal.Text, refusal.Reason);
        }
    }

    private void Report(in Envelope envelope, AdmissionRefusal refusal)
    {
        events.ReportRefusal(EventAction.AddServer, refusal.Reason, refusal.Text, envelope.From);
        discovery.Reasons.Record(MembershipReasonKind.Stranger, envelope.FromAddress, refusal.Reason, refusal.Text);
    }
}
