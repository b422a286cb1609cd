namespace RaftSim.Server;

/// <summary>Sole voter only: asks its contacts for their cluster, to learn whether it was meant to be in another.</summary>
internal sealed class Inquiries(
    ThisServer self, MemberDirectory members, Compatibility compatibility, JoinState joinState, Announcer announcer,
    JoinContacts contacts, JoinAttempts attempts)
{
    private readonly OtherLeaderReports _otherLeaders = new(self);
    private bool _hasInquired;

    public void Send(MonoTime now)
    {
        foreach (ServerAddress address in ListTargets(now))
        {
            _hasInquired = true;
            announcer.Inquire(address);
        }
    }

    /// <summary>
    /// Handles the response to an inquiry, or returns false for any other announcement. Such a response must not reach
    /// admission: its sender may be leaving, or follow another leader.
    /// </summary>
    public bool TryHandleResponse(in Envelope envelope, Announcement response)
    {
        ServerAddress target = response.AskedAt;

        // A server that is alone in a recovered log asks for nothing else, and may have inquired before its restart.
        bool mayHaveInquired = (_hasInquired && !joinState.IsJoining) || self.IsRecoveredAlone;
        if (!mayHaveInquired || target.IsNone || response.Rejection.Length > 0 || attempts.IsRequested(target))
        {
            return false;
        }

        // A late response may name the server to which this one has transferred its leadership.
        bool hasOtherLeader = self.LeadsAlone && !response.LeaderAt.IsNone && !response.LeaderAt.IsSameAs(self.Options.Address);
        bool isSecondCluster = _otherLeaders.Confirm(envelope.From, hasOtherLeader);
        if (!response.IsEmpty && compatibility.FindMismatch(envelope, response) is { } mismatch)
        {
            attempts.RecordRefusal(target, mismatch, envelope, response, isFinal: false);
        }
        else if (!response.IsEmpty && isSecondCluster)
        {
            string text = $"{response.Name} at {envelope.FromAddress} has the leader {response.LeaderAt}, and "
                + $"{self.Options.Name} leads a second cluster with the same id";
            attempts.RecordRefusal(target, (ReasonCode.OtherCluster, text), envelope, response, isFinal: false);
        }

        return true;
    }

    // Lists this server's running clone, and the contacts that it does not know as servers of its cluster.
    private IEnumerable<ServerAddress> ListTargets(MonoTime now)
    {
        SortedSet<ServerAddress> configured =
            [.. self.Raft.Configuration.Members.Select(static server => server.Address.Normalized)];
        IEnumerable<ServerAddress> unknown = contacts.Others.Where(
            address => !configured.Contains(address.Normalized) && !IsHeard(members.Table.FindLatest(address), now));
        return unknown.Union(contacts.CloneAt(now));
    }

    private bool IsHeard(Member? member, MonoTime now) =>
        member is not null && member.Id != self.Id && members.Detector.IsHeard(member, now);
}
