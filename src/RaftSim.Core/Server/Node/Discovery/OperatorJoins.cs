using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Serves an operator's <see cref="JoinRequest"/>. A member invites the servers at its addresses, and any other server asks them
/// for admission.
/// </summary>
internal sealed class OperatorJoins(ThisServer self, Announcer announcer, JoinAttempts attempts, JoinCoordinator joining)
{
    /// <summary>Advances an operator's join request. Returns the reply once it is final.</summary>
    public JoinReply? Continue(PendingRequest pending, MonoTime now)
    {
        pending.Join ??= BeginAttempt((JoinRequest)pending.Request, now);
        JoinAttempt attempt = pending.Join;
        JoinIntent intent = joining.IntentAt(now);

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
        bool isMember = joining.IsMember
            && (self.Raft.Role == RaftRole.Leader || self.Raft.Status.LeaderContact > pending.ReceivedAt);
        attempt.CompleteJoined((id, disk) => isMember && self.Raft.Configuration.Contains(id)
            && self.Raft.SettledConfiguration.TryFind(id, out ConfiguredServer server) && server.Disk == disk);
        return attempt.IsFinal ? Finish(attempt) : null;
    }

    /// <summary>Ends a join request, and returns the reply for the outcomes so far.</summary>
    public JoinReply Finish(JoinAttempt attempt)
    {
        attempts.Requested.Remove(attempt);
        return attempt.ToReply(self.Options.Address);
    }

    /// <summary>Ends the invitation of a server whose response shows that the leader would refuse it.</summary>
    public void HandleAnnouncement(in Envelope envelope, Announcement response)
    {
        if (!response.AskedAt.IsNone && attempts.Requested.Count > 0 && PredictRefusal(envelope, response) is { } refusal)
        {
            attempts.Requested.ForEach(attempt => attempt.RefuseFirstResponse(response.AskedAt, refusal));
        }
    }

    private JoinAttempt BeginAttempt(JoinRequest request, MonoTime now)
    {
        JoinAttempt attempt = new(request.Addresses) { RetryAt = now };
        attempts.Requested.Add(attempt);
        return attempt;
    }

    // A member that invites a server need not be the leader, whose refusal it would then never see.
    private string? PredictRefusal(in Envelope envelope, Announcement invited)
    {
        if (!joining.IsMember || invited.IsEmpty || envelope.Cluster != self.Cluster || self.IsMemberOrAbsent(envelope))
        {
            return null;
        }

        return self.IsRemovedByRecovery(envelope, invited)
            ? $"{RecoveryGuard.DescribeRemoval(invited.Name, envelope.FromAddress)}. "
                + DataRemedies.ForRemovedByRecovery(envelope.FromAddress)
            : null;
    }
}
